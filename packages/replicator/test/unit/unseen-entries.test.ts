import { ConntrackTcpFlag } from '@raftwall/netlink/constants';
import { describe, expect, it } from 'vitest';
import { replicationDefaults } from '../../src/base/options.ts';
import { isDataMessage } from '../../src/replication/data-thread/messages/peer-message.ts';
import { activeCluster, FakeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const [ESTABLISHED, FIN_WAIT, TIME_WAIT] = [3, 4, 7];
const { maxAckSet } = ConntrackTcpFlag;
const routed = { replication: { ...replicationDefaults, asymmetric: true } };
const use = (natPort: number, spec = {}) =>
  flowOf({ natTo: '192.168.1.100', natPort, timeoutSeconds: 432_000, ...spec });
const closed = (natPort: number) => use(natPort, { state: TIME_WAIT, timeoutSeconds: 100 });

/** fw1 is active. */
async function site(overrides = routed) {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  cluster.takesDirect = true;
  for (const node of cluster.nodes) await node.start(overrides);
  const [fw1, fw2, fw3] = cluster.nodes;
  await cluster.clock.advance(500);
  fw1.setVrrp('MASTER');
  await cluster.clock.advance(2_000);
  const expectEverywhere = (flow) => {
    for (const { kernel } of cluster.nodes)
      expect(kernel.get(flow)).toMatchObject({ replyL4: flow.replyL4, tcpState: ESTABLISHED });
  };
  return { cluster, clock: cluster.clock, fw1, fw2, fw3, expectEverywhere };
}

describe('a connection that opened on a used tuple while the daemon was down survives', () => {
  it("the delete of the earlier one's row", async () => {
    const { clock, fw1, fw2, expectEverywhere } = await site();
    fw1.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw2.kill();
    fw1.kernel.died(closed(5_000));
    await clock.advance(1_000);
    fw2.kernel.unobserved(use(5_001));
    await fw2.start(routed);
    await clock.advance(15_000);
    expectEverywhere(use(5_001));
  });

  it("a change of the earlier one's row before the first resync", async () => {
    const { clock, fw1, fw2, expectEverywhere } = await site();
    fw1.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw2.kill();
    fw2.kernel.unobserved(use(5_001));
    fw2.kernel.duringDump = async () => {
      fw1.kernel.changed(closed(5_000));
      await new Promise((resolve) => clock.setTimer(300, resolve));
    };
    await fw2.start(routed);
    await clock.advance(1_000);
    expect(fw2.kernel.get(flowOf())).toMatchObject({ replyL4: use(5_001).replyL4 });
    await clock.advance(30_000);
    expectEverywhere(use(5_001));
  });

  it('a closed entry in the active kernel that has no row', async () => {
    const { clock, fw1, fw2, expectEverywhere } = await site();
    fw2.kill();
    fw1.kernel.unobserved(closed(5_000));
    fw2.kernel.unobserved(use(5_001));
    await fw2.start(routed);
    await clock.advance(15_000);
    expectEverywhere(use(5_001));
  });

  it("the standbys' uncommitted copies of the earlier one", async () => {
    const { cluster, clock, fw1, expectEverywhere } = await site();
    cluster.drops = () => true;
    fw1.kernel.born(use(5_000));
    await clock.advance(20);
    fw1.kill();
    cluster.drops = () => false;
    fw1.kernel.unobserved(use(5_001));
    await clock.advance(1_000);
    await fw1.start(routed);
    await clock.advance(3_000);
    expectEverywhere(use(5_001));
  });
});

describe('the entry of a connection that closed elsewhere while the daemon was down', () => {
  it('is dated when it is reported, and not by a late page of the dump', async () => {
    const { clock, fw1, fw3, expectEverywhere } = await site();
    fw3.kill();
    await clock.advance(5_000);
    fw1.kernel.born(use(5_001));
    await clock.advance(200);
    fw3.kernel.unobserved(use(5_000, { timeoutSeconds: 431_999 }));
    fw3.kernel.duringDump = async () => {
      await new Promise((resolve) => clock.setTimer(2_000, resolve));
      fw3.kernel.get(flowOf())!.timeoutSeconds -= 2;
    };
    await fw3.start(routed);
    await clock.advance(5_000);
    expectEverywhere(use(5_001));
  });

  it.each([
    ['yields on a MASTER if its last packet is older than the row', 8, 5_001],
    ['stays if packets have used it since', 1, 5_000],
  ])('%s', async (_, idleSeconds, natPort) => {
    const { clock, fw1, fw2, expectEverywhere } = await site({});
    fw2.kill();
    await clock.advance(3_000);
    fw1.kernel.born(use(5_001));
    await clock.advance(3_000);
    fw1.setVrrp('BACKUP');
    await clock.advance(1_000);
    const entry = use(5_000, { timeoutSeconds: 432_000 - idleSeconds });
    fw2.kernel.unobserved(Object.assign(entry, { tcpFlagsOriginal: maxAckSet }));
    fw2.setVrrp('MASTER');
    await fw2.start();
    await clock.advance(3_000);
    expectEverywhere(use(natPort));
    expect(fw2.counters.kernelFailures).toEqual({});
  });
});

it('a standby follows the log in all other entries during a long first resync', async () => {
  const { clock, fw1, fw2 } = await site();
  const [ended, halfClosed] = [use(5_000), use(5_001, { sport: 2, state: FIN_WAIT })];
  fw1.kernel.born(ended);
  await clock.advance(3_000);
  fw2.kill();
  fw2.kernel.duringDump = () => new Promise((resolve) => clock.setTimer(5_000, resolve));
  await fw2.start(routed);
  await clock.advance(1_000);
  fw1.kernel.died(closed(5_000));
  fw1.kernel.unobserved(halfClosed);
  await Promise.all([fw1.replicator.resyncNow(), clock.advance(1_000)]);
  expect([ended, halfClosed].map((it) => fw2.kernel.has(it))).toEqual([false, true]);
});

it('a UDP stream survives on a standby that applies its expiry late', async () => {
  const { cluster, clock, fw1, fw2 } = await site();
  const stream = (timeoutSeconds: number) => use(5_000, { protocol: 17, timeoutSeconds });
  fw2.connected = false;
  fw1.kernel.born(stream(120));
  fw2.kernel.unobserved(stream(120));
  await clock.advance(5_000);
  fw1.kernel.died(stream(0));
  await clock.advance(1_000);
  fw2.connected = true;
  fw2.catchUp();
  await clock.advance(3_000);
  expect(cluster.nodes.map(({ kernel }) => kernel.has(stream(0)))).toEqual([true, true, true]);
});

it("a report that has waited does not hide a UDP stream's newer packets", async () => {
  const { clock, fw1, fw2, fw3 } = await site();
  const stream = (timeoutSeconds: number) => use(5_000, { protocol: 17, timeoutSeconds });
  fw1.kernel.born(stream(20));
  await clock.advance(3_000);
  const [send, delayed] = [fw3.sendDirect.bind(fw3), []];
  fw3.sendDirect = (to, data) => (to === 'fw2' ? delayed.push(data) > 0 : send(to, data));
  fw2.deaf = true;
  fw3.kernel.unobserved(stream(100));
  await Promise.all([fw3.replicator.resyncNow(), clock.advance(1_000)]);
  fw2.kernel.unobserved(stream(120));
  expect(delayed.some(isDataMessage)).toBe(true);
  for (const data of delayed) send('fw2', data);
  await clock.advance(10);
  expect(fw2.kernel.get(stream(0))?.timeoutSeconds).toBe(120);
});

it('an entry that is ahead of its row is no difference of the digests', async () => {
  const { clock, fw1, fw2 } = await site();
  fw1.kernel.born(closed(5_000));
  await clock.advance(3_000);
  fw2.kernel.unobserved(use(5_001, { state: 1, status: 8 }));
  await Promise.all([fw2.replicator.resyncNow(), clock.advance(20)]);
  expect(fw2.counters.kernelDigestsDifferent).toBe(0);
});

it("a standby reports a record whose message from the active node is older than that node's epoch", async () => {
  const { cluster, clock, fw1, fw2, expectEverywhere } = await site({});
  const [send, delayed] = [fw1.sendDirect.bind(fw1), []];
  fw1.sendDirect = (to, data) => (to === 'fw2' ? delayed.push(data) > 0 : true);
  cluster.drops = () => true;
  fw1.kernel.born(use(5_000));
  await clock.advance(20);
  fw1.losePower();
  fw1.sendDirect = send;
  cluster.drops = () => false;
  await fw1.start();
  await clock.advance(3_000);
  for (const data of delayed) send('fw2', data);
  await clock.advance(2_000);
  expect(fw2.table.size).toBe(1);
  expectEverywhere(use(5_000));
});

it('a connection that closes while the daemon replays its create stays closed', async () => {
  const { clock, fw1 } = await site({});
  fw1.wallClockMs = () => clock.nowMs();
  fw1.kernel.born(use(5_000));
  await clock.advance(3_000);
  fw1.kill();
  fw1.loseCheckpoint();
  fw1.kernelIncarnation = 'unknown';
  fw1.deaf = true;
  await fw1.start();
  await clock.advance(100);
  fw1.kernel.changed(closed(5_000));
  await clock.advance(100);
  fw1.deaf = false;
  fw1.catchUp();
  await clock.advance(3_000);
  expect(fw1.kernel.get(flowOf())?.tcpState).toBe(TIME_WAIT);
});

it("a standby restores the connection that began during the delete of its tuple's earlier one", async () => {
  const { clock, nodes } = await activeCluster();
  const [fw1, fw2] = nodes;
  fw1.kernel.born(use(5_000));
  await clock.advance(3_000);
  fw2.kernel.pause();
  fw1.kernel.died(closed(5_000));
  await clock.advance(200);
  fw2.kernel.born(use(5_001));
  fw2.kernel.resume();
  await clock.advance(10);
  expect(fw2.kernel.get(flowOf())).toMatchObject({ replyL4: use(5_001).replyL4 });
});

it('a former MASTER leaves its entries to their packets if standbys forward at this site', async () => {
  const { clock, fw1, fw2 } = await site({});
  fw2.kernel.born(use(5_001, { sport: 2 }));
  fw1.kernel.born(Object.assign(use(5_000), { tcpFlagsOriginal: maxAckSet }));
  await clock.advance(3_000);
  fw1.kernel.log.length = 0;
  fw1.setVrrp('BACKUP');
  fw2.setVrrp('MASTER');
  await clock.advance(1_500);
  expect(fw1.replicator.first.role.name).toBe('standby');
  expect(fw1.kernel.log).not.toContain('delete 40000');
});
