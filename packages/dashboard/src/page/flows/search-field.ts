import type { FlowQuery } from '@raftwall/admin-api/client';
import { byId } from '../common/dom.ts';
import { Moment } from '../live/moment.ts';
import { parseFilter } from './flow-filter.ts';

const PARAMETER = 'search';
const TYPING_PAUSE_MS = 400;

interface SearchListener {
  /** The operator has typed, or has pressed Enter. */
  readonly onInput: () => void;
  readonly onChange: () => void;
}

/** The search for flows. Its text is in the URL too, for a reload, a bookmark and the back button. */
export class SearchField {
  readonly #field = byId('filter', HTMLInputElement);
  readonly #fault = byId('filter-fault', HTMLElement);
  #query: FlowQuery | null = null;
  #lastInput: Moment | null = null;

  constructor({ onInput, onChange }: SearchListener, signal: AbortSignal) {
    const search = (event: Event): void => {
      event.preventDefault();
      this.#lastInput = new Moment();
      this.#show(this.#field.value);
      onChange();
      // It may add an entry to the history, and the one before must keep its own search.
      onInput();
      writeUrl(this.#field.value);
    };
    const followUrl = (): void => {
      if (textInUrl() === this.#field.value) return;
      this.#show(textInUrl());
      onChange();
    };
    this.#field.addEventListener('input', search, { signal });
    byId('filter-form', HTMLFormElement).addEventListener('submit', search, { signal });
    addEventListener('popstate', followUrl, { signal });
    this.#show(textInUrl());
  }

  /** null while the text has an error. */
  get query(): FlowQuery | null {
    return this.#query;
  }

  get hasTerms(): boolean {
    return Object.keys(this.#query ?? {}).length > 0;
  }

  get isTyping(): boolean {
    return this.#lastInput !== null && this.#lastInput.ageMs < TYPING_PAUSE_MS;
  }

  focus(): void {
    this.#field.focus();
  }

  #show(text: string): void {
    const { query, fault } = parseFilter(text);
    if (this.#field.value !== text) this.#field.value = text;
    this.#field.setAttribute('aria-invalid', String(fault !== null));
    this.#fault.textContent = fault;
    this.#query = query;
  }
}

function textInUrl(): string {
  return new URL(location.href).searchParams.get(PARAMETER) ?? '';
}

function writeUrl(text: string): void {
  const url = new URL(location.href);
  if (text === '') url.searchParams.delete(PARAMETER);
  else url.searchParams.set(PARAMETER, text);
  history.replaceState(null, '', url);
}
