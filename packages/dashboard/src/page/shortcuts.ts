import { byId, element } from './common/dom.ts';
import { type Shortcut, shortcutOf } from './shortcut.ts';

const KEY = 'raftwall.shortcuts';

/** Single keys as shortcuts, listed under `?`; a person can turn them off (WCAG 2.1.4). */
export class Shortcuts {
  readonly #help = byId('help', HTMLDialogElement);
  readonly #switch = byId('shortcuts-on', HTMLInputElement);
  readonly #shortcuts: readonly Shortcut[];

  constructor(shortcuts: readonly Shortcut[]) {
    const help = { key: '?', what: 'This list', run: () => this.#help.showModal() };
    this.#shortcuts = [...shortcuts, help];
    byId('shortcuts', HTMLElement).replaceChildren(
      ...this.#shortcuts.map(({ key, what }) =>
        element('div', {}, element('dt', {}, element('kbd', {}, key)), element('dd', {}, what)),
      ),
    );
    byId('help-button', HTMLButtonElement).addEventListener('click', help.run);
    this.#switch.checked = localStorage.getItem(KEY) !== 'off';
    this.#switch.addEventListener('change', () => {
      localStorage.setItem(KEY, this.#switch.checked ? 'on' : 'off');
    });
    document.addEventListener('keydown', (event) => this.#onKey(event));
  }

  #onKey(event: KeyboardEvent): void {
    const isTyping = event.target instanceof HTMLInputElement && event.target.type !== 'checkbox';
    if (!this.#switch.checked || document.querySelector('dialog[open]') !== null) return;
    const { key, ctrlKey, altKey, metaKey } = event;
    const shortcut = shortcutOf(this.#shortcuts, { key, ctrlKey, altKey, metaKey, isTyping });
    if (shortcut === null) return;
    event.preventDefault();
    shortcut.run();
  }
}
