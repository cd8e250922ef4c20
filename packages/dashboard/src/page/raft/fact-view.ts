import { element, sign } from '../common/dom.ts';
import type { Fact } from './facts.ts';
import type { Note } from './kernel-facts.ts';

/** The list's entries. */
export function factList(facts: readonly Fact[]): HTMLElement[] {
  return facts.map(({ name, value, note, tone }) => {
    const marks = tone === 'plain' ? [] : [sign(tone), ' '];
    return element(
      'div',
      {},
      element('dt', {}, name),
      element('dd', { class: tone }, ...marks, value),
      element('dd', { class: 'note', title: note }, note),
    );
  });
}

/** A list of small things to say. */
export function noteList(notes: readonly Note[]): HTMLElement[] {
  return notes.map(({ name, text }) =>
    element('div', {}, element('dt', {}, name), element('dd', { title: text }, text)),
  );
}
