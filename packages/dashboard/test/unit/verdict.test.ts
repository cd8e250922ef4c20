import type { MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import { expect, it } from 'vitest';
import {
  freshProof,
  fullCoverage,
  sampleCoverage,
  sampleStatus,
} from '../../../admin-api/test/fixtures/fake-node.ts';
import { plannedStatus } from '../../../admin-api/test/fixtures/planned-status.ts';
import { memberState } from '../../src/page/overview/member-state.ts';
import { survivalOf } from '../../src/page/overview/survival.ts';
import { factsOf } from '../../src/page/raft/facts.ts';
import { kernelNotes } from '../../src/page/raft/kernel-facts.ts';
import { stateNotes } from '../../src/page/raft/state-notes.ts';
import { verdictOf } from '../../src/page/verdict.ts';

/** The sample with three members that are all well, but for the changes by their names. */
function statusWith(
  members: Readonly<Record<string, Partial<MemberStatus>>> = {},
  changes: Partial<NodeStatus> = {},
): NodeStatus {
  const well = { reachable: true, ready: true, level: true, proof: freshProof };
  return sampleStatus({
    members: sampleStatus().members.map((it) => ({ ...it, ...well, ...members[it.id] })),
    coverage: fullCoverage(),
    ...changes,
  });
}

it('the verdict is the health that the node reports', () => {
  const well = statusWith();
  expect(verdictOf(well)).toEqual({ tone: 'good', headline: well.health?.summary, reasons: [] });
  expect(verdictOf(statusWith({ fw2: { ready: false }, fw3: { reachable: false } }))).toMatchObject(
    {
      tone: 'bad',
      headline: expect.stringContaining('No standby can take over.'),
      reasons: [
        {
          code: 'member-unreachable',
          text: 'fw3 is unreachable.',
          tone: 'bad',
          advice: expect.stringContaining('systemctl'),
          consequences: [{ code: 'no-standby' }],
        },
        { code: 'member-not-ready' },
      ],
    },
  );
});

it('is not green before the first proof', () => {
  const status = statusWith({ fw3: { proof: { ...freshProof, state: 'pending' } } });
  expect(verdictOf(status)).toMatchObject({
    tone: 'warning',
    headline: expect.stringContaining('fw3 is not proven'),
  });
});

it('a dead firewall is not shown as carrying the traffic', () => {
  const dead = { reachable: false };
  const status = statusWith({ fw1: dead, fw2: dead }, { node: 'fw3', quorum: false, leader: null });
  expect(verdictOf(status).headline).toMatch(/^No reachable firewall carries the traffic\./);
  expect(factsOf(status)[0]).toMatchObject({ value: 'unknown', note: 'last known: fw1' });
  expect(memberState(status.members[0]!, status).text).toBe('unreachable');
});

it('a member has one state, and the worst of them is shown', () => {
  const [member] = statusWith().members;
  const empty = { carriers: [], standbys: [], problems: [] };
  const stateOf = (changes: Partial<MemberStatus>, health = {}) =>
    memberState({ ...member!, ...changes }, { health: { ...empty, ...health } }).text;
  expect(stateOf({}, { standbys: ['fw1'] })).toBe('can take over');
  expect(stateOf({})).toBe('cannot take over');
  expect(stateOf({ ready: false }, { carriers: ['fw1'] })).toBe('carries the traffic');
  expect(stateOf({}, { planned: [{ kind: 'drain', member: 'fw1' }] })).toBe('drained');
  expect(stateOf({ trial: true })).toBe('in a trial');
  expect(stateOf({ witness: true, ready: false })).toBe('reachable');
});

it('facts say what is wrong by more than colour', () => {
  const status = sampleStatus({ active: null, leader: null, quorum: false, ready: false });
  const bad = factsOf(status).filter(({ tone }) => tone === 'bad' || tone === 'warning');
  expect(bad.map(({ name, value, note }) => `${name}: ${value}, ${note}`)).toEqual([
    'Active: unknown, last known: none',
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
    ...['3 created, 1 deleted (1.5 s, after startup)', '1,200', '0 overruns', 'none'],
  ]);
  const progress = { reason: 'by hand', entries: 30, entriesExpected: 60 };
  const reconcileProgress = { ...progress, rows: 0, rowsExpected: 60 };
  expect(text({ lastReconcile, reconcileProgress })[0]).toBe('running, 25 % (by hand)');
  expect(kernelNotes(sampleStatus({ witness: true }))).toEqual([]);
});

it('shows the share of flows that would survive, and the largest class that would not', () => {
  const status = statusWith({}, { coverage: sampleCoverage() });
  expect(survivalOf(status)).toEqual({
    tone: 'warning',
    value: '75 % would survive',
    notes: ['30 of 40 sessions are replicated.'],
  });
  expect(verdictOf(status)).toMatchObject({
    tone: 'bad',
    reasons: [
      {
        text: '10 of 40 forwarded flows are not replicated.',
        advice: 'It has NAT to 192.168.1.11. Use a virtual IP.',
      },
    ],
  });
});

it("after a pair's failover, the survivor is shown with the traffic, below one problem", () => {
  const { members } = statusWith({
    fw1: { reachable: false },
    fw2: { vrrp: { default: 'MASTER' } },
  });
  const status = sampleStatus({
    members: members.slice(0, 2),
    node: 'fw2',
    quorum: false,
    leader: null,
    ready: false,
  });
  expect(factsOf(status)[0]).toMatchObject({ name: 'Active', value: 'fw2' });
  expect(factsOf(status).filter(({ tone }) => tone === 'bad' || tone === 'warning')).toEqual([]);
  expect(verdictOf(status).reasons).toMatchObject([
    { code: 'member-unreachable', consequences: [{ code: 'no-quorum' }] },
    { code: 'two-voters', tone: 'plain' },
  ]);
});

it('shows the settings revision, the last boot, the sets and the spare links', () => {
  const links = [
    { address: 'a:1', state: 'down' },
    { address: 'b:1', state: 'in-use' },
  ] as const;
  const status = statusWith(
    { fw2: { links } },
    {
      settings: { revision: 3, sections: ['sets'] },
      restore: { outcome: 'restored', flows: 9, outageSeconds: 5, description: 'Restored.' },
      sets: [{ name: 'ipset banned', elements: 1200, pollMs: null, error: null }],
    },
  );
  expect(stateNotes(status).map(({ name, text }) => `${name}: ${text}`)).toEqual([
    'Settings: revision 3: sets',
    'Last boot: Restored.',
    'Set ipset banned: 1,200 elements',
    'Links to fw2: a:1 down, b:1 in use',
  ]);
});

it('V5 planned work is one line, and no tile is red', () => {
  expect(verdictOf(plannedStatus()).reasons).toMatchObject([
    { code: 'config-changed' },
    {
      isPlanned: true,
      text: 'fw2 restarts. Sessions are not protected meanwhile. Deadline in 20 s.',
    },
  ]);
  expect(factsOf(plannedStatus()).filter(({ tone }) => tone === 'bad')).toEqual([]);
});

it('unproven sessions are counted apart, and the remedy is a drill', () => {
  const sessions = { protected: 28, unproven: 12, unprotected: 0 };
  const status = statusWith();
  expect(survivalOf({ ...status, coverage: { ...status.coverage, sessions } })).toEqual({
    tone: 'warning',
    value: '12 unproven',
    notes: ['28 protected, 12 unproven.', expect.stringContaining('raftwall drill')],
  });
});

it('no share is shown that the verdict does not promise', () => {
  const unready = { ready: false };
  const unproven = statusWith({ fw3: { proof: { ...freshProof, state: 'pending' } } });
  expect(survivalOf(statusWith())).toMatchObject({ tone: 'good', value: '100 % would survive' });
  expect(survivalOf(unproven).value).toBe('not protected');
  expect(survivalOf(statusWith({ fw2: unready, fw3: unready })).value).toBe('at risk');
  expect(survivalOf(statusWith({}, { coverage: null })).value).toBe('unknown');
  expect(survivalOf(statusWith({}, { trial: true })).value).toBe('in a trial');
  expect(survivalOf(plannedStatus({ standbys: [] })).tone).toBe('warning');
});
