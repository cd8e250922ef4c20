import { byId } from './common/dom.ts';

const KEY = 'raftwall.token';

/** Asks for a token where the node wants one. It is kept for this tab alone, and ends with it. */
export class TokenDialog {
  readonly #dialog = byId('token-dialog', HTMLDialogElement);
  readonly #field = byId('token', HTMLInputElement);
  readonly #forget = byId('token-button', HTMLButtonElement);

  /** @param onChange called when there is another token, or none */
  constructor(onChange: () => void) {
    byId('token-form', HTMLFormElement).addEventListener('submit', (event) => {
      event.preventDefault();
      sessionStorage.setItem(KEY, this.#field.value.trim());
      this.#field.value = '';
      this.#dialog.close();
      onChange();
    });
    this.#forget.addEventListener('click', () => {
      sessionStorage.removeItem(KEY);
      onChange();
    });
  }

  get token(): string | null {
    return sessionStorage.getItem(KEY);
  }

  /** Opens it; the token that there is was not taken. */
  ask(): void {
    if (this.#dialog.open) return;
    const fault = this.token === null ? '' : 'The token is not valid.';
    byId('token-fault', HTMLElement).textContent = fault;
    sessionStorage.removeItem(KEY);
    this.#dialog.showModal();
  }

  /** Shows whether there is one to forget. */
  showWhetherKept(): void {
    this.#forget.hidden = this.token === null;
  }
}
