import { describe, expect, it } from 'vitest';
import { replicationDefaults } from '../../src/base/options.ts';
import { type FlowSpec, flowOf, Status } from '../support/flows.ts';
import { WatchedNode, watchedCluster } from '../support/watched-cluster.ts';

const [SYN_SENT, SYN_RECV, TIME_WAIT] = [1, 2, 7];
const [MAX_ACK_SET, WHOLE_SECONDS] = [0x20, 432_000];
const request = (spec: FlowSpec = {}) =>
  flowOf({ status: Status.confirmed, state: SYN_SENT, ...spec });
const reply = flowOf({ status: Status.confirmed | Status.seenReply, state: SYN_RECV });
const seen = (original: boolean, back: boolean, timeoutSeconds = WHOLE_SECONDS) =>
  Object.assign(flowOf({ timeoutSeconds }), {
    tcpFlagsOriginal: original ? MAX_ACK_SET : 0,
    tcpFlagsReply: back ? MAX_ACK_SET : 0,
  });

async function site() {
  const watched = await watchedCluster();
  const { cluster, clock } = watched;
  cluster.takesDirect = true;
  /** These firewalls forward 100 packets a second. */
  const forward = async (seconds: number, ...nodes: WatchedNode[]): Promise<void> => {
    for (let step = 0; step < 2 * seconds; step += 1) {
      for (const { node } of nodes) node.kernel.forwarded += 50;
      await clock.advance(500);
    }
  };
  const answer = async <T>(asked: Promise<T>): Promise<T> => {
    await clock.advance(3_000);
    return asked;
  };
  await forward(3, watched.fw1);
  return { ...watched, forward, answer };
}

/** fw2 has received packets for other hosts, and watches a flow of fw1. */
async function watching() {
  const watched = await site();
  const { fw1, fw2, forward } = watched;
  fw1.node.kernel.born(request());
  fw2.node.kernel.dropped += 1;
  await forward(5, fw1);
  expect(fw2.node.kernel.has(request())).toBe(true);
  return watched;
}

describe('asymmetric paths without the key', () => {
  it('are an error on every node', async () => {
    const { clock, fw2, fw3 } = await watching();
    fw2.node.kernel.changed(reply);
    await clock.advance(6_000);
    expect(fw3.log).toEqual([
      'error Traffic is asymmetric: requests pass fw1 and their replies reach fw2, but replication.asymmetric is not set. Example: tcp 192.168.0.3:40000 to 192.168.1.3:22.',
    ]);
    expect(fw3.health.summary).toMatch(/New sessions fail on asymmetric paths\.$/);
  });

  it('are an error until five minutes after the last reply', { tags: ['long'] }, async () => {
    const { clock, fw2, fw3 } = await watching();
    fw2.node.kernel.changed(reply);
    await clock.advance(6_000);
    expect(fw3.codes).toHaveLength(1);
    await clock.advance(300_000);
    expect(fw3.codes).toEqual([]);
  });

  it('are found where the rules accept the replies as new flows', async () => {
    const { fw1, fw2, forward } = await site();
    fw1.node.kernel.born(request({ protocol: 17 }));
    const reversed = { src: '192.168.1.3', dst: '192.168.0.3', sport: 22, dport: 40_000 };
    fw2.node.kernel.born(request({ protocol: 17, ...reversed }));
    await forward(8, fw1, fw2);
    expect(fw1.health.problems.map(({ member }) => member).sort()).toEqual(['fw1', 'fw2']);
  });

  it('are not reported for a flow that nobody answers', async () => {
    const { fw1, fw2, forward } = await watching();
    await forward(40, fw1, fw2);
    expect(fw1.log).toEqual([]);
  });

  it('are not reported if both directions have moved', async () => {
    const { clock, fw2 } = await watching();
    for (const event of [reply, flowOf()]) fw2.node.kernel.changed(event);
    await clock.advance(6_000);
    expect(fw2.codes).toEqual([]);
  });

  it('are not reported for a reply that reaches the next MASTER', async () => {
    const { clock, fw1, fw2 } = await watching();
    fw1.node.setVrrp('BACKUP');
    fw2.node.setVrrp('MASTER');
    fw2.node.kernel.changed(reply);
    await clock.advance(10_000);
    expect(fw2.codes).toEqual([]);
  });

  it('are not probed for while no packets for other hosts reach a standby', async () => {
    const { fw1, fw2, forward } = await site();
    fw1.node.kernel.born(request());
    await forward(20, fw1);
    expect(fw2.node.kernel.log).toEqual([]);
  });

  it.each([
    ['a warning if packets renew it', 0, ['asymmetric-connections']],
    ['no problem if it is idle', 1, []],
  ])('of an established connection are %s', async (_, decay, codes) => {
    const { fw1, fw2, forward } = await site();
    fw1.node.kernel.born(flowOf({ timeoutSeconds: WHOLE_SECONDS }));
    for (let second = 0; second < 36; second += 1) {
      await forward(1, fw1, fw2);
      fw2.node.kernel.unobserved(seen(false, true, WHOLE_SECONDS - decay * (second + 1)));
    }
    expect(fw1.codes).toEqual(codes);
  });
});

it('members that differ in replication.asymmetric are an error', async () => {
  const { clock, fw1, fw2, fw3 } = await site();
  fw3.watch.stop();
  fw3.node.kill();
  await fw3.node.start({ replication: { ...replicationDefaults, asymmetric: true } });
  new WatchedNode(fw3.node, 'follow', () => [fw1, fw2]);
  await clock.advance(3_000);
  expect(fw1.health.problems.map(({ message }) => message)).toEqual([
    'replication.asymmetric is set on fw3, but not on fw1 and fw2.',
  ]);
});

it.each([
  ['router-unreachable', { missingRouters: ['10.255.0.1'], error: null }],
  ['route-signal-failed', { missingRouters: [], error: 'EPERM' }],
])('a firewall with the problem %s cannot take over', async (code, status) => {
  const { clock, fw1, fw2, fw3 } = await site();
  fw3.watch.stop();
  fw3.node.kill();
  fw3.node.routeSink = {
    ...{ withdrawMs: 0, set() {}, status: { announces: 'last-resort', ...status } },
    signals: { active: false, ready: false, wasReady: false, withdrawn: false },
  };
  await fw3.node.start();
  new WatchedNode(fw3.node, 'follow', () => [fw1, fw2]);
  await clock.advance(3_000);
  expect(fw1.health).toMatchObject({ standbys: ['fw2'], problems: [{ code, member: 'fw3' }] });
});

describe('the views', () => {
  it('name a standby that forwards, with its packets and flows', async () => {
    const { fw1, fw2, fw3, forward, answer } = await site();
    fw1.node.kernel.born(seen(true, false));
    await forward(5, fw1, fw2);
    fw2.node.kernel.unobserved(seen(false, true));
    expect(fw3.health.summary).toMatch(
      /^fw1 and fw2 carry the traffic\. fw1 is the active node\. fw2 and fw3 can take over\./,
    );
    expect(fw3.admin.status().members.map((it) => it.traffic?.packetsPerSecond)).toEqual([
      100, 100, 0,
    ]);
    const { nodes } = await answer(fw3.admin.verify(false));
    expect(nodes.map(({ traffic }) => traffic?.tcpFlows)).toEqual([1, 1, 0]);
    const { flows } = await answer(fw3.admin.explain({}));
    expect(flows[0]?.path).toEqual({ original: ['fw1'], reply: ['fw2'], either: [] });
    await forward(35, fw2);
    expect(fw3.health.carriers).toEqual(['fw2']);
  });

  it('do not take the extended timeout of a copy for that of unacknowledged data', async () => {
    const { fw1, fw2, fw3, forward, answer } = await site();
    const { kernel } = fw2.node;
    kernel.flowTimeouts = { ...kernel.flowTimeouts, tcpEstablishedSeconds: 40 };
    fw1.node.kernel.born(seen(true, true));
    await forward(5, fw1, fw2);
    kernel.unobserved(seen(false, false, 300));
    const { nodes } = await answer(fw3.admin.verify(false));
    expect(nodes.map(({ traffic }) => traffic?.tcpFlows)).toEqual([1, 0, 0]);
  });

  it('stay plain through a failover, and the last packets of the former MASTER', async () => {
    const { fw1, fw2, fw3, forward } = await site();
    fw1.node.setVrrp('BACKUP');
    fw2.node.setVrrp('MASTER');
    await forward(1, fw1, fw2);
    await forward(6, fw2);
    expect(fw3.admin.status()).toMatchObject({ routed: false, health: { carriers: ['fw2'] } });
  });

  it('do not miss a closed connection that has expired on the standby that forwarded it', async () => {
    const { fw1, fw2, forward, answer } = await site();
    const closed = flowOf({ state: TIME_WAIT });
    fw1.node.kernel.born(closed);
    await forward(3, fw1, fw2);
    fw2.node.kernel.died(closed);
    expect(await answer(fw1.admin.verify(false))).toMatchObject({ equal: true });
  });
});

it('a standby that was MASTER for a moment in a close election does not carry traffic', async () => {
  const { clock, fw1, fw2, fw3, forward } = await site();
  fw1.node.setVrrp('STOP');
  await clock.advance(700);
  fw3.node.setVrrp('MASTER');
  // A busy daemon reads both notifications at once.
  fw2.node.setVrrp('MASTER');
  fw2.node.setVrrp('BACKUP');
  fw2.node.kernel.forwarded += 5;
  await forward(6, fw3);
  expect(fw3.health.carriers).toEqual(['fw3']);
  expect(fw3.admin.failovers().at(-1).outageMs).toBeGreaterThan(0);
});
