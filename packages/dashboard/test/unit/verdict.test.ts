import type { MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import { expect, it } from 'vitest';
import { sampleCoverage, sampleStatus } from '../../../admin-api/test/fixtures/fake-node.ts';
import { factsOf } from '../../src/page/facts.ts';
import { kernelNotes } from '../../src/page/kernel-facts.ts';
import { entriesBehind, memberState } from '../../src/page/member-state.ts';
import { observedChanges } from '../../src/page/observed-changes.ts';
import { verdictOf } from '../../src/page/verdict.ts';

/** The sample with three members that are all well, but for the changes by their names. */
function statusWith(
  members: Readonly<Record<string, Partial<MemberStatus>>> = {},
  changes: Partial<NodeStatus> = {},
): NodeStatus {
  const well = { reachable: true, ready: true, level: true };
  return sampleStatus({
    members: sampleStatus().members.map((it) => ({ ...it, ...well, ...members[it.id] })),
    ...changes,
  });
}

it('all is well: one sentence, and nothing to do', () => {
  expect(verdictOf(statusWith())).toEqual({
    tone: 'good',
    headline: 'fw1 carries the traffic; fw2 and fw3 can take over',
    reasons: [],
  });
});

it('a member that is away is worth a look; nobody to take over is grave, and stands first', () => {
  const one = verdictOf(statusWith({ fw3: { reachable: false, ready: false } }));
  expect(one).toMatchObject({ tone: 'warning', reasons: ['fw3 cannot be reached'] });
  expect(one.headline).toBe('fw1 carries the traffic; fw2 can take over');
  const both = verdictOf(statusWith({ fw2: { ready: false }, fw3: { reachable: false } }));
  expect(both.tone).toBe('bad');
  expect(both.headline).toBe('fw1 carries the traffic; nobody can take over');
  expect(both.reasons).toEqual([
    'No other member is ready',
    'fw3 cannot be reached',
    'fw2 is not ready',
  ]);
});

it('a witness takes nothing over', () => {
  const status = statusWith({ fw2: { witness: true }, fw3: { witness: true } });
  expect(verdictOf(status).reasons).toEqual(['No other member is ready']);
});

it.each<[string, Partial<NodeStatus>, string]>([
  ['no quorum', { quorum: false }, 'No quorum: nothing can be committed'],
  ['no leader', { leader: null }, 'No leader is known'],
  ['no active node', { active: null }, 'No firewall is active'],
  [
    'tables that differ',
    { kernel: { ...sampleStatus().kernel, tableDifference: { node: 'fw2', index: 7 } } },
    'The table of fw1 differs from that of fw2',
  ],
])('%s is grave', (_name, changes, reason) => {
  const verdict = verdictOf(statusWith({}, changes));
  expect(verdict.tone).toBe('bad');
  expect(verdict.reasons).toContain(reason);
});

it('an active node that cannot be reached is grave', () => {
  const verdict = verdictOf(statusWith({ fw1: { reachable: false } }));
  expect(verdict).toMatchObject({
    tone: 'bad',
    reasons: ['fw1 is active and cannot be reached'],
  });
});

it('the own node says why it is not ready', () => {
  const verdict = verdictOf(statusWith({}, { ready: false, notReadyReason: 'no room' }));
  expect(verdict).toMatchObject({ tone: 'warning', reasons: ['fw1 is not ready: no room'] });
});

it('groups and their split are named', () => {
  const [group] = sampleStatus().groups;
  const split = { ...group!.local!.vrrp!, splitVip: true };
  const groups = [
    { ...group!, name: 'blue' },
    { ...group!, name: 'red', active: 'fw2', local: { ...group!.local!, vrrp: split } },
  ];
  const verdict = verdictOf(statusWith({}, { groups }));
  expect(verdict.headline).toMatch(/^fw1 carries blue and fw2 carries red;/);
  expect(verdict.reasons).toEqual(['Two firewalls are VRRP MASTER of red']);
});

it('entries behind: the kernel of the own node, the log of others, and unknown beside the leader', () => {
  const { members, ...log } = sampleStatus({ kernelIndex: 110 });
  expect(members.map((member) => entriesBehind(member, log))).toEqual([10, 1, null]);
});

it('a member has one state, and the worst of them is said', () => {
  const [member] = statusWith().members;
  const stateOf = (changes: Partial<MemberStatus>, active = 'fw2') =>
    memberState({ ...member!, ...changes }, new Set([active])).text;
  expect(stateOf({})).toBe('standby, ready');
  expect(stateOf({}, 'fw1')).toBe('active');
  expect(stateOf({ reachable: false }, 'fw1')).toBe('unreachable');
  expect(stateOf({ ready: false })).toBe('not ready');
  expect(stateOf({ witness: true, ready: false })).toBe('witness');
});

it('facts say what is wrong by more than colour', () => {
  const status = sampleStatus({ active: null, leader: null, quorum: false, ready: false });
  const bad = factsOf(status).filter(({ tone }) => tone === 'bad' || tone === 'warning');
  expect(bad.map(({ name, value, note }) => `${name}: ${value}, ${note}`)).toEqual([
    'Active: nobody, epoch 2',
    'Leader: none, term 3, no quorum',
    'This node: not ready, no reason given',
  ]);
});

it('the kernel: what runs, what ran last, and what it refused', () => {
  const { kernel } = sampleStatus();
  const text = (changes: Partial<NodeStatus['kernel']>) =>
    kernelNotes(sampleStatus({ kernel: { ...kernel, ...changes } })).map((note) => note.text);
  expect(text({})).toEqual(['none yet', '0', '0 overruns', '1 EEXIST']);
  const lastReconcile = { reason: 'start', created: 3, updated: 0, deleted: 1, durationMs: 1500 };
  expect(text({ lastReconcile, failuresByErrno: {}, queued: 1200 })).toEqual([
    ...['start: +3 ~0 −1 in 1.5 s', '1,200', '0 overruns', 'nothing'],
  ]);
  const progress = { reason: 'by hand', entries: 30, entriesExpected: 60 };
  const reconcileProgress = { ...progress, rows: 0, rowsExpected: 60 };
  expect(text({ lastReconcile, reconcileProgress })[0]).toBe('by hand: 25 %');
  expect(kernelNotes(sampleStatus({ witness: true }))).toEqual([]);
});

it('changes that the stream does not tell are seen from two looks', () => {
  const before = statusWith({ fw3: { reachable: false } });
  const [, , third] = statusWith().members;
  const after = statusWith({ fw2: { reachable: false } }, { leader: 'fw3', term: 4 });
  const messages = (a: NodeStatus, b: NodeStatus) =>
    observedChanges(a, b, 5).map(({ kind, message }) => `${kind}: ${message}`);
  expect(messages(before, before)).toEqual([]);
  expect(messages(before, after)).toEqual([
    'member: fw2 cannot be reached',
    'member: fw3 can be reached again',
  ]);
  const without = { ...after, members: after.members.filter(({ id }) => id !== third!.id) };
  expect(messages(after, { ...without, quorum: false })).toEqual(['quorum: quorum lost']);
  expect(messages(without, after)).toEqual([]);
});

it('shows the share of flows that would survive, and the largest class that would not', () => {
  const status = statusWith({}, { coverage: sampleCoverage() });
  const fact = {
    name: 'Would survive',
    value: '75 %',
    note: 'of 40 forwarded flows',
    tone: 'warning',
  };
  expect(factsOf(status)).toContainEqual(fact);
  expect(verdictOf(status)).toMatchObject({
    tone: 'warning',
    reasons: ['10 flows would not survive. It has NAT to 192.168.1.11.'],
  });
});
