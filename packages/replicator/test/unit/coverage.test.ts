import { describe, expect, it } from 'vitest';
import { parseAddress } from '../../src/base/address.ts';
import { problem } from '../../src/health/registry/problems.ts';
import { Admin } from '../../src/operator/admin.ts';
import type { FlowQuery } from '../../src/views/admin-port.ts';
import { activeCluster, FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { type FlowSpec, flowOf, Status } from '../support/flows.ts';
import { watchedCluster } from '../support/watched-cluster.ts';

const adminOf = (node: FakeNode) =>
  new Admin(
    { vrrpMode: 'follow', transferTimeoutMs: 5_000 },
    node.isWitness ? node.witness : node.replicator,
  );

async function answer<T>(cluster: FakeCluster, asked: Promise<T>): Promise<T> {
  await Promise.all([asked.catch(() => undefined), cluster.clock.advance(500)]);
  return asked;
}

const explain = (cluster: FakeCluster, query: FlowQuery, id = 'fw2') =>
  answer(cluster, adminOf(cluster.node(id)).explain(query));

/** Five flows are replicated, two have NAT to fw1's own address, one is ESP. The others are not forwarded, not answered, or closed. */
async function mixedCluster(): Promise<FakeCluster> {
  const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3', 'fw4'], ['fw4']).start();
  const fw1 = cluster.node('fw1');
  fw1.setVrrp('MASTER');
  await cluster.clock.advance(300);
  for (const flow of [
    ...[1, 2, 3, 4, 5].map((sport) => flowOf({ sport })),
    ...[6, 7].map((sport) => flowOf({ sport, natTo: '192.168.0.10' })),
    flowOf({ sport: 0, dport: 0, protocol: 50 }),
    flowOf({ sport: 9, dst: '192.168.0.10' }),
    flowOf({ sport: 10, src: '127.0.0.1', dst: '127.0.0.1' }),
    flowOf({ sport: 11, status: Status.confirmed, state: 1 }),
    flowOf({ sport: 12, natTo: '192.168.0.10', state: 7 }),
  ])
    fw1.kernel.born(flow);
  await cluster.clock.advance(100);
  return cluster;
}

describe('coverage', () => {
  it('every member knows the share, and the classes that are not replicated', async () => {
    const cluster = await mixedCluster();
    await cluster.clock.advance(11_000);
    for (const node of cluster.nodes) {
      expect(adminOf(node).status().coverage).toMatchObject({
        ...{ share: 5 / 8, forwarded: 8, replicated: 5, hasStandby: true },
        unreplicated: { 'nat-to-firewall': 2, protocol: 1, 'ends-on-firewall': 0 },
        classes: [
          {
            ...{ reason: 'nat-to-firewall', flows: 2, example: { original: { sport: 6 } } },
            cause: expect.stringContaining('192.168.0.10'),
          },
          { reason: 'protocol', flows: 1, remedy: expect.stringContaining('capture.filter') },
        ],
      });
    }
  });

  it('verify and a survey count anew', async () => {
    const cluster = await mixedCluster();
    const admin = adminOf(cluster.node('fw3'));
    expect((await answer(cluster, admin.verify(false))).coverage?.forwarded).toBe(8);
    cluster.node('fw1').kernel.born(flowOf({ sport: 20 }));
    await answer(cluster, admin.survey());
    expect(admin.status().coverage?.forwarded).toBe(9);
  });

  it('is 0 without a ready standby, and unknown without an active node', async () => {
    const cluster = await mixedCluster();
    const admin = adminOf(cluster.node('fw1'));
    for (const id of ['fw2', 'fw3']) await answer(cluster, cluster.node(id).replicator.drain());
    await cluster.clock.advance(11_000);
    expect(admin.status().coverage).toMatchObject({ share: 0, replicated: 5, hasStandby: false });
    expect((await explain(cluster, { sport: 1 })).flows).toMatchObject([{ reason: 'no-standby' }]);
    cluster.node('fw1').setVrrp('BACKUP');
    await cluster.clock.advance(500);
    expect(admin.status().coverage).toBe(null);
    await expect(explain(cluster, {})).rejects.toMatchObject({ code: 'not-active' });
  });

  it('counts flows that a full table refuses', async () => {
    const cluster = await activeCluster();
    const admin = adminOf(cluster.node('fw1'));
    await answer(cluster, admin.limitFlows(1));
    for (const sport of [1, 2, 3, 4]) cluster.node('fw1').kernel.born(flowOf({ sport }));
    await cluster.clock.advance(11_000);
    expect(admin.status().coverage).toMatchObject({
      share: 0.25,
      unreplicated: { 'table-full': 3 },
    });
  });

  it('counts flows of no group once', async () => {
    const groups = ['100', '101'].map((last) => ({
      name: last,
      select: { zones: [], prefixes: [`192.168.1.${last}/32`] },
      virtualAddresses: [],
    }));
    const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3'], [], groups).start();
    const fw1 = cluster.node('fw1');
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(300);
    for (const [sport, natTo] of ['192.168.1.100', '192.168.1.101', '192.168.1.102'].entries()) {
      fw1.kernel.born(flowOf({ sport, natTo }));
    }
    await cluster.clock.advance(11_000);
    expect(adminOf(fw1).status().coverage).toMatchObject({
      ...{ forwarded: 3, replicated: 2 },
      unreplicated: { 'no-group': 1 },
    });
  });
});

describe('M5: programs on the firewall', () => {
  const [own, vip] = ['192.168.0.10', '192.168.0.100'];
  const udp = { protocol: 17 };

  function toFirewall(spec: FlowSpec) {
    const flow = flowOf(spec);
    flow.replySource.set(parseAddress(own).bytes);
    return flow;
  }

  it.each([
    ['REDIRECT', 1, (sport) => toFirewall({ sport, dport: 80 }), 'proxied', 1],
    ['a redirected stream', 1, (sport) => toFirewall({ sport, dport: 443, ...udp }), 'proxied', 1],
    ['redirected DNS', 9, (sport) => toFirewall({ sport, dport: 53, ...udp }), 'proxied', 0],
    ['a service on a VIP', 7, (sport) => flowOf({ sport, dst: vip, dport: 443 }), 'ends-on-vip', 7],
    ['DNAT of a VIP', 7, (sport) => toFirewall({ sport, dst: vip, dport: 443 }), 'ends-on-vip', 7],
    ['a browser on a VIP', 6, (sport) => flowOf({ sport, dst: vip, dport: 443 }), 'ends-on-vip', 0],
    ['ssh to a VIP', 9, (sport) => flowOf({ sport, dst: vip }), 'ends-on-vip', 0],
    [
      'a tunnel to a VIP',
      9,
      (sport) => flowOf({ sport, dst: vip, dport: 500, ...udp }),
      'ends-on-vip',
      0,
    ],
    [
      'a download from a VIP',
      9,
      (sport) => flowOf({ sport, src: vip, dport: 443 }),
      'ends-on-vip',
      0,
    ],
    [
      'an own address',
      9,
      (sport) => flowOf({ sport, dst: own, dport: 443 }),
      'ends-on-firewall',
      0,
    ],
  ])('%s, %i flows', async (_, flows, flowFrom, reason, unprotected) => {
    const { cluster, fw1, fw2 } = await watchedCluster();
    fw1.node.kernel.born(flowOf({ sport: 100 }));
    for (let sport = 1; sport <= flows; sport += 1) fw1.node.kernel.born(flowFrom(sport));
    await cluster.clock.advance(11_000);
    expect(fw2.admin.status()).toMatchObject({
      health: { sessionsSafe: unprotected === 0, severity: unprotected === 0 ? 'ok' : 'error' },
      coverage: { sessions: { protected: 1, unproven: 0, unprotected } },
    });
    expect((await answer(cluster, fw2.admin.explain({ sport: 1 }))).flows).toMatchObject([
      { survives: false, protection: 'unprotected', reason },
    ]);
  });
});

describe('explain', () => {
  it.each([
    // These nodes exchange no reports, so there is no proof.
    [1, { survives: false, members: ['fw1', 'fw2', 'fw3'], reason: 'at-risk' }],
    [6, { survives: false, members: ['fw1'], reason: 'nat-to-firewall' }],
    [9, { survives: false, reason: 'ends-on-firewall' }],
    [11, { survives: false, reason: 'unreplied' }],
  ])('the flow from port %i, asked on a witness', async (sport, expected) => {
    const cluster = await mixedCluster();
    expect(await explain(cluster, { sport }, 'fw4')).toMatchObject({
      ...{ matched: 1, unanswered: [] },
      flows: [{ flow: { original: { sport }, node: 'fw1' }, ...expected }],
    });
  });

  it.each([
    ['config-changed', { survives: true, members: ['fw1', 'fw2'], reason: null, cause: null }],
    ['conntrackd-running', { survives: false, reason: 'at-risk' }],
    ['foreign-queue', { survives: false, reason: 'firewalls-differ' }],
    ['keepalived-stopped', { survives: false, reason: 'no-standby' }],
  ] as const)('follows the verdict with %s, beside a flow that is lost', async (code, expected) => {
    const { cluster, fw1, fw2, fw3: witness } = await watchedCluster('follow', ['fw3']);
    fw1.node.kernel.born(flowOf({ sport: 1 }));
    fw1.node.kernel.born(flowOf({ sport: 2, natTo: '192.168.0.10' }));
    fw2.problems = [problem(code, 'fw2', 'Any text.')];
    await cluster.clock.advance(15_000);
    expect(witness.health).toMatchObject({
      sessionsSafe: false,
      replicatedFlowsSafe: expected.survives,
    });
    expect((await answer(cluster, witness.admin.explain({ sport: 1 }))).flows).toMatchObject([
      expected,
    ]);
  });

  it("checks the standbys' kernels, not only the table", async () => {
    const cluster = await mixedCluster();
    cluster.node('fw3').kernel.vanished(flowOf({ sport: 1 }));
    expect((await explain(cluster, { sport: 1 })).flows).toMatchObject([
      { survives: false, members: ['fw1', 'fw2'], reason: 'not-on-standby' },
    ]);
  });

  it.each([
    ['TIME_WAIT', 7, { reason: 'closed', remedy: expect.stringMatching(/^None is needed/) }],
    ['CLOSE', 8, { reason: 'closed', remedy: expect.stringMatching(/^None is needed/) }],
    // Data still passes in one direction.
    ['CLOSE_WAIT', 5, { reason: 'not-on-standby' }],
  ])('a standby lacks a connection in %s', async (name, state, expected) => {
    const cluster = await mixedCluster();
    const flow = flowOf({ sport: 20, state });
    cluster.node('fw1').kernel.born(flow);
    await cluster.clock.advance(100);
    cluster.node('fw3').kernel.vanished(flow);
    expect((await explain(cluster, { sport: 20 })).flows).toMatchObject([
      { flow: { state: name }, survives: false, ...expected },
    ]);
  });

  it('a closed connection that all standbys have follows the verdict', async () => {
    const cluster = await mixedCluster();
    const flow = flowOf({ sport: 20, state: 7 });
    for (const id of ['fw1', 'fw2', 'fw3']) cluster.node(id).kernel.born(flow);
    expect((await explain(cluster, { sport: 20 })).flows).toMatchObject([
      { flow: { state: 'TIME_WAIT' }, members: ['fw1', 'fw2', 'fw3'], reason: 'at-risk' },
    ]);
  });

  it('lists flows that would be lost first, and names members that it could not ask', async () => {
    const cluster = await mixedCluster();
    cluster.node('fw3').connected = false;
    const { matched, flows, unanswered } = await explain(cluster, {
      dst: '192.168.1.0/24',
      limit: 2,
    });
    expect({ matched, unanswered }).toEqual({ matched: 10, unanswered: ['fw3'] });
    expect(flows.map(({ survives }) => survives)).toEqual([false, false]);
    expect(await explain(cluster, { sport: 99 })).toMatchObject({ matched: 0, flows: [] });
  });

  it("lists the firewall's own flows last", async () => {
    const { flows } = await explain(await mixedCluster(), {});
    expect(flows.slice(-2).map(({ flow }) => flow.original.sport)).toEqual([9, 10]);
  });
});
