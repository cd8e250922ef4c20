import type { ConnectionFailure } from 'raft-ts';
import { describe, expect, it, vi } from 'vitest';
import { replicationDefaults } from '../../src/base/options.ts';
import { connectionProblem } from '../../src/health/facts/connection-problem.ts';
import { problem } from '../../src/health/registry/problems.ts';
import { decodeReport, encodeReport } from '../../src/health/report.ts';
import { summaryOf } from '../../src/health/summary.ts';
import { flowOf } from '../support/flows.ts';
import { WatchedNode, watchedCluster } from '../support/watched-cluster.ts';

const failure = (reason: ConnectionFailure['reason'], code = ''): ConnectionFailure => ({
  reason,
  code,
  message: 'm',
});
const refused = { failure: failure('network', 'ECONNREFUSED'), silentMs: 7_000 };
const stopped = (node: string) => [
  problem('keepalived-stopped', node, `keepalived is not running on ${node}.`),
];

describe('the health', () => {
  it('is the same on every node of a healthy cluster, and nothing is logged', async () => {
    const { clock, fw1, fw2, fw3 } = await watchedCluster();
    await clock.advance(30_000);
    for (const { health, admin, log } of [fw1, fw2, fw3]) {
      expect(health).toEqual({
        ...{ severity: 'ok', carriers: ['fw1'], standbys: ['fw2', 'fw3'], problems: [] },
        sessionsSafe: true,
        protection: 'protected',
        replicatedFlowsSafe: true,
        summary:
          'fw1 carries the traffic. fw2 and fw3 can take over. Sessions would survive a failure now.',
      });
      expect(admin.status().members.map(({ state, vrrp, lag }) => [state, vrrp, lag])).toEqual([
        ['active', { default: 'MASTER' }, 0],
        ['standby', { default: 'BACKUP' }, 0],
        ['standby', { default: 'BACKUP' }, 0],
      ]);
      expect(log).toEqual([]);
    }
  });

  it('shows the version of each reachable member', async () => {
    const { clock, fw1, fw2, fw3 } = await watchedCluster();
    const versions = () => fw1.admin.status().members.map(({ version }) => version);
    const own = fw1.admin.status().version;
    expect(versions()).toEqual([own, own, own]);
    fw3.node.connected = false;
    await clock.advance(2_500);
    const newer = { ...fw2.admin.board.reportOf('fw2')!, version: '9.0.0' };
    fw1.admin.board.onNote('fw2', encodeReport(newer, 0));
    expect(versions()).toEqual([own, '9.0.0', null]);
  });

  it('shows a dead member as unknown, and logs its loss and its return once', async () => {
    const { clock, fw2, fw3 } = await watchedCluster();
    fw3.node.connected = false;
    fw2.contacts.set('fw3', refused);
    await clock.advance(2_500);
    expect(fw2.admin.status().members[2]).toMatchObject({
      ...{ state: 'unknown', ready: false, level: false, vrrp: {}, lag: null },
      ...{ lastContactMs: 7_000, connectionError: 'connection refused' },
    });
    expect(fw2.health.standbys).toEqual(['fw2']);
    fw3.node.connected = true;
    fw2.contacts.clear();
    fw3.node.catchUp();
    await clock.advance(10_000);
    expect(fw2.log).toEqual([
      'error fw3 is unreachable at fw3:7650: connection refused.',
      'info Resolved: fw3 is unreachable at fw3:7650: connection refused.',
    ]);
  });

  it('does not log a lost member as resolved when only the reason changes', async () => {
    const { clock, fw2, fw3 } = await watchedCluster();
    fw3.node.connected = false;
    await clock.advance(2_000);
    fw2.contacts.set('fw3', { failure: failure('certificate', 'CERT_HAS_EXPIRED') });
    await clock.advance(2_000);
    expect(fw2.log).toEqual([
      'error fw3 is unreachable at fw3:7650: no answer.',
      'error Cannot connect to fw3 at fw3:7650: its certificate has expired.',
    ]);
    fw2.contacts.set('fw3', refused);
    await clock.advance(500);
    fw3.node.connected = true;
    fw2.contacts.clear();
    fw3.node.catchUp();
    await clock.advance(3_000);
    expect(fw2.log.slice(2)).toEqual([
      expect.stringMatching(/^info Resolved: Cannot connect to fw3/),
    ]);
  });

  it('does not log a problem as resolved because it can no longer be seen', async () => {
    const { cluster, clock, fw1, fw2, fw3 } = await watchedCluster();
    for (const it of [fw2, fw3]) it.problems = stopped(it.node.id);
    await clock.advance(2_000);
    expect(fw1.log).toHaveLength(3);
    for (const { node } of [fw2, fw3]) node.connected = false;
    cluster.leader = '';
    await clock.advance(5_000);
    expect(fw1.log.filter((line) => line.includes('Resolved'))).toEqual([]);
  });

  it('does not log the normal course of a startup or a shutdown', async () => {
    const { clock, fw3 } = await watchedCluster();
    const started = new WatchedNode(fw3.node, 'follow', () => []);
    fw3.admin.board.onNote = (id, note) => started.admin.board.onNote(id, note);
    started.problems = stopped('fw3');
    await clock.advance(2_500);
    expect(started.log).toEqual([]);
    await clock.advance(5_500);
    expect(started.log).toEqual(['error keepalived is not running on fw3.']);
    started.watch.mute();
    fw3.node.connected = false;
    await clock.advance(5_000);
    expect(started.log).toHaveLength(1);
  });

  it('is not safe during an election, which is an error only if it lasts', async () => {
    const { cluster, clock, fw2 } = await watchedCluster();
    cluster.leader = '';
    expect(fw2.health.sessionsSafe).toBe(false);
    await clock.advance(1_000);
    expect(fw2.codes).toEqual([]);
    cluster.elect('fw1');
    await clock.advance(5_000);
    expect(fw2.log).toEqual([]);
    cluster.leader = '';
    await clock.advance(3_000);
    expect(fw2.codes).toEqual(['no-quorum']);
    expect(fw2.log).toEqual([
      expect.stringMatching(/^error No leader is in contact .* 3 of 3 voters/),
    ]);
  });

  it('never says that a dead firewall carries the traffic', async () => {
    const { cluster, clock, fw1, fw2, fw3 } = await watchedCluster();
    for (const { node } of [fw1, fw2]) node.connected = false;
    cluster.leader = '';
    fw3.contacts
      .set('fw1', refused)
      .set('fw2', { failure: failure('certificate', 'UNABLE_TO_VERIFY_LEAF_SIGNATURE') });
    fw3.problems = stopped('fw3');
    await clock.advance(4_000);
    expect(fw3.health.summary).toMatch(
      /^No reachable firewall carries the traffic\. fw1 did last, and is unreachable\./,
    );
    expect(fw3.admin.status().notReadyReason).toBe(
      'No quorum: 1 of 3 voters reachable. fw1: connection refused. fw2: its certificate is from another CA.',
    );
    fw3.problems = [];
    fw3.node.setVrrp('MASTER');
    expect(fw3.health.summary).toMatch(
      /^fw3 carries the traffic\. No standby can take over\. This node has no quorum/,
    );
    await clock.advance(500);
    expect(fw3.admin.status().groups[0]?.local?.notReadyReason).not.toContain('fw1 is active');
  });

  it('does not count a standby whose keepalived has stopped', async () => {
    const { clock, fw1, fw2, fw3 } = await watchedCluster();
    fw3.problems = stopped('fw3');
    await clock.advance(2_000);
    expect(fw1.health).toMatchObject({
      severity: 'error',
      standbys: ['fw2'],
      problems: stopped('fw3'),
    });
    fw2.node.setVrrp('FAULT');
    await clock.advance(2_000);
    expect(fw1.codes).toEqual(['no-standby', 'vrrp-fault', 'keepalived-stopped']);
    expect(fw1.health.summary).toMatch(
      /No standby can take over\. Sessions would not survive a failure now\.$/,
    );
    expect(fw1.admin.status().coverage).toMatchObject({ share: 0, hasStandby: false });
  });

  it('does not promise survival to the flows that the modes of the active node leave out', async () => {
    const { clock, fw1, fw2 } = await watchedCluster();
    Object.assign(fw1.node.replicator.options, {
      replication: { ...replicationDefaults, default: 'none' },
    });
    await clock.advance(1_000);
    expect(fw2.health.summary).toMatch(/survive a failure now, except those in mode none\.$/);
  });

  it('allows that a firewall whose raftwalld is dead still has the VIPs', async () => {
    const { cluster, clock, fw1, fw2 } = await watchedCluster();
    fw1.node.connected = false;
    fw2.contacts.set('fw1', refused);
    cluster.elect('fw2');
    await clock.advance(5_000);
    expect(fw2.health.summary).toContain('While keepalived stays BACKUP on fw2, fw1 carries');
    expect(fw2.health.problems[0]?.cause).toMatch(/^The firewall is up, but raftwalld is not/);
  });

  it('does not log a difference as resolved while one of its firewalls is lost', async () => {
    const { clock, fw1, fw3 } = await watchedCluster();
    fw1.problems = [problem('rules-differ', null, 'The rules differ.', { peers: ['fw1', 'fw3'] })];
    await clock.advance(2_000);
    fw3.node.connected = false;
    fw1.contacts.set('fw3', refused);
    fw1.problems = [];
    await clock.advance(5_000);
    expect(fw1.log.filter((line) => line.includes('rules'))).toEqual(['error The rules differ.']);
  });

  it('does not count a silent member towards the quorum, nor its problems as resolved', async () => {
    const { cluster, clock, fw1, fw3 } = await watchedCluster();
    fw1.contacts.set('fw3', { isOutboundOnly: true });
    await clock.advance(2_000);
    fw1.contacts.set('fw3', { silentMs: 2_000 });
    await clock.advance(2_000);
    expect(fw1.log).toEqual([expect.stringContaining('does not connect to it')]);
    fw3.contacts.set('fw1', { silentMs: 2_000 }).set('fw2', { silentMs: 2_000 });
    cluster.leader = '';
    await clock.advance(2_000);
    expect(fw3.health.problems[0]?.message).toMatch(/^No quorum: 1 of 3 voters reachable\. fw1: /);
  });

  it('does not deny a ready standby when it is this node that is cut off', async () => {
    const { fw3 } = await watchedCluster();
    const group = {
      name: 'default',
      active: 'fw1',
      carriers: ['fw1'],
      standbys: [],
      lossyModes: [],
    };
    expect(summaryOf([group], { ...fw3.admin.status(), quorum: false })).toContain(
      'This node cannot tell who can take over.',
    );
  });

  it('keeps a missing ruleset as the reason during an election', async () => {
    const { cluster, clock, fw1, fw2 } = await watchedCluster();
    const none = { tracks: false, translates: false };
    fw2.node.kernel.hooked = { ipv4: none, ipv6: none };
    fw1.node.kernel.born(flowOf({ sport: 1 }));
    await clock.advance(2_000);
    cluster.leader = '';
    await clock.advance(100);
    expect(fw2.admin.status()).toMatchObject({
      quorum: false,
      notReadyReason: expect.stringMatching(/tracks no IPv4 connections; load the/),
    });
  });

  it('in mode strict, two of three members cannot fail over', async () => {
    const { clock, fw1, fw3 } = await watchedCluster('strict');
    fw3.node.connected = false;
    await clock.advance(2_000);
    expect(fw1.codes).toEqual(['member-unreachable', 'no-standby']);
  });

  it('names a split brain on a witness too', async () => {
    const { clock, fw2, fw3 } = await watchedCluster('follow', ['fw3']);
    expect(fw3.health).toMatchObject({ severity: 'ok', standbys: ['fw2'] });
    fw2.node.setVrrp('MASTER');
    await clock.advance(2_000);
    expect(fw3.health.problems[0]?.message).toBe(
      'Split brain: fw1 and fw2 are VRRP MASTER at the same time.',
    );
  });

  it('reports tables that differ to the other members', async () => {
    const { clock, fw1, fw3 } = await watchedCluster();
    const difference = { node: 'fw1', index: 7 };
    vi.spyOn(fw3.node.replicator.parts.digestWatch, 'difference', 'get').mockReturnValue(
      difference,
    );
    await clock.advance(2_000);
    expect(fw1.log).toEqual(['error The table of fw3 differs from that of fw1.']);
  });

  it('gives the reason why another member is not ready', async () => {
    const { clock, fw1, fw3 } = await watchedCluster();
    void fw3.admin.drain();
    await clock.advance(2_000);
    expect(fw1.health.problems).toMatchObject([
      { code: 'member-not-ready', message: expect.stringMatching(/^fw3 is not ready: drained/) },
    ]);
  });

  it('reports unprotected flows of mode sync', async () => {
    const { clock, fw1 } = await watchedCluster();
    await clock.advance(5_000);
    fw1.node.counters.syncUnprotected.deadline += 2;
    await clock.advance(500);
    expect(fw1.health.problems).toMatchObject([
      { code: 'sync-unprotected', message: expect.stringContaining('(deadline)') },
    ]);
  });

  it('reports them for five minutes', { tags: ['long'] }, async () => {
    const { clock, fw1 } = await watchedCluster();
    await clock.advance(5_000);
    fw1.node.counters.syncUnprotected.deadline += 2;
    await clock.advance(500);
    expect(fw1.codes).toEqual(['sync-unprotected']);
    await clock.advance(300_001);
    expect(fw1.codes).toEqual([]);
  });
});

it.each([
  [
    'verify',
    (admin: { verify(repair: boolean): Promise<{ nodes: readonly object[] }> }) =>
      admin.verify(false),
  ],
  ['survey', (admin: { survey(): Promise<{ nodes: readonly object[] }> }) => admin.survey()],
])('%s does not wait for an unreachable member', async (_name, ask) => {
  const { clock, fw1, fw3 } = await watchedCluster();
  fw3.node.connected = false;
  let nodes: readonly object[] = [];
  void ask(fw1.admin).then((report) => {
    nodes = report.nodes;
  });
  await clock.advance(4_000);
  expect(nodes).toMatchObject([{ answered: true }, { answered: true }, { answered: false }]);
});

it('verify waits for a member that is connected, and too busy to answer the leader', async () => {
  const { clock, fw1, fw3 } = await watchedCluster();
  const real = fw1.node.status.bind(fw1.node);
  vi.spyOn(fw1.node, 'status').mockImplementation(() => {
    const { members, ...status } = real();
    return { ...status, members: members.map((it) => ({ ...it, reachable: it.id !== 'fw3' })) };
  });
  fw3.node.deaf = true;
  const report = fw1.admin.verify(false);
  await clock.advance(4_000);
  fw3.node.deaf = false;
  fw3.node.catchUp();
  await clock.advance(4_000);
  expect((await report).equal).toBe(true);
});

it.each([
  [failure('timeout'), null, 'member-unreachable', 'connection timed out'],
  [failure('cluster-id'), null, 'cluster-name-mismatch', 'its cluster name differs'],
  [
    failure('certificate', 'CERT_SIGNATURE_FAILURE'),
    null,
    'member-certificate-untrusted',
    'its certificate is from another CA',
  ],
  [
    failure('certificate', 'CERT_HAS_EXPIRED'),
    null,
    'member-certificate-expired',
    'its certificate has expired',
  ],
  [
    failure('certificate', 'ERR_SSL_WRONG_VERSION_NUMBER'),
    null,
    'member-refused',
    'the TLS handshake failed',
  ],
  [failure('timeout'), 'fd00:0::2', 'member-one-way', 'its member port is blocked'],
  [failure('timeout'), 'fd00::22', 'member-address-changed', 'it connects from another address'],
])('%j with a connection from %s is %s', (failure, inboundHost, code, error) => {
  const peer = { id: 'fw2', address: '[fd00::2]:7650', reachable: false };
  const found = connectionProblem(peer, {
    failure,
    inboundHost,
    silentMs: 0,
    isOutboundOnly: false,
  });
  expect(found).toMatchObject({ error, problem: { code, member: 'fw2' } });
});

describe("a member's report", () => {
  const empty = { notReadyReason: null, vrrp: {}, fenced: [], problems: [] };
  const decode = (value: unknown) => decodeReport('fw2', Buffer.from(JSON.stringify(value)));

  it('loses control characters, unknown codes and problems that are not its own to report', () => {
    const problems = [
      ['fifo-unused', 'a\u001b[2Jb'],
      ['newer', 'x'],
      ['no-quorum', 'x'],
      ['constructor', 'x'],
    ];
    const { report } = decode({ ...empty, index: 1, vrrp: { a: 'MASTER', b: 7 }, problems })!;
    expect(report).toEqual({
      ...empty,
      vrrp: { a: 'MASTER' },
      problems: [problem('fifo-unused', 'fw2', 'a [2Jb')],
    });
  });

  it.each([
    null,
    7,
    {},
    { ...empty, index: 'x' },
    { ...empty, index: 1, problems: [3] },
    { ...empty, index: 1, notReadyReason: [] },
  ])('%j is none', (value) => expect(decode(value)).toBeNull());

  it('has a missing set apart until its alarm', () => {
    const problems = [problem('set-missing', 'fw2', 'gone')];
    for (const alarms of [[], problems]) {
      const bytes = encodeReport({ ...empty, problems }, 1, {}, alarms);
      expect(JSON.parse(String(bytes)).problems).toHaveLength(alarms.length);
      expect(decodeReport('fw2', bytes)?.report.problems).toEqual(problems);
    }
  });

  it('fits a note however many problems there are', () => {
    const problems = Array.from({ length: 50 }, () =>
      problem('fifo-unused', 'fw2', 'x'.repeat(999)),
    );
    const bytes = encodeReport({ ...empty, problems }, 1);
    expect(bytes.length).toBeLessThanOrEqual(4000);
    expect(decodeReport('fw2', bytes)?.report.problems.length).toBeGreaterThan(5);
  });
});

it('a member that was removed by force cannot remove its partner in turn', async () => {
  const { fw1 } = await watchedCluster();
  fw1.contacts.set('fw2', { failure: failure('cluster-generation'), silentMs: 7_000 });
  await expect(fw1.admin.changeMembers({ kind: 'remove', id: 'fw2', force: true })).rejects.toThrow(
    'fw2 runs, and has removed this node',
  );
  expect(fw1.node.memberChanges).toEqual([]);
});

it('the member port of a node that has just restarted is not called blocked', () => {
  const failure = { reason: 'network', code: 'ECONNREFUSED', message: '' };
  const peer = { id: 'fw2', address: '10.77.0.2:7650', reachable: false };
  const codeOf = (hasReturned) =>
    connectionProblem(peer, { failure, inboundHost: '10.77.0.2', hasReturned }).problem.code;
  expect([false, true].map(codeOf)).toEqual(['member-one-way', 'member-unreachable']);
});

it.each([
  [null, 'member-unreachable'],
  [3_000, 'member-one-way'],
])('a silent connection whose last answer is %s ms old is %s', (silentMs, code) => {
  const peer = { id: 'fw2', address: '[fd00::2]:7650', reachable: false };
  const contact = { failure: failure('silent'), inboundHost: 'fd00::2', silentMs };
  expect(connectionProblem(peer, contact)?.problem.code).toBe(code);
});
