import type { FlowView } from '@raftwall/admin-api/client';
import { badge, element, row, wrappable } from '../common/dom.ts';
import { endText, pluralText, remainingText } from '../common/format.ts';
import type { Talker, TopTalkers } from './top-talkers.ts';
import { translationText } from './translation.ts';

/** A row of the table of flows. */
export function flowRow(flow: FlowView, isReplicated: boolean): HTMLTableRowElement {
  const { key, original, protocol, state, status, timeoutSeconds, zone, mark, node } = flow;
  const labels = [zone === 0 ? '' : `zone ${zone}`, mark === 0 ? '' : `0x${mark.toString(16)}`];
  const button = element('button', { type: 'button', class: 'link', 'data-key': key }, 'Explain');
  const loss = isReplicated ? [] : [' ', badge('warning', 'not replicated')];
  const made = row(
    protocol,
    state ?? element('span', { class: 'quiet' }, status.includes('ASSURED') ? 'assured' : '–'),
    element(
      'td',
      { class: 'mono', 'data-label': 'From' },
      ...wrappable(endText(original.src, original.sport)),
    ),
    element(
      'td',
      { class: 'mono', 'data-label': 'To' },
      ...wrappable(endText(original.dst, original.dport)),
    ),
    element(
      'td',
      { class: 'mono quiet', 'data-label': 'NAT' },
      ...wrappable(translationText(flow)),
    ),
    element('td', { class: 'number', 'data-label': 'Timeout' }, remainingText(timeoutSeconds)),
    element('td', { class: 'quiet' }, labels.filter((it) => it !== '').join(' ')),
    node ?? '–',
    element('td', { class: 'failover' }, button, ...loss),
  );
  made.dataset['id'] = key;
  return made;
}

/** A sentence across the table of flows. */
export function textRow(text: string): HTMLTableRowElement {
  return row(element('td', { class: 'prose quiet', colspan: '9' }, text));
}

/** Three lists with bars. */
export function talkerLists(top: TopTalkers): HTMLElement[] {
  return [
    talkerList('Sources', top.sources),
    talkerList('Destinations', top.destinations),
    talkerList('Services', top.services),
  ];
}

function talkerList(title: string, talkers: readonly Talker[]): HTMLElement {
  const most = talkers[0]?.flows ?? 1;
  const items = talkers.map(({ name, flows }) =>
    element(
      'li',
      {},
      element('span', { class: 'mono' }, ...wrappable(name)),
      element('meter', {
        max: String(most),
        value: String(flows),
        'aria-label': `${name}: ${pluralText(flows, 'flow')}`,
      }),
      element('span', { class: 'number', 'aria-hidden': 'true' }, String(flows)),
    ),
  );
  return element('div', {}, element('h4', {}, title), element('ol', {}, ...items));
}
