import {
  AdminClient,
  FetchTransport,
  RefusedError,
  type Transport,
} from '@raftwall/admin-api/client';
import { byId } from './common/dom.ts';
import type { Session } from './live/session.ts';
import { TimedTransport } from './timed-transport.ts';

const KEY = 'raftwall.token';
const NOT_VALID = 'The token is not valid.';
/** Any other text does not fit into an HTTP header, so the node could not refuse it. */
const TOKEN = /^[!-~¡-ÿ]{1,4096}$/;
/** A search and an explanation may walk millions of flows. */
const ANSWER_TIMEOUT_MS = 60_000;

/**
 * Owns the token, and with it all data. The elements that show data are made from a template for each session, and removed at its end.
 * The token is kept for this tab alone.
 */
export class Sessions {
  readonly #signIn = byId('sign-in', HTMLElement);
  readonly #field = byId('token', HTMLInputElement);
  readonly #fault = byId('token-fault', HTMLElement);
  readonly #forget = byId('token-button', HTMLButtonElement);
  readonly #content = byId('content', HTMLElement);
  readonly #template = byId('content-template', HTMLTemplateElement);
  readonly #onStart: (session: Session) => void;
  #current = new AbortController();

  /** @param onStart called when the elements of a new session are in the page */
  constructor(onStart: (session: Session) => void) {
    this.#onStart = onStart;
    byId('token-form', HTMLFormElement).addEventListener('submit', (event) => {
      event.preventDefault();
      const token = this.#field.value.trim();
      this.#field.value = '';
      this.#start(token);
    });
    this.#forget.addEventListener('click', () => this.#askForToken(''));
    // The back button can restore a page whose token was forgotten in the meantime.
    addEventListener('pagehide', () => this.#end());
    addEventListener('pageshow', ({ persisted }) => persisted && this.resume());
  }

  /** Starts a session with the token of this tab, if it has one. */
  resume(): void {
    this.#start(sessionStorage.getItem(KEY));
  }

  #start(token: string | null): void {
    if (token !== null && !TOKEN.test(token)) {
      this.#askForToken(NOT_VALID);
      return;
    }
    this.#end();
    if (token !== null) sessionStorage.setItem(KEY, token);
    this.#current = new AbortController();
    const { signal } = this.#current;
    this.#signIn.hidden = true;
    this.#forget.hidden = token === null;
    this.#content.replaceChildren(document.importNode(this.#template.content, true));
    this.#onStart({ client: new AdminClient(this.#transportFor(token, signal)), signal });
  }

  #transportFor(token: string | null, signal: AbortSignal): Transport {
    const target = { url: location.origin, token: () => token };
    const transport = new TimedTransport(new FetchTransport(target), ANSWER_TIMEOUT_MS);
    const onError = (error: unknown): never => {
      const isUnauthorized = error instanceof RefusedError && error.status === 401;
      if (isUnauthorized && !signal.aborted) this.#askForToken(token === null ? '' : NOT_VALID);
      throw error;
    };
    return { send: (request) => transport.send(request).catch(onError) };
  }

  #askForToken(fault: string): void {
    this.#end();
    sessionStorage.removeItem(KEY);
    for (const dialog of document.querySelectorAll('dialog')) dialog.close();
    this.#forget.hidden = true;
    this.#signIn.hidden = false;
    this.#fault.textContent = fault;
    this.#field.focus();
  }

  #end(): void {
    this.#current.abort();
    this.#content.replaceChildren();
  }
}
