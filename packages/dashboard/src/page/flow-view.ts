import type { FlowView } from '@raftwall/admin-api/client';
import { element, row } from './dom.ts';
import { endText, pluralText, remainingText } from './format.ts';
import type { Talker, TopTalkers } from './top-talkers.ts';
import { translationText } from './translation.ts';

/** Rows of the table of flows. */
export function flowRows(flows: readonly FlowView[]): HTMLTableRowElement[] {
  if (flows.length === 0) {
    return [row(element('td', { class: 'quiet', colspan: '8' }, 'No flow matches.'))];
  }
  return flows.map((flow) => {
    const { original, protocol, state, status, timeoutSeconds, zone, mark, node } = flow;
    const labels = [zone === 0 ? '' : `zone ${zone}`, mark === 0 ? '' : `0x${mark.toString(16)}`];
    return row(
      protocol,
      state ?? element('span', { class: 'quiet' }, status.includes('ASSURED') ? 'assured' : '–'),
      element('td', { class: 'mono', 'data-label': 'From' }, endText(original.src, original.sport)),
      element('td', { class: 'mono', 'data-label': 'To' }, endText(original.dst, original.dport)),
      element('td', { class: 'mono quiet', 'data-label': 'NAT' }, translationText(flow)),
      element('td', { class: 'number', 'data-label': 'Timeout' }, remainingText(timeoutSeconds)),
      element('td', { class: 'quiet' }, labels.filter((it) => it !== '').join(' ')),
      node ?? '–',
    );
  });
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
      element('span', { class: 'mono' }, name),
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
