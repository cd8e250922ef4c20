import { describe, expect, it, vi } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { activeCluster, FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

describe('V4 leaving', () => {
  it('V4 leaving: capture goes on until another node is active, and nothing captured is lost', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const left = fw1.replicator.leave();
    await cluster.clock.advance(500);
    expect(fw1.trackFile).toBe(0);
    fw1.kernel.born(flowOf({ sport: 1 }));
    await cluster.clock.advance(100);
    expect(fw2.table.size).toBe(1);
    fw2.setVrrp('MASTER');
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(200);
    await left;
    expect(fw1.state.group('default')).toMatchObject({ node: 'fw2', released: false });
  });

  it('V4 leaving: a MASTER that releases its own epoch warns of no other MASTER', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    await Promise.all([fw1.replicator.leave(), cluster.clock.advance(10_000)]);
    expect(fw1.state.group('default').released).toBe(true);
    expect(JSON.stringify(fw1.warnings)).not.toContain('is MASTER, but');
  });

  it('V4 leaving: events are not gathered any more, since what waits would come too late', async () => {
    const cluster = await activeCluster();
    const { kernel, replicator } = cluster.node('fw1');
    const before = kernel.hurries;
    void replicator.leave();
    expect(kernel.hurries).toBe(before + 1);
    await cluster.clock.advance(100);
  });

  it('V4 leaving: also after VRRP has taken MASTER away, until another node is active', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const left = fw1.replicator.leave();
    await cluster.clock.advance(100);
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(300);
    fw1.kernel.born(flowOf({ sport: 1 }));
    await cluster.clock.advance(100);
    expect(fw2.table.size).toBe(1);
    expect(fw1.state.group('default')).toMatchObject({ node: 'fw1', released: false });
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(200);
    await left;
    expect(fw1.state.group('default')).toMatchObject({ node: 'fw2', epoch: 2 });
  });

  it('V4 leaving: also a node that is about to become active goes on until another one is', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2, fw3] = [cluster.node('fw1'), cluster.node('fw2'), cluster.node('fw3')];
    fw2.kill();
    fw1.kill();
    fw1.connected = false;
    cluster.elect('fw3');
    let endDump = (): void => undefined;
    fw2.kernel.duringDump = () =>
      new Promise((resolve) => {
        endDump = resolve;
      });
    fw2.vrrp = 'MASTER';
    fw2.mastering = true;
    await fw2.start();
    await cluster.clock.advance(1_000);
    expect(fw2.replicator.first.role.name).toBe('promoting');
    const left = fw2.replicator.leave().then(() => fw2.replicator.stop());
    await cluster.clock.advance(300);
    endDump();
    await cluster.clock.advance(300);
    fw2.kernel.born(flowOf({ sport: 9 }));
    await cluster.clock.advance(300);
    fw2.setVrrp('BACKUP');
    fw3.setVrrp('MASTER');
    await cluster.clock.advance(6_000);
    await left;
    expect(fw3.kernel.has(flowOf({ sport: 9 }))).toBe(true);
  });

  it('A3 a node that leaves, and has lost the address and its place in the sequence, leaves the epoch to its successor', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    await cluster.clock.advance(5_000);
    const drained = fw1.replicator.drain();
    await cluster.clock.advance(500);
    fw1.setVrrp('BACKUP');
    fw1.replicator.first.dispatch({ kind: 'sequence-lost' });
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(3_000);
    await drained;
    expect(fw2.replicator.first.isActive).toBe(true);
  });

  it('A3 a drained node that VRRP makes MASTER for a moment gives the epoch up with it', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const drained = fw1.replicator.drain();
    await cluster.clock.advance(300);
    fw2.setVrrp('MASTER');
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(300);
    await drained;
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    expect(fw1.replicator.first.isActive).toBe(true);
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(2_000);
    expect(fw2.replicator.first.isActive).toBe(true);
  });

  it('V4 an undrain that comes while a drain still prepares is not undone by it', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    const drained = fw1.replicator.drain();
    const refused = expect(drained).rejects.toThrow('taken back');
    fw1.replicator.undrain();
    await cluster.clock.advance(3_000);
    await refused;
    expect(fw1.replicator.first.isActive).toBe(true);
    expect(fw1.trackFile).toBe(1);
  });

  it('V4 leaving: nobody is waited for who could not take over', async () => {
    const cluster = await activeCluster();
    cluster.node('fw2').connected = false;
    cluster.node('fw3').connected = false;
    const started = cluster.clock.nowMs();
    const left = cluster.node('fw1').replicator.leave();
    await cluster.clock.advance(50);
    await left;
    expect(cluster.clock.nowMs() - started).toBeLessThan(100);
    expect(cluster.node('fw1').state.group('default').released).toBe(true);
  });

  it.each([0, 200])(
    'V4 leaving: an election that begins after %i ms is not taken for a cluster without a successor',
    async (afterMs) => {
      const cluster = await activeCluster();
      const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
      if (afterMs === 0) cluster.elect('');
      const left = fw1.replicator.leave().then(() => fw1.replicator.stop());
      await cluster.clock.advance(afterMs);
      cluster.elect('');
      await cluster.clock.advance(100);
      cluster.elect('fw1');
      await cluster.clock.advance(100);
      fw1.kernel.born(flowOf());
      await cluster.clock.advance(100);
      fw2.setVrrp('MASTER');
      fw1.setVrrp('BACKUP');
      await cluster.clock.advance(200);
      await left;
      expect(fw2.kernel.has(flowOf())).toBe(true);
    },
  );

  it('V4 leaving: a preparation that is lost with a leader is asked for again, before the address is given up', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    cluster.drops = ({ kind }) => kind === CommandKind.prepare;
    void fw1.replicator.leave();
    await cluster.clock.advance(300);
    expect(fw1.trackFile).toBe(1);
    cluster.drops = () => false;
    await cluster.clock.advance(300);
    expect(cluster.commands().some(({ kind }) => kind === CommandKind.prepared)).toBe(true);
    expect(fw1.trackFile).toBe(0);
  });

  it('V4 leaving: an election without an end holds nobody for ever', async () => {
    const cluster = await activeCluster();
    cluster.elect('');
    cluster.drops = () => true;
    const left = vi.fn();
    void cluster.node('fw1').replicator.leave().then(left);
    await cluster.clock.advance(10_000);
    expect(left).toHaveBeenCalled();
  });

  it('V4 a drain, which can be asked for again, is refused without a leader', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    cluster.elect('');
    const refused = expect(fw1.replicator.drain()).rejects.toMatchObject({ code: 'not-ready' });
    await Promise.all([refused, cluster.clock.advance(1_100)]);
    expect(fw1.trackFile).toBe(1);
  });

  it('V4 a drain waits for a leadership transfer that is under way', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    cluster.elect('');
    const drained = fw1.replicator.drain();
    await cluster.clock.advance(50);
    cluster.elect('fw1');
    await cluster.clock.advance(500);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await Promise.all([drained, cluster.clock.advance(3_000)]);
    expect(fw2.replicator.first.isActive).toBe(true);
  });

  it('V4 a drain is refused on a MASTER that has taken over without a quorum', async () => {
    const cluster = await activeCluster();
    const fw2 = cluster.node('fw2');
    cluster.elect('');
    fw2.connected = false;
    fw2.setVrrp('MASTER');
    const refused = expect(fw2.replicator.drain()).rejects.toMatchObject({ code: 'not-ready' });
    await Promise.all([refused, cluster.clock.advance(1_100)]);
  });

  it('V4 leaving: what was captured in the last window is in the log before the release', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    const { capture } = fw1.replicator.first.parts;
    for (let sport = 1; sport <= 3; sport += 1) capture.handle(1, flowOf({ sport }));
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(100);
    expect(cluster.node('fw3').table.size).toBe(3);
    const kinds = cluster.commands().map(({ kind }) => kind);
    expect(kinds.lastIndexOf(CommandKind.batch)).toBeLessThan(
      kinds.lastIndexOf(CommandKind.release),
    );
  });
});

describe('V4 leaving without storage', () => {
  it('V4 leaving: what is captured until VRRP has taken the traffic away reaches the others through the leader', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    cluster.elect('fw2');
    // On its way when the storage fails, and lost with its connection.
    cluster.drops = ({ kind }) => kind === CommandKind.batch;
    fw1.kernel.born(flowOf({ sport: 1 }));
    fw1.kernel.born(flowOf({ sport: 2 }));
    await cluster.clock.advance(20);
    fw1.loseStorage();
    const left = fw1.replicator.leave();
    await cluster.clock.advance(200);
    expect(fw1.trackFile).toBe(0);
    expect(fw2.table.size).toBe(0);
    cluster.drops = () => false;
    fw1.kernel.born(flowOf({ sport: 3 }));
    await cluster.clock.advance(200);
    for (const id of ['fw2', 'fw3']) expect(cluster.node(id).table.size).toBe(3);
    cluster.drops = ({ kind }) => kind === CommandKind.batch;
    fw1.kernel.born(flowOf({ sport: 4 }));
    fw1.setVrrp('BACKUP');
    let hasLeft = false;
    void left.then(() => {
      hasLeft = true;
    });
    await cluster.clock.advance(300);
    expect(hasLeft).toBe(false);
    cluster.drops = () => false;
    await cluster.clock.advance(200);
    expect(hasLeft).toBe(true);
    expect(fw2.table.size).toBe(4);
    const sequences = fw1.submitted.flatMap((it) => ('sequence' in it ? [it.sequence] : []));
    expect(sequences).toEqual(sequences.map((_, i) => sequences[0]! + i));
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(500);
    expect(fw2.state.group('default')).toMatchObject({ node: 'fw2' });
    expect(fw2.table.size).toBe(4);
  });

  it.each(['fw2', 'w1'])(
    'V4 A3 leaving: a leader (%s) that hears it as a client alone does not take it for lost',
    async (leader) => {
      const cluster = await new FakeCluster(['fw1', 'fw2', 'w1'], ['w1']).start();
      const fw1 = cluster.node('fw1');
      fw1.setVrrp('MASTER');
      await cluster.clock.advance(300);
      // A witness would give leadership away.
      cluster.unfit.add('fw1').add('fw2');
      cluster.elect(leader);
      fw1.loseStorage();
      void fw1.replicator.leave();
      await cluster.clock.advance(3_000);
      const { state, table } = cluster.node('fw2');
      expect(state.group('default')).toMatchObject({ node: 'fw1', released: false });
      fw1.kernel.born(flowOf({ sport: 1 }));
      await cluster.clock.advance(200);
      expect(table.size).toBe(1);
      fw1.kill();
      await cluster.clock.advance(1_000);
      expect(state.group('default').released).toBe(true);
    },
  );

  it('V4 leaving: nobody is waited for without a ready member, or if there is nothing to hand over, or for ever', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2, fw3] = cluster.nodes as [FakeNode, FakeNode, FakeNode];
    const tookMs = async ({ replicator }: FakeNode): Promise<number> => {
      const startMs = cluster.clock.nowMs();
      let endMs = Number.POSITIVE_INFINITY;
      void replicator.leave().then(() => {
        endMs = cluster.clock.nowMs();
      });
      await cluster.clock.advance(10_000);
      return endMs - startMs;
    };
    fw3.loseStorage();
    expect(await tookMs(fw3)).toBeLessThan(100);
    fw1.loseStorage();
    expect(await tookMs(fw1)).toBeCloseTo(5_000, -2);
    fw2.connected = false;
    expect(await tookMs(fw1)).toBe(0);
  });
});

describe('V6 and holds', () => {
  it('A3 a demoted kernel keeps its flows, and its own TCP windows are excused as those of injected flows', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.kernel.born(flowOf({ sport: 1, timeoutSeconds: 432_000 }));
    fw1.kernel.born(flowOf({ sport: 2, protocol: 17 }));
    await cluster.clock.advance(200);
    fw1.kernel.log.length = 0;
    fw2.setVrrp('MASTER');
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(300);
    expect(new Set(fw1.kernel.log)).toEqual(new Set(['excuse 1', 'update 2']));
    expect(fw1.kernel.entries.size).toBe(2);
  });

  it('K10 a node that lost the epoch and goes on to carry traffic excuses its windows, and changes nothing else', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    // As after a replay: less time than a hold, which a standby would make longer.
    fw1.kernel.born(flowOf({ sport: 1, timeoutSeconds: 100 }));
    await cluster.clock.advance(200);
    fw1.kernel.log.length = 0;
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(300);
    expect(fw1.replicator.first.role.name).toBe('fenced');
    expect(fw1.kernel.log).toEqual(['excuse 1']);
    expect([...fw1.kernel.entries.values()]).toMatchObject([{ timeoutSeconds: 100 }]);
    // Once is enough, however often VRRP changes its mind.
    fw1.setVrrp('BACKUP');
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(300);
    expect(fw1.kernel.log.filter((line) => line === 'excuse 1')).toHaveLength(1);
  });

  it('K10 a daemon that starts anew on a standby excuses the windows that its kernel saw in a former life', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.kernel.born(flowOf({ sport: 1, timeoutSeconds: 432_000 }));
    await cluster.clock.advance(200);
    fw1.kernel.log.length = 0;
    fw1.kill();
    fw2.setVrrp('MASTER');
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(1_000);
    await fw1.start();
    await cluster.clock.advance(5_000);
    expect(fw1.kernel.log).toEqual(['excuse 1']);
  });

  it('A3 a node that was MASTER for a moment leaves the flows alone that it got from others', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.kernel.born(flowOf({ sport: 1, timeoutSeconds: 432_000 }));
    await cluster.clock.advance(200);
    expect(fw2.kernel.log).toContain('create 1');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(50);
    fw2.setVrrp('BACKUP');
    await cluster.clock.advance(300);
    expect(fw2.kernel.log).toEqual(['create 1']);
  });

  it('V6 second master: the refused one tells VRRP that it is not ready', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    expect(fw1.trackFile).toBe(1);
    await cluster.clock.advance(1_000);
    cluster.node('fw2').setVrrp('MASTER');
    await cluster.clock.advance(300);
    expect(fw1.trackFile).toBe(0);
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(300);
    expect(fw1.trackFile).toBe(1);
  });

  it('K14 holds: a standby keeps flows longer than they have left, and restores a hold that was undone', async () => {
    const cluster = await activeCluster();
    const { kernel, replicator } = cluster.node('fw2');
    cluster.node('fw1').kernel.born(flowOf({ sport: 1, protocol: 17, timeoutSeconds: 30 }));
    cluster.node('fw1').kernel.born(flowOf({ sport: 2, timeoutSeconds: 77 }));
    await cluster.clock.advance(100);
    expect(kernel.get(flowOf({ sport: 1, protocol: 17 }))?.timeoutSeconds).toBe(630);
    expect(kernel.get(flowOf({ sport: 2 }))?.timeoutSeconds).toBe(432_000);
    kernel.get(flowOf({ sport: 1, protocol: 17 }))!.timeoutSeconds = 20;
    await replicator.resyncNow('test');
    await cluster.clock.advance(100);
    expect(kernel.get(flowOf({ sport: 1, protocol: 17 }))?.timeoutSeconds).toBeGreaterThan(600);
  });

  it('V3 a node that starts as MASTER keeps its track file, any other says 0 at once', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    for (const node of [fw1, fw2]) {
      node.kill();
      node.connected = false;
      expect(node.trackFile).toBe(1);
      await node.start();
    }
    await cluster.clock.advance(2_000);
    expect([fw1.trackFile, fw2.trackFile]).toEqual([1, 0]);
    await cluster.clock.advance(15_000);
    expect(fw1.trackFile).toBe(1);
  });
});
