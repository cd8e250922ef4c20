import type { MemberStatus } from '@raftwall/admin-api/client';
import { badge, element } from '../common/dom.ts';
import { shortListText } from '../common/format.ts';

type Paths = NonNullable<MemberStatus['paths']>;
type Interface = Paths['interfaces'][number];

/** The worst first. */
const STATES = ['down', 'failing', 'untested', 'working'] as const;
const TONES = { down: 'bad', failing: 'bad', untested: 'plain', working: 'good' } as const;
/** With more interfaces, the last row opens the rest. */
const ROWS_MAX = 4;
const ADDRESSES_MAX = 2;

const names = new Intl.Collator('en', { numeric: true });

/** One firewall's interfaces with their networks, the worst first. */
export function networkList(firewall: string, { interfaces, findings }: Paths): HTMLElement[] {
  const rank = (it: Interface): number => STATES.indexOf(stateOf(it));
  const sorted = interfaces.toSorted((a, b) => rank(a) - rank(b) || names.compare(a.name, b.name));
  const items = sorted.map((it) => networkItem(it, reasonOf(it, firewall, findings)));
  const shown = items.length > ROWS_MAX ? ROWS_MAX - 1 : ROWS_MAX;
  const first = element('ul', { class: 'networks' }, ...items.slice(0, shown));
  if (items.length <= shown) return [first];
  const rest = element(
    'ul',
    { class: 'networks scroll', tabindex: '0', 'aria-label': `More networks of ${firewall}` },
    ...items.slice(shown),
  );
  return [
    first,
    element('details', {}, element('summary', {}, restText(sorted.slice(shown))), rest),
  ];
}

/** A firewall without a peer tests nothing, but it knows of a lost carrier. */
function stateOf({ state, up }: Interface): (typeof STATES)[number] {
  if (up === false) return 'down';
  return ({ fails: 'failing', untested: 'untested', works: 'working' } as const)[state];
}

/** The findings are capped, so an interface may have none. */
function reasonOf(
  { name, up }: Interface,
  firewall: string,
  findings: Paths['findings'],
): string | undefined {
  if (up === false) return undefined;
  const finding = findings.find((it) => it.interface === name);
  return finding?.message.replace(`${name} of ${firewall} is untested: `, '');
}

function networkItem(link: Interface, reason: string | undefined): HTMLElement {
  const { name, networks = [], vips = [] } = link;
  const state = stateOf(link);
  const addresses = element('span', { class: 'addresses' }, addressList('', networks));
  if (vips.length > 0) addresses.append(addressList('VIP ', vips));
  const item = element(
    'li',
    { 'data-interface': name, 'data-state': state },
    element('b', {}, name),
    addresses,
    badge(TONES[state], state),
  );
  if (reason !== undefined) item.append(element('small', {}, reason));
  return item;
}

function addressList(label: string, addresses: readonly string[]): HTMLElement {
  return element(
    'span',
    { title: addresses.join(', ') },
    label,
    shortListText(addresses, ADDRESSES_MAX),
  );
}

function restText(rest: readonly Interface[]): string {
  const counts = STATES.flatMap((state) => {
    const count = rest.filter((it) => stateOf(it) === state).length;
    if (count === 0) return [];
    return `${count === rest.length ? 'all' : count} ${state}`;
  });
  return `${rest.length} more: ${counts.join(', ')}`;
}
