import { beforeEach, describe, expect, it } from 'vitest';
import { expected, session } from '../support/expectations.ts';
import { activeCluster, type FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

/** Starts a node that is behind; it applies its part of the log entry by entry, with time for its kernel in between. */
async function startBehind(cluster: FakeCluster, node: FakeNode): Promise<void> {
  node.connected = false;
  await node.start();
  while (node.machine.appliedIndex < cluster.log.length) {
    node.machine.apply([cluster.log[node.machine.appliedIndex]!]);
    await cluster.clock.advance(1);
  }
  node.connected = true;
  node.changed();
}

/** Starts a node that the log does not reach any more. */
async function startBySnapshot(cluster: FakeCluster, node: FakeNode): Promise<void> {
  node.connected = false;
  await node.start();
  await cluster.clock.advance(10);
  await node.restoreFrom(cluster.node('fw1'));
  node.changed();
}

describe('a node that carries the traffic as soon as it starts, and reads what it has missed', () => {
  let cluster: FakeCluster;
  let fw1: FakeNode;
  let fw2: FakeNode;

  beforeEach(async () => {
    cluster = await activeCluster();
    [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw2.losePower();
    fw2.vrrp = 'MASTER';
    fw2.mastering = true;
    for (let sport = 1; sport <= 5; sport += 1) {
      fw1.kernel.born(flowOf({ sport }));
      await cluster.clock.advance(20);
    }
  });

  it('K8 promotion has an order: flows that have ended since are not brought to life again', async () => {
    for (let sport = 1; sport <= 4; sport += 1) {
      fw1.kernel.died(flowOf({ sport }));
      await cluster.clock.advance(20);
    }
    fw1.kill();
    cluster.elect('fw3');
    await startBehind(cluster, fw2);
    await cluster.clock.advance(5_000);
    expect(fw2.replicator.first.isActive).toBe(true);
    expect(fw2.kernel.count()).toBe(1);
    expect(cluster.node('fw3').table.size).toBe(1);
  });

  it('K8 promotion has an order: what helpers expect is brought into the kernel behind its flows', async () => {
    fw1.kernel.born(session());
    fw1.kernel.expects(expected(5001));
    await cluster.clock.advance(100);
    fw1.kill();
    cluster.elect('fw3');
    await startBehind(cluster, fw2);
    await cluster.clock.advance(5_000);
    expect(fw2.kernel.expectations.size).toBe(1);
    expect(cluster.node('fw3').state.expectations.size).toBe(1);
  });

  it.each([
    ['the log', (node: FakeNode) => startBehind(cluster, node)],
    ['a snapshot', (node: FakeNode) => startBySnapshot(cluster, node)],
  ])(
    'K10 a kernel that carries traffic gets what it lacks by %s also when another node is the active one',
    async (_, startNode) => {
      fw1.setVrrp('BACKUP');
      cluster.node('fw3').setVrrp('MASTER');
      await cluster.clock.advance(1_000);
      await startNode(fw2);
      await cluster.clock.advance(1_000);
      expect(fw2.replicator.first.role.name).toBe('fenced');
      expect(fw2.kernel.count()).toBe(5);
    },
  );

  it('K8 promotion has an order: a first try that VRRP cut short leaves no expectation out', async () => {
    fw1.kernel.born(session());
    fw1.kernel.expects(expected(5001));
    await cluster.clock.advance(3_000);
    fw1.kill();
    cluster.elect('fw3');
    fw2.kernel.pause();
    await startBehind(cluster, fw2);
    await promotionOf(cluster, fw2);
    fw2.setVrrp('BACKUP');
    await cluster.clock.advance(30);
    fw2.kernel.resume();
    await cluster.clock.advance(30);
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(5_000);
    expect(fw2.replicator.first.isActive).toBe(true);
    expect(fw2.kernel.expectations.size).toBe(1);
    expect(cluster.node('fw3').state.expectations.size).toBe(1);
  });
});

async function promotionOf(cluster: FakeCluster, node: FakeNode): Promise<void> {
  const group = node.replicator.first;
  for (let tries = 0; tries < 100 && group.role.name !== 'promoting'; tries += 1) {
    await cluster.clock.advance(50);
  }
  expect(group.role.name).toBe('promoting');
  await cluster.clock.advance(50);
}

describe('a rebooted standby that gets a sign of MASTER while kernel and table are compared first', () => {
  let cluster: FakeCluster;
  let fw1: FakeNode;
  let fw2: FakeNode;
  let endDump: () => void;

  beforeEach(async () => {
    cluster = await activeCluster();
    [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    for (let sport = 1; sport <= 5; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(3_000);
    fw2.losePower();
    const dumping = new Promise<void>((resolve) => {
      endDump = resolve;
    });
    fw2.kernel.duringDump = () => dumping;
    await fw2.start();
    await cluster.clock.advance(4_000);
  });

  it('V1 ready means level: it is not ready with an empty kernel, also when the sign has gone', async () => {
    for (const mastering of [true, false]) {
      fw2.setMastering(mastering);
      await cluster.clock.advance(1_000);
      expect(fw2.kernel.count()).toBe(0);
      expect(fw2.trackFile).toBe(0);
    }
    endDump();
    await cluster.clock.advance(5_000);
    expect(fw2.kernel.count()).toBe(5);
    expect(fw2.trackFile).toBeGreaterThan(0);
  });

  it('K10 a kernel that carries traffic gets what it lacks, although another node is the active one', async () => {
    fw1.setVrrp('BACKUP');
    cluster.node('fw3').setVrrp('MASTER');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(100);
    endDump();
    await cluster.clock.advance(5_000);
    expect(fw2.replicator.first.role.name).toBe('fenced');
    expect(fw2.kernel.count()).toBe(5);
  });
});

describe('a cluster that has lost power as a whole', () => {
  it('K9 absence proves little, but flows that no living kernel ever had do not return', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2, fw3] = [cluster.node('fw1'), cluster.node('fw2'), cluster.node('fw3')];
    fw1.kill();
    cluster.elect('fw3');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(2_000);
    for (let sport = 1; sport <= 5; sport += 1) fw2.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(300);
    expect(fw3.table.size).toBe(5);
    for (const node of cluster.nodes) {
      node.losePower();
      node.vrrp = 'BACKUP';
      node.mastering = false;
    }
    fw1.vrrp = 'MASTER';
    fw1.mastering = true;
    fw2.connected = false;
    await fw3.start();
    cluster.elect('fw3');
    await startBehind(cluster, fw1);
    await cluster.clock.advance(30_000);
    expect(fw1.replicator.first.isActive).toBe(true);
    expect([fw1.kernel.count(), fw1.table.size, fw3.table.size]).toEqual([0, 0, 0]);
  });
});

describe('a standby that was away while flows ended', () => {
  let cluster: FakeCluster;
  let fw1: FakeNode;
  let fw2: FakeNode;

  beforeEach(async () => {
    cluster = await activeCluster();
    [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    for (let sport = 1; sport <= 20; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(30_000);
    fw2.kill();
    await cluster.clock.advance(1_000);
    for (let sport = 1; sport <= 10; sport += 1) fw1.kernel.died(flowOf({ sport }));
    await cluster.clock.advance(1_000);
  });

  async function takeOver(): Promise<void> {
    expect([fw2.trackFile, cluster.node('fw3').table.size]).toEqual([1, 10]);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(60_000);
    expect(fw2.replicator.first.isActive).toBe(true);
    const kernels = cluster.nodes.map(({ kernel }) => kernel.count());
    expect([...kernels, fw1.table.size]).toEqual([10, 10, 10, 10]);
  }

  it.each([3_000, 20_000])(
    'K9 absence proves little, but the log has ended them: none returns when it takes over %d ms after a restart',
    async (afterMs) => {
      await fw2.start();
      await cluster.clock.advance(afterMs);
      await takeOver();
    },
  );

  it('K10 a kernel that carries traffic is not cleaned, but as soon as it may be: none returns by way of a snapshot', async () => {
    await startBySnapshot(cluster, fw2);
    await cluster.clock.advance(15_000);
    await takeOver();
  });
});

it('K9 what a kernel destroys it had: it has ended, also before the first comparison', async () => {
  const cluster = await activeCluster();
  const [fw1, fw2, fw3] = [cluster.node('fw1'), cluster.node('fw2'), cluster.node('fw3')];
  for (let sport = 1; sport <= 20; sport += 1) fw1.kernel.born(flowOf({ sport }));
  await cluster.clock.advance(3_000);
  fw2.kill();
  fw1.kill();
  cluster.elect('fw3');
  fw2.vrrp = 'MASTER';
  fw2.mastering = true;
  await fw2.start();
  for (let sport = 1; sport <= 10; sport += 1) fw2.kernel.died(flowOf({ sport }));
  await cluster.clock.advance(120_000);
  expect(fw2.replicator.first.isActive).toBe(true);
  expect([fw2.kernel.count(), fw3.table.size, fw3.kernel.count()]).toEqual([10, 10, 10]);
});
