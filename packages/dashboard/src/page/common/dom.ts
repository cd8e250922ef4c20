import { printable } from './format.ts';
import { SIGNS, type Tone } from './tone.ts';

type Child = Node | string;
type Attributes = Readonly<Record<string, string>>;

/** An element of the page that must be there. @throws {Error} If it is not. */
export function byId<T extends HTMLElement>(id: string, kind: new () => T): T {
  const found = document.getElementById(id);
  if (found instanceof kind) return found;
  throw new Error(`The page has no ${kind.name} with the id ${id}`);
}

/** Makes an HTML element. Text goes in as text: what comes from the network is never markup. */
export function element<K extends keyof HTMLElementTagNameMap>(
  name: K,
  attributes: Attributes = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[K] {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.append(...children.map((it) => (typeof it === 'string' ? printable(it) : it)));
  return made;
}

/** Makes a row of a table from what its cells hold. */
export function row(...cells: readonly (Child | HTMLTableCellElement)[]): HTMLTableRowElement {
  const made = cells.map((cell) =>
    cell instanceof HTMLTableCellElement ? cell : element('td', {}, cell),
  );
  return element('tr', {}, ...made);
}

/** A mark of a state: a sign, which does not need colours to be told from others, and a word. */
export function badge(tone: Tone, text: string): HTMLSpanElement {
  return element('span', { class: `badge ${tone}` }, sign(tone), text);
}

/** The sign of a tone, for eyes only: what it says must stand beside it. */
export function sign(tone: Tone): HTMLSpanElement {
  return element('span', { class: `sign ${tone}`, 'aria-hidden': 'true' }, SIGNS[tone]);
}

/** Text between backticks is a command. */
export function withCode(text: string): (string | HTMLElement)[] {
  return text.split('`').map((it, at) => (at % 2 === 0 ? it : element('code', {}, it)));
}

/** Lets a long address wrap before a colon, and not inside a number. */
export function wrappable(text: string): Child[] {
  return text
    .split(/(?<!:)(?=:)/)
    .flatMap((part, at) => (at === 0 ? [part] : [element('wbr'), part]));
}
