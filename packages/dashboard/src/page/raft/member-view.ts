import type { MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import { badge, element, row } from '../common/dom.ts';
import { countText, lastContactText, remainingText } from '../common/format.ts';
import { problemsOf, worstTone } from '../common/member-problems.ts';

const TONES = {
  active: 'active',
  standby: 'good',
  'not-ready': 'warning',
  witness: 'plain',
  unknown: 'plain',
} as const;

/** The rows of the members' table. */
export function memberRows(status: NodeStatus): HTMLTableRowElement[] {
  return status.members.map((member) => {
    const { id, role, reachable, vrrp, lag, state } = member;
    const own = id === status.node ? [element('small', {}, ' this node')] : [];
    const cell = (label: string, content: string, kind = ''): HTMLTableCellElement =>
      element('td', { 'data-label': label, class: kind }, content);
    const made = row(
      element('th', { scope: 'row' }, id, ...own),
      stateBadge(member, status),
      cell('Raft', !reachable ? '–' : id === status.leader ? '★ leader' : role),
      cell('VRRP', Object.values(vrrp).join(', ') || '–', 'prose'),
      cell('Lag', lag === null ? '–' : countText(lag), 'number'),
      cell('Proof', proofText(member), 'prose'),
      cell('Version', member.version ?? '–'),
      element('td', { class: 'prose quiet' }, connectionText(member)),
    );
    made.dataset['member'] = id;
    made.dataset['state'] = state;
    return made;
  });
}

function stateBadge({ id, state }: MemberStatus, { health }: NodeStatus): HTMLElement {
  const problems = state === 'standby' ? problemsOf(id, health) : [];
  if (problems.length > 0) return badge(worstTone(problems), 'standby, with a problem');
  return badge(TONES[state], state.replace('-', ' '));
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
  lastContactMs,
}: MemberStatus): string {
  if (!connectionError) return address;
  const age = lastContactText(lastContactMs);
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
        : element(
            'td',
            { class: 'prose' },
            badge(local.ready ? 'good' : 'warning', local.notReadyReason ?? 'ready'),
          ),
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
