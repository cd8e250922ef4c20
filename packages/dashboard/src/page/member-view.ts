import type { MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import { badge, element, row } from './dom.ts';
import { countText, remainingText } from './format.ts';
import { memberState, trafficOf } from './member-state.ts';

/** The rows of the members' table. */
export function memberRows(status: NodeStatus): HTMLTableRowElement[] {
  return status.members.map((member) => {
    const { id, role, reachable, vrrp = {}, lag = null } = member;
    const { tone, text } = memberState(member, trafficOf(status));
    const own = id === status.node ? [element('small', {}, ' this node')] : [];
    const cell = (label: string, content: string, kind = ''): HTMLTableCellElement =>
      element('td', { 'data-label': label, class: kind }, content);
    const made = row(
      element('th', { scope: 'row' }, id, ...own),
      badge(tone, text),
      cell('Raft', !reachable ? '–' : id === status.leader ? '★ leader' : role),
      cell('VRRP', Object.values(vrrp).join(', ') || '–'),
      cell('Lag', lag === null ? '–' : countText(lag), 'number'),
      cell('Proof', proofText(member)),
      cell('Version', member.version ?? '–'),
      element('td', { class: 'prose quiet' }, connectionText(member)),
    );
    made.dataset['member'] = id;
    made.dataset['state'] = text;
    return made;
  });
}

function proofText({ proof }: MemberStatus): string {
  if (!proof) return '–';
  const { state, ageMs, delayMs } = proof;
  if (ageMs === null) return state;
  const age = `${remainingText(ageMs / 1000)} ago`;
  return state === 'fresh' ? `${age}, delay ${delayMs} ms` : `${state}; last ${age}`;
}

function connectionText({
  address,
  reachable,
  connectionError,
  lastContactMs = null,
}: MemberStatus): string {
  if (!connectionError) return address;
  const age =
    lastContactMs === null
      ? 'no contact since startup'
      : `last contact ${remainingText(lastContactMs / 1000)} ago`;
  return `${address}: ${connectionError}${reachable ? '' : `; ${age}`}`;
}

/** What passes each firewall, unless only active nodes forward. */
export function trafficTable({ routed, members, steering }: NodeStatus): HTMLElement[] {
  if (!routed) return [];
  const count = (label: string, value: number | undefined): HTMLTableCellElement =>
    element(
      'td',
      { 'data-label': label, class: 'number' },
      value === undefined ? '–' : countText(value),
    );
  const shares = steering ? ['Steering share, %'] : [];
  const firewalls = members.filter(({ witness }) => !witness);
  const rows = firewalls.map(({ id, traffic }) =>
    row(
      element('th', { scope: 'row' }, id),
      element(
        'td',
        { 'data-label': 'Forwards' },
        !traffic ? 'unknown' : traffic.forwards ? 'yes' : 'no',
      ),
      count('Packets/s', traffic?.packetsPerSecond),
      count('TCP flows', traffic?.tcpFlows),
      ...shares.map((name) =>
        count(name, Math.round(100 * (steering?.owners.find((it) => it.id === id)?.share ?? 0))),
      ),
    ),
  );
  const head = ['Firewall', 'Forwards', 'Packets/s', 'TCP flows', ...shares].map((name, at) =>
    element('th', { scope: 'col', class: at < 2 ? '' : 'number' }, name),
  );
  return [labelledTable('Traffic by firewall', head, rows)];
}

/** Traffic groups, where there are several. */
export function groupTable({ groups }: NodeStatus): HTMLElement[] {
  if (groups.length < 2) return [];
  const head = ['Group', 'Active', 'Epoch', 'This node'].map((name) =>
    element('th', { scope: 'col' }, name),
  );
  const rows = groups.map(({ name, active, epoch, local }) =>
    row(
      element('th', { scope: 'row' }, name),
      active === null ? badge('bad', 'none') : badge('active', active),
      element('td', { 'data-label': 'Epoch' }, countText(epoch)),
      local === null
        ? '–'
        : badge(local.ready ? 'good' : 'warning', local.notReadyReason ?? 'ready'),
    ),
  );
  return [labelledTable('Traffic groups', head, rows)];
}

function labelledTable(
  label: string,
  head: readonly HTMLElement[],
  rows: readonly HTMLElement[],
): HTMLElement {
  return element(
    'table',
    { 'aria-label': label },
    element('thead', {}, element('tr', {}, ...head)),
    element('tbody', {}, ...rows),
  );
}
