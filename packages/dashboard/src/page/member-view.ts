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
      element('td', { class: 'prose quiet' }, connectionText(member)),
    );
    made.dataset['member'] = id;
    made.dataset['state'] = text;
    return made;
  });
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
  return [
    element(
      'table',
      { 'aria-label': 'Traffic groups' },
      element('thead', {}, element('tr', {}, ...head)),
      element('tbody', {}, ...rows),
    ),
  ];
}
