import { describe, expect, it } from 'vitest';
import { KernelEventKind } from '../../src/base/ports.ts';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { Admin } from '../../src/operator/admin.ts';
import { activeCluster, type FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';
import { files } from '../support/modes.ts';

const nodesOf = ({ nodes }: FakeCluster) => nodes as [FakeNode, FakeNode, FakeNode];
const adminOf = ({ replicator }: FakeNode) =>
  new Admin({ vrrpMode: 'follow', transferTimeoutMs: 5_000 }, replicator);
const counts = (cluster: FakeCluster) => cluster.nodes.map(({ kernel }) => kernel.count());

/** The next dump of this kernel lasts until the returned function is called. */
function holdDump({ kernel }: FakeNode): () => void {
  const held = { end: () => {} };
  kernel.duringDump = () =>
    new Promise((resolve) => {
      held.end = resolve;
    });
  return () => held.end();
}

describe('V1 ready means complete', () => {
  it.each([
    ['was active before', 0, 'fw1'],
    ['became MASTER without a quorum', 2, 'fw3'],
  ])('V1: after a lost quorum, a booted node waits for a survivor that %s', async (_, at, id) => {
    const cluster = await activeCluster();
    const survivor = cluster.nodes[at]!;
    const others = cluster.nodes.filter((node) => node !== survivor);
    for (const node of cluster.nodes) node.connected = false;
    for (const node of others) {
      node.losePower();
      node.setVrrp('BACKUP');
    }
    survivor.setVrrp('MASTER');
    await cluster.clock.advance(5_000);
    survivor.kernel.unobserved(flowOf());
    const booted = others[0]!;
    booted.written.length = 0;
    const endDump = holdDump(survivor);
    booted.connected = true;
    cluster.elect(booted.id);
    await booted.start();
    await cluster.clock.advance(300);
    survivor.connected = true;
    survivor.catchUp();
    await cluster.clock.advance(6_000);
    expect(booted.written).toEqual([0]);
    expect(adminOf(booted).status().notReadyReason).toContain(`the active node ${id}`);
    endDump();
    await cluster.clock.advance(500);
    expect(booted.trackFile).toBe(1);
    expect(booted.kernel.has(flowOf())).toBe(true);
  });

  it('V1: after an overrun, no standby is ready and no transfer starts until the resync is in the log', async () => {
    const cluster = await activeCluster();
    const [fw1] = nodesOf(cluster);
    fw1.kernel.unobserved(flowOf());
    const endDump = holdDump(fw1);
    fw1.kernel.overrun();
    const moved = adminOf(fw1)
      .transfer('fw2')
      .catch((error) => error);
    await cluster.clock.advance(5_000);
    expect(files(cluster)).toEqual([1, 0, 0]);
    expect(await moved).toMatchObject({ code: 'not-ready' });
    expect(cluster.commands().some(({ kind }) => kind === CommandKind.handover)).toBe(false);
    cluster.drops = ({ kind }) => kind === CommandKind.batch;
    endDump();
    await cluster.clock.advance(3_000);
    expect(files(cluster)).toEqual([1, 0, 0]);
    cluster.drops = () => false;
    await cluster.clock.advance(500);
    expect(files(cluster)).toEqual([1, 1, 1]);
    expect(counts(cluster)).toEqual([1, 1, 1]);
  });

  it('V1: a resync that began before the last overrun does not close the gap', async () => {
    const cluster = await activeCluster();
    const [fw1] = nodesOf(cluster);
    const endFirst = holdDump(fw1);
    fw1.kernel.overrun();
    await cluster.clock.advance(100);
    const endSecond = holdDump(fw1);
    fw1.kernel.overrun(0);
    endFirst();
    await cluster.clock.advance(3_000);
    expect(files(cluster)).toEqual([1, 0, 0]);
    endSecond();
    await cluster.clock.advance(500);
    expect(files(cluster)).toEqual([1, 1, 1]);
  });

  it('V1: a resync does not close the gap while a change from before the overrun is uncommitted', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = nodesOf(cluster);
    fw1.kernel.born(flowOf({ mark: 1 }));
    await cluster.clock.advance(100);
    cluster.drops = ({ kind }) => kind === CommandKind.batch;
    fw1.kernel.changed(flowOf({ mark: 2 }));
    await cluster.clock.advance(50);
    fw1.kernel.get(flowOf())!.mark = 1;
    fw1.kernel.overrun();
    await cluster.clock.advance(50);
    cluster.drops = () => false;
    expect(fw2.trackFile).toBe(0);
    for (let waitedMs = 0; fw2.trackFile === 0 && waitedMs < 3_000; waitedMs += 5) {
      await cluster.clock.advance(5);
    }
    expect([fw2.trackFile, fw2.kernel.get(flowOf())?.mark]).toEqual([1, 1]);
  });

  it('V1: a former MASTER compares an entry also if it has just set be_liberal on it', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = nodesOf(cluster);
    fw1.kernel.born(flowOf({ mark: 1 }));
    await cluster.clock.advance(100);
    fw1.kernel.get(flowOf())!.mark = 2;
    const endDump = holdDump(fw1);
    fw1.kernel.pause();
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(200);
    fw1.kernel.resume();
    await cluster.clock.advance(50);
    endDump();
    await cluster.clock.advance(500);
    expect([fw1.trackFile, fw1.kernel.get(flowOf())?.mark]).toEqual([1, 1]);
  });

  it('V1: after a restart of the active daemon, no standby is ready until the resync is in the log', async () => {
    const cluster = await activeCluster();
    const [fw1] = nodesOf(cluster);
    fw1.kill();
    fw1.kernel.unobserved(flowOf());
    const endDump = holdDump(fw1);
    await fw1.start();
    await cluster.clock.advance(1_000);
    expect(files(cluster).slice(1)).toEqual([0, 0]);
    endDump();
    await cluster.clock.advance(500);
    expect(files(cluster)).toEqual([1, 1, 1]);
    expect(counts(cluster)).toEqual([1, 1, 1]);
  });

  it('V1: a starting node waits for flows that the active node has captured and not committed', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = nodesOf(cluster);
    fw2.kill();
    cluster.drops = ({ kind }) => kind === CommandKind.batch;
    fw1.kernel.born(flowOf());
    await cluster.clock.advance(100);
    await fw2.start();
    await cluster.clock.advance(5_000);
    expect(fw2.trackFile).toBe(0);
    cluster.drops = () => false;
    await cluster.clock.advance(500);
    expect([fw2.trackFile, fw2.kernel.count()]).toEqual([1, 1]);
  });

  it('V1: a heartbeat that was on its way when a node asked does not make it ready', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = nodesOf(cluster);
    fw2.kill();
    await cluster.clock.advance(100);
    const late = cluster.commands().findLast(({ kind }) => kind === CommandKind.alive)!;
    cluster.drops = ({ kind }) => kind === CommandKind.batch || kind === CommandKind.alive;
    fw1.kernel.born(flowOf());
    await fw2.start();
    // The first one makes it a standby, which asks again.
    await cluster.clock.advance(500);
    cluster.inject(late);
    await cluster.clock.advance(500);
    expect(adminOf(fw2).status().notReadyReason).toContain('waiting for the active node');
    cluster.inject(late);
    await cluster.clock.advance(500);
    expect(fw2.trackFile).toBe(0);
    cluster.drops = () => false;
    await cluster.clock.advance(1_000);
    expect([fw2.trackFile, fw2.kernel.count()]).toEqual([1, 1]);
  });

  it('V1: standbys are ready again when the active node dies with a gap', async () => {
    const cluster = await activeCluster();
    const [fw1] = nodesOf(cluster);
    await cluster.clock.advance(3_000);
    holdDump(fw1);
    fw1.kernel.overrun();
    await cluster.clock.advance(100);
    fw1.losePower();
    fw1.connected = false;
    cluster.elect('fw2');
    await cluster.clock.advance(1_000);
    expect(files(cluster).slice(1)).toEqual([1, 1]);
  });

  it('V4: a drain during a gap waits for a standby', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = nodesOf(cluster);
    const endDump = holdDump(fw1);
    fw1.kernel.overrun();
    await cluster.clock.advance(100);
    const drained = fw1.replicator.drain().then(() => 'done', String);
    await cluster.clock.advance(1_000);
    expect(fw1.trackFile).toBe(1);
    endDump();
    await cluster.clock.advance(500);
    expect(files(cluster)).toEqual([0, 1, 1]);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(500);
    expect(await drained).toBe('done');
  });
});

describe('K18 a deposed node hands over the flows that only it has', () => {
  it('K18: when it is back in contact, without those that ended or that the active node has', async () => {
    const cluster = await activeCluster();
    cluster.takesDirect = true;
    const [fw1, fw2] = nodesOf(cluster);
    const ended = flowOf({ sport: 1 });
    fw1.kernel.born(ended);
    await cluster.clock.advance(100);
    fw1.connected = false;
    cluster.elect('fw2');
    for (let sport = 2; sport < 602; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(4_000);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(500);
    fw2.kernel.died(ended);
    fw2.kernel.born(flowOf({ sport: 2, mark: 7 }));
    await cluster.clock.advance(5_000);
    fw1.connected = true;
    fw1.catchUp();
    await cluster.clock.advance(60_000);
    expect(counts(cluster)).toEqual([600, 600, 600]);
    for (const { kernel } of cluster.nodes) {
      expect(kernel.has(ended)).toBe(false);
      expect(kernel.get(flowOf({ sport: 2 }))?.mark).toBe(7);
    }
  });

  it('K18: a node that had the VIPs for a moment, although keepalived never reported MASTER', async () => {
    const cluster = await activeCluster();
    cluster.takesDirect = true;
    const fw2 = cluster.node('fw2');
    fw2.setMastering(true);
    fw2.kernel.born(flowOf());
    await cluster.clock.advance(100);
    fw2.setMastering(false);
    await cluster.clock.advance(60_000);
    expect(counts(cluster)).toEqual([1, 1, 1]);
  });

  it('K18: also a flow that has an event during the resync, and no pending record', async () => {
    const cluster = await activeCluster();
    cluster.takesDirect = true;
    const fw2 = cluster.node('fw2');
    fw2.setMastering(true);
    fw2.kernel.unobserved(flowOf());
    await cluster.clock.advance(100);
    fw2.kernel.duringDump = () => fw2.kernel.emit(KernelEventKind.new, flowOf(), 4_711);
    fw2.setMastering(false);
    await cluster.clock.advance(60_000);
    expect(counts(cluster)).toEqual([1, 1, 1]);
  });

  it('K18: it keeps trying while its messages do not reach the active node', async () => {
    const cluster = await activeCluster();
    cluster.takesDirect = true;
    const [fw1, fw2] = nodesOf(cluster);
    cluster.takesDirect = false;
    fw1.kernel.unobserved(flowOf());
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(20_000);
    cluster.takesDirect = true;
    await cluster.clock.advance(60_000);
    expect(counts(cluster)).toEqual([1, 1, 1]);
  });

  it('K18: no resync deletes the flows that still wait for their turn', {
    tags: ['long'],
  }, async () => {
    const cluster = await activeCluster();
    cluster.takesDirect = true;
    const [fw1, fw2] = nodesOf(cluster);
    cluster.takesDirect = false;
    cluster.clock.setTimer(35_000, () => Object.assign(cluster, { takesDirect: true }));
    for (let sport = 1; sport <= 3_000; sport += 1) fw1.kernel.unobserved(flowOf({ sport }));
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(60_000);
    expect(counts(cluster)).toEqual([3_000, 3_000, 3_000]);
  });

  it('K18: a standby that was never MASTER hands over nothing', async () => {
    const cluster = await activeCluster();
    cluster.takesDirect = true;
    cluster.node('fw2').kernel.unobserved(flowOf());
    await cluster.clock.advance(60_000);
    expect(counts(cluster)).toEqual([0, 0, 0]);
  });
});

describe('K10 stale TCP state', () => {
  /** With DATA_UNACKNOWLEDGED and MAXACK_SET, as packets leave them. */
  const busy = (sport: number) =>
    Object.assign(flowOf({ sport }), { tcpFlagsOriginal: 0x30, tcpFlagsReply: 0x20 });

  it('K10: a former active node creates its TCP entries again, once, before it is ready', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = nodesOf(cluster);
    for (const sport of [1, 2]) fw1.kernel.born(busy(sport));
    await cluster.clock.advance(100);
    fw1.kernel.pause();
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    expect(fw1.trackFile).toBe(0);
    fw1.kernel.resume();
    await cluster.clock.advance(90_000);
    expect(fw1.trackFile).toBe(1);
    const changes = fw1.kernel.log.filter((line) => !line.startsWith('excuse'));
    expect(changes).toEqual(['delete 1', 'create 1', 'delete 2', 'create 2']);
    expect(fw1.kernel.get(busy(1))).toMatchObject({ tcpFlagsOriginal: 8, timeoutSeconds: 432_000 });
  });

  it('K9: an entry that was written at the end of one resync and then lost is restored by the next', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = nodesOf(cluster);
    const flows = [busy(1), flowOf({ sport: 2 })];
    for (const flow of flows) fw1.kernel.born(flow);
    await cluster.clock.advance(100);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    for (const flow of flows) fw1.kernel.vanished(flow);
    fw1.kernel.overrun();
    await cluster.clock.advance(100);
    expect(fw1.kernel.count()).toBe(2);
  });

  it('K10: a node that is promoted with such an entry clears the flag and restores the timeout', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = nodesOf(cluster);
    fw1.kernel.born(busy(1));
    await cluster.clock.advance(100);
    Object.assign(fw2.kernel.get(busy(1))!, { tcpFlagsOriginal: 0x38, timeoutSeconds: 300 });
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(500);
    expect(fw2.kernel.get(busy(1))).toMatchObject({
      tcpFlagsOriginal: 0x28,
      timeoutSeconds: 432_000,
    });
    expect(fw2.kernel.log).not.toContain('delete 1');
  });
});
