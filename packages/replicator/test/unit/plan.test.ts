import { readFileSync } from 'node:fs';
import { ConntrackTcpFlag } from '@raftwall/netlink/constants';
import { describe, expect, it } from 'vitest';
import { applierDefaults } from '../../src/base/options.ts';
import { WriteResult } from '../../src/replication/data-thread/messages/peer-message.ts';
import { plan } from '../../src/replication/data-thread/planner/plan.ts';
import { Reason, RowNote } from '../../src/replication/data-thread/planner/plan-facts.ts';
import { isReplied } from '../../src/replication/flows/tcp-tracking.ts';
import { EntryTimeouts } from '../../src/replication/kernel/entry-timeouts.ts';
import { flowOf, Status } from '../support/flows.ts';

const { beLiberal, maxAckSet } = ConntrackTcpFlag;
const tcp = (spec = {}) =>
  flowOf({ natTo: '192.168.1.100', natPort: 5_000, timeoutSeconds: 432_000, ...spec });
const copy = (flow, flags = 0) =>
  Object.assign(flow, { tcpFlagsOriginal: beLiberal | flags, tcpFlagsReply: beLiberal });
const own = (flow) => Object.assign(flow, { tcpFlagsOriginal: maxAckSet });
const udp = (timeoutSeconds: number, spec = {}) => tcp({ protocol: 17, timeoutSeconds, ...spec });
const [closed, handshake] = [tcp({ state: 7, timeoutSeconds: 60 }), tcp({ state: 2 })];
const syn = { state: 1, status: Status.confirmed };
const [next, neighbour] = [own(tcp({ natPort: 5_001 })), own(tcp({ sport: 2 }))];
const idleNext = own(tcp({ natPort: 5_001, timeoutSeconds: 431_990 }));
const missing = {
  entry: 'missing',
  phase: 3,
  isLogged: false,
  source: 'peer',
  predecessor: 'none',
};
const present = { ...missing, entry: 'present' };
const recent = { isNew: true, isRecent: true };
const standby = {
  ...{ mode: 'standby', epoch: 1, forwards: false, events: 'complete', uptimeMs: 60_000 },
  ...{
    timeouts: new EntryTimeouts(applierDefaults),
    isReplicated: () => true,
    isAdmitted: isReplied,
  },
};
const [master, active] = [{ mode: 'addOnly', wasMaster: true }, { mode: 'active' }];
const [forwards, lost] = [{ forwards: true }, { events: 'lost' }];
const steered = { ...forwards, isSteered: true };

/** One object has the wanted flow, the entries and the role. As in the writer, a create fails if an entry is in its way. */
function decide(reason: string, facts) {
  const wanted = {
    reason: Reason[reason],
    flow: tcp(),
    recordFlow: tcp(),
    ageMs: Infinity,
    ...facts,
  };
  const [found, role] = [
    { same: null, other: null, otherKey: {}, ...facts },
    { ...standby, ...facts },
  ];
  const first = plan(wanted, null, role);
  const isInTheWay = Boolean(found.same ?? found.other);
  const looksUp = first.action === 'look-up' || (first.action === 'create' && isInTheWay);
  const { action, result, reports, setsLiberal } = looksUp ? plan(wanted, found, role) : first;
  if (action === 'create' && isInTheWay)
    return result === WriteResult.clashed ? 'clash' : 'replace';
  if (action !== 'none') return action;
  if (reports || setsLiberal) return reports ? 'report' : 'liberal';
  return result === WriteResult.later ? 'retry' : 'nothing';
}

/** By reason and situation: the result, and examples. */
const cases = {
  pending: {
    'no entry': ['create', { record: missing }],
    'its own entry, which is behind': [
      'update',
      { record: present, same: copy(tcp({ state: 2 })) },
      {
        record: present,
        ...forwards,
        flow: closed,
        same: tcp({ state: 2, status: Status.confirmed | Status.seenReply }),
      },
    ],
    'its own entry, with too short a timeout': [
      'renew',
      { record: missing, flow: udp(99), same: udp(9) },
    ],
    'an entry with other NAT that is over': [
      'replace',
      { record: missing, same: next },
      { record: { ...missing, predecessor: 'closed' }, flow: closed, same: next },
    ],
    'it is closed, and the entry may be the next connection': [
      'nothing',
      { record: missing, flow: closed, same: next },
      { record: present, ...forwards, flow: closed, same: handshake },
      { record: missing, ...active, hasResumed: true, flow: closed, same: own(tcp()) },
    ],
    'packets have replaced its entry while events were lost': [
      'report',
      { record: present, ...forwards, ...lost, same: next },
    ],
    'no entry, and this MASTER had it in its tenure': [
      'nothing',
      { record: missing, ...active, hasResumed: true, isOwn: true },
      { record: missing, ...active, tenureMs: 9_000, ageMs: 8_000, isOwn: true },
      {
        record: { ...missing, predecessor: 'closed' },
        ...active,
        hasResumed: true,
        isOwn: true,
        same: own(tcp({ state: 7, natPort: 5_001 })),
      },
    ],
    'an open flow has its NAT port': ['nothing', { record: missing, other: neighbour }],
    'its reply is held, and an unreplied flow has its NAT port': [
      'clash',
      ...[null, tcp({ natPort: 5_001, state: 7 })].map((same) => ({
        record: { ...missing, isLogged: true, source: 'claim' },
        flow: handshake,
        same,
        other: tcp({ sport: 2, ...syn }),
      })),
    ],
  },
  missing: {
    'no entry': ['create', {}, master, active],
    'the key has a pending record': ['nothing', { record: present }],
    'that record has other NAT, and is undecided': ['retry', { record: present, recordFlow: next }],
    'a stray entry, or that of an earlier connection': [
      'replace',
      { same: next },
      { same: closed },
      { ...steered, same: closed },
      { ...steered, isOwn: true, notes: RowNote.ownedElsewhere, same: closed },
      { ...master, same: next },
      { ...master, ...recent, flow: udp(99), same: udp(30, { natPort: 5_001, ...syn }) },
    ],
    'it began on this steering owner, and its entry is closed': [
      'report',
      { ...steered, isOwn: true, same: closed },
    ],
    'a handshake of the last second has one of its tuples': [
      'retry',
      { ...recent, same: tcp({ natPort: 5_001, ...syn }) },
      { otherKey: recent, other: tcp({ sport: 2, ...syn }) },
    ],
    "events were lost, and another connection has had a packet since the row's began": [
      'report',
      { ...lost, same: next },
      { ...lost, wasMaster: true, flow: udp(30, { natPort: 5_001, ...syn }), same: udp(60) },
      { ...lost, ageMs: 20_000, same: idleNext },
      { ...lost, flow: closed, same: own(tcp()) },
    ],
    'the same, but it has had none, or its traffic has left': [
      'replace',
      { ...lost, ageMs: 5_000, same: idleNext },
      { ...lost, ...forwards, notes: RowNote.ownedElsewhere, same: next },
      { ...lost, wasMaster: true, same: next },
    ],
    'an older flow has its NAT port': [
      'replace',
      { other: neighbour },
      { ...master, other: neighbour },
    ],
    'a newer row has its NAT port, or a flow that this MASTER may forward': [
      'nothing',
      { notes: RowNote.newerRival, other: neighbour },
      { ...master, notes: RowNote.olderRival, other: neighbour },
      { ...master, ...lost, other: neighbour },
      { ...active, other: neighbour },
    ],
    'the entry is outside the replication filter': [
      'nothing',
      { same: next, isReplicated: () => false },
    ],
  },
  changed: {
    'on a standby': ['update', { flow: closed }],
    'it has closed, and a MASTER has its open copy': [
      'update',
      { ...master, flow: closed, same: copy(tcp()) },
    ],
    'otherwise on a MASTER': [
      'nothing',
      { ...master, flow: closed },
      { ...master, flow: closed, same: own(tcp()) },
      { ...master, ...lost, flow: closed, same: copy(tcp()) },
      { ...master, isNew: true, flow: closed, same: copy(tcp()) },
    ],
    'a stray entry is pending': [
      'replace',
      {
        flow: udp(99),
        record: { ...present, phase: 0 },
        recordFlow: udp(30, { natPort: 5_001, ...syn }),
        same: udp(30, { natPort: 5_001, ...syn }),
      },
    ],
  },
  dumped: {
    'the entry is as its row': ['nothing', { same: copy(tcp()) }],
    'it differs, or half of its extended timeout is gone': [
      'update',
      { same: copy(tcp({ mark: 1 })) },
      { flow: udp(99), same: udp(250) },
    ],
    'it has tracked packets that no longer pass here': [
      'replace',
      { same: copy(tcp(), maxAckSet) },
    ],
    'packets through this standby have renewed it': [
      'report',
      { ...forwards, flow: udp(120), same: udp(60) },
    ],
  },
  movedHere: { 'on a MASTER': ['renew', { ...active, flow: udp(99), same: udp(699) }] },
  expiring: { 'on the active node': ['renew', { ...active, flow: udp(9), same: udp(9) }] },
  movedAway: { 'a TCP connection': ['liberal', {}, master] },
  closed: {
    'on a standby': [
      'delete',
      { flow: closed },
      { ...lost, flow: closed, same: copy(tcp()) },
      { ...lost, ageMs: 5_000, same: idleNext },
    ],
    'packets pass this standby, and the entry is about to expire': [
      'nothing',
      { ...forwards, flow: closed, same: closed },
    ],
    'on a MASTER, or the tuple has a new connection': [
      'nothing',
      master,
      recent,
      { record: present },
    ],
    'events were lost, and packets have made the entry': [
      'retry',
      { ...lost, flow: closed, same: own(tcp()) },
    ],
  },
  expired: {
    'packets have renewed the entry': ['report', { ...forwards, flow: udp(0), same: udp(60) }],
    'none has': [
      'delete',
      { wasMaster: true, flow: handshake, same: copy(tcp()) },
      { ...forwards, flow: udp(0), same: udp(600) },
      { ...forwards, flow: udp(0, syn), same: udp(600, syn) },
    ],
  },
  revoked: {
    'on a standby, also if packets use the entry': [
      'delete',
      { ...forwards, ...lost, flow: udp(0), same: udp(60) },
    ],
    'on a MASTER, which has a copy': [
      'delete',
      { ...master, same: copy(tcp()) },
      { ...master, ...lost, same: copy(tcp()) },
    ],
    'on a MASTER, whose entry may be the next connection': [
      'nothing',
      { ...master, same: own(tcp()) },
      { ...master, same: copy(tcp({ natPort: 5_002 })) },
      { ...master, ...lost, same: own(tcp()) },
    ],
  },
  extra: {
    'packets have made it, and this firewall may have had traffic': [
      'report',
      ...[forwards, lost, { wasMaster: true }].map((role) => ({ ...role, same: own(tcp()) })),
      { ...forwards, ...lost, same: udp(3_590) },
    ],
    'it is a copy, or was idle for 15 minutes before the start': [
      'delete',
      { ...forwards, same: copy(tcp()) },
      { ...forwards, same: udp(3_590) },
      { ...lost, same: own(tcp({ timeoutSeconds: 430_000 })) },
    ],
  },
  delete: { 'an order': ['delete', active] },
  mark: { 'an order': ['mark', active] },
  copy: { 'an order': ['create', { mode: 'blocked' }] },
};
const rows = Object.entries(cases).flatMap(([reason, situations]) =>
  Object.entries(situations).map(([situation, [result, ...examples]]) => [
    reason,
    situation,
    result,
    examples,
  ]),
);

it.each(rows)('%s, %s: %s', (reason, _, result, examples) => {
  expect(examples.map((facts) => decide(reason, facts))).toEqual(examples.map(() => result));
});

it('data-thread.md lists these cases, and every reason has one', () => {
  const page = readFileSync(
    new URL('../../../../docs/internals/data-thread.md', import.meta.url),
    'utf8',
  );
  const table = rows.map(
    ([reason, situation, result]) => `| \`${reason}\` | ${situation} | ${result} |`,
  );
  expect(page).toContain(`|\n${table.join('\n')}\n\n`);
  expect(Object.keys(cases)).toEqual(Object.keys(Reason));
});

describe('whatever the row and the role', () => {
  const roles = [{}, forwards, master, active].flatMap((role) => [role, { ...role, ...lost }]);
  const reasons = Object.keys(Reason).filter((it) => Reason[it] > 0 && Reason[it] < Reason.delete);
  const flows = [tcp(), closed, handshake, tcp({ state: 4 }), tcp({ natPort: 5_002 })];
  const harms = (facts) =>
    reasons
      .flatMap((reason) =>
        roles.flatMap((role) => flows.map((flow) => decide(reason, { flow, ...role, ...facts }))),
      )
      .filter((result) => ['update', 'replace', 'delete'].includes(result));

  it('an open connection that the log has yet to get stays as it is', () => {
    expect(harms({ record: present, same: own(tcp()) })).toEqual([]);
    expect(harms({ same: own(tcp()) })).not.toEqual([]);
  });

  it("the active node's entries stay as they are", () => {
    for (const same of [own(tcp()), next, closed]) expect(harms({ ...active, same })).toEqual([]);
  });
});
