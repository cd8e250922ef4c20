import type { Coverage, NodeStatus } from '@raftwall/admin-api/client';
import { badge, element, withCode } from '../common/dom.ts';
import { countText, pluralText, remainingText } from '../common/format.ts';
import { survivalOf } from './survival.ts';

/** The share that would survive, the largest classes that would not, and the evidence. */
export function survivalCard(status: NodeStatus): HTMLElement[] {
  const { tone, value, notes } = survivalOf(status);
  return [
    element('div', { class: 'card-head' }, element('h2', {}, 'Sessions'), badge(tone, value)),
    element('p', { class: 'quiet card-facts' }, 'if a firewall fails now'),
    element('p', { class: 'note' }, ...withCode(notes.join(' '))),
    ...(status.coverage?.classes ?? []).map(lostClass),
    ...[...proofTexts(status), ...setsText(status)].map((it) =>
      element('p', { class: 'quiet' }, it),
    ),
  ];
}

function lostClass({ flows, cause, example }: Coverage['classes'][number]): HTMLElement {
  const protocol = /^\d/.test(example.protocol) ? `protocol ${example.protocol}` : example.protocol;
  const text = `${countText(flows)} not replicated (${protocol})`;
  const button = element(
    'button',
    { type: 'button', class: 'link', 'data-key': example.key },
    text,
  );
  return element('p', { class: 'note' }, button, ' ', element('small', {}, cause));
}

function proofTexts({ members, health }: NodeStatus): string[] {
  return members.flatMap(({ id, proof }) => {
    if (proof?.state !== 'fresh' || !health.standbys.includes(id)) return [];
    return `The copies on ${id} were checked ${remainingText((proof.ageMs ?? 0) / 1000)} ago.`;
  });
}

function setsText({ sets = [] }: NodeStatus): string[] {
  if (sets.length === 0) return [];
  const failing = sets.filter(({ error }) => error !== null).length;
  const elements = sets.reduce((sum, it) => sum + it.elements, 0);
  const text = `${pluralText(sets.length, 'replicated set')} with ${pluralText(elements, 'element')}`;
  return [failing === 0 ? `${text}.` : `${text}; ${failing} failing.`];
}
