import { describe, expect, it } from 'vitest';
import { activityDefaults } from '../../src/base/options.ts';
import { CommandKind } from '../../src/cluster/log/command.ts';
import type { FakeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';
import { clusterIn, files, strictAndActive } from '../support/modes.ts';

describe('V8 K9 strict: after a restart of all, when no active node can be heard', () => {
  /** The table has a flow, and the daemons start over it. */
  async function restarted(): Promise<FakeCluster> {
    const cluster = await strictAndActive();
    await cluster.clock.advance(500);
    for (const node of cluster.nodes) {
      node.kill();
      node.setVrrp('FAULT');
    }
    for (const node of cluster.nodes) await node.start({ vrrpMode: 'strict' });
    return cluster;
  }

  it('the leader may have the addresses, and keeps them while it takes over', async () => {
    const cluster = await restarted();
    await cluster.clock.advance(400);
    expect(files(cluster)).toEqual([1, 0, 0]);
    const fw1 = cluster.node('fw1');
    fw1.written.length = 0;
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    expect(fw1.state.group('default')).toMatchObject({ node: 'fw1', released: false });
    expect(fw1.written).toEqual([]);
    for (const { table, replicator } of cluster.nodes) {
      expect(table.size).toBe(1);
      expect(replicator.groups[0]!.isReady).toBe(true);
    }
  });

  it('who has them keeps them, though it is not known yet where the log is committed', async () => {
    const cluster = await restarted();
    const fw1 = cluster.node('fw1');
    fw1.readIndex = () => Promise.reject(new Error('no answer'));
    await cluster.clock.advance(400);
    fw1.written.length = 0;
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    expect(fw1.replicator.first.isActive).toBe(true);
    expect(fw1.written).toEqual([]);
  });

  it('the next one may, if VRRP does not give them to the leader', async () => {
    const cluster = await restarted();
    for (let waitedMs = 0; cluster.leader === 'fw1' && waitedMs < 7_000; waitedMs += 100) {
      await cluster.clock.advance(100);
    }
    expect(cluster.leader).toBe('fw2');
    await cluster.clock.advance(activityDefaults.handoverGraceMs);
    expect(files(cluster)).toEqual([0, 1, 0]);
  });

  it('not one whose kernel is empty while another one has the flows', async () => {
    const cluster = await strictAndActive();
    await cluster.clock.advance(500);
    cluster.node('fw1').losePower();
    for (const id of ['fw2', 'fw3']) cluster.node(id).kill();
    for (const node of cluster.nodes) {
      node.setVrrp('FAULT');
      await node.start({ vrrpMode: 'strict' });
    }
    const fw1 = cluster.node('fw1');
    fw1.written.length = 0;
    await cluster.clock.advance(2_000);
    expect(fw1.written).not.toContain(1);
    expect(cluster.leader).toBe('fw2');
    expect(files(cluster)).toEqual([0, 1, 0]);
  });

  it('who has restarted may, if the one that is ready does not get them', async () => {
    const cluster = await strictAndActive();
    await cluster.clock.advance(500);
    const [fw1, fw3] = [cluster.node('fw1'), cluster.node('fw3')];
    fw3.connected = false;
    fw1.kill();
    fw1.setVrrp('FAULT');
    cluster.elect('fw2');
    await fw1.start({ vrrpMode: 'strict' });
    await cluster.clock.advance(4_000);
    expect(files(cluster)).toEqual([0, 1, 0]);
    for (let waitedMs = 0; fw1.trackFile === 0 && waitedMs < 60_000; waitedMs += 100) {
      await cluster.clock.advance(100);
    }
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    expect(fw1.replicator.first.isActive).toBe(true);
    expect(files(cluster)).toEqual([1, 0, 0]);
  });

  it('not one whose kernel is empty, as long as the one with the flows may only be late', async () => {
    const cluster = await strictAndActive();
    await cluster.clock.advance(500);
    const [fw1, fw2, fw3] = ['fw1', 'fw2', 'fw3'].map((id) => cluster.node(id));
    // fw1 has kept its power; the switch between it and the others has not.
    fw1!.connected = false;
    fw1!.setVrrp('BACKUP');
    for (const node of [fw2!, fw3!]) {
      node.losePower();
      node.setVrrp('FAULT');
    }
    cluster.elect('fw2');
    for (const node of [fw2!, fw3!]) await node.start({ vrrpMode: 'strict' });
    await cluster.clock.advance(7_000);
    expect([fw2!.trackFile, fw3!.trackFile]).toEqual([0, 0]);
    fw1!.connected = true;
    fw1!.catchUp();
    await cluster.clock.advance(2_000);
    expect(cluster.leader).toBe('fw1');
    expect(files(cluster)).toEqual([1, 0, 0]);
    expect(fw1!.table.size).toBe(1);
  });

  it('but not for ever', async () => {
    const cluster = await strictAndActive();
    await cluster.clock.advance(500);
    const [fw2, fw3] = [cluster.node('fw2'), cluster.node('fw3')];
    cluster.node('fw1').kill();
    cluster.node('fw1').connected = false;
    for (const node of [fw2, fw3]) {
      node.losePower();
      node.setVrrp('FAULT');
    }
    cluster.elect('fw2');
    for (const node of [fw2, fw3]) await node.start({ vrrpMode: 'strict' });
    await cluster.clock.advance(15_000);
    expect([fw2.trackFile, fw3.trackFile].filter((value) => value === 1)).toHaveLength(1);
  });

  it('the time without a quorum is not counted: nobody could be seen in it', async () => {
    const cluster = await strictAndActive();
    await cluster.clock.advance(500);
    cluster.node('fw1').losePower();
    for (const id of ['fw2', 'fw3']) cluster.node(id).kill();
    for (const node of cluster.nodes) node.setVrrp('FAULT');
    const { epoch } = cluster.node('fw1').state.group('default');
    const left = { kind: CommandKind.release, reason: 'left', group: 'default' } as const;
    cluster.inject({ ...left, node: 'fw1', epoch });
    const fw1 = cluster.node('fw1');
    fw1.written.length = 0;
    await fw1.start({ vrrpMode: 'strict' });
    fw1.connected = false;
    await cluster.clock.advance(15_000);
    fw1.connected = true;
    for (const id of ['fw2', 'fw3']) await cluster.node(id).start({ vrrpMode: 'strict' });
    await cluster.clock.advance(2_000);
    expect(fw1.written).not.toContain(1);
    expect(cluster.leader).toBe('fw2');
  });

  it('one that has just started may, if those that are ready do not get them', async () => {
    const cluster = await strictAndActive();
    await cluster.clock.advance(500);
    for (const node of cluster.nodes) node.setVrrp('FAULT');
    const fw2 = cluster.node('fw2');
    fw2.kill();
    await cluster.clock.advance(500);
    await fw2.start({ vrrpMode: 'strict' });
    const groups = cluster.nodes.map(({ replicator }) => replicator.first);
    expect(groups.map(({ isReady }) => isReady)).toEqual([true, false, true]);
    for (let waitedMs = 0; fw2.trackFile === 0 && waitedMs < 120_000; waitedMs += 100) {
      await cluster.clock.advance(100);
    }
    expect(fw2.trackFile).toBe(1);
  });

  it('one whose kernel has no room for all flows may, when nobody has', async () => {
    const cluster = await clusterIn('strict');
    for (const node of cluster.nodes) node.quorumAge = 10;
    const fw1 = cluster.node('fw1');
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(500);
    for (const id of ['fw2', 'fw3']) cluster.node(id).kernel.countMax = () => 5;
    for (let sport = 1; sport <= 10; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(1_000);
    expect(cluster.node('fw2').replicator.first.isReady).toBe(false);
    fw1.kill();
    fw1.connected = false;
    cluster.elect('fw2');
    await cluster.clock.advance(20_000);
    expect(
      files(cluster)
        .slice(1)
        .filter((value) => value === 1),
    ).toHaveLength(1);
  });

  it('not one that cannot carry traffic', async () => {
    const cluster = await restarted();
    cluster.node('fw1').replicator.groups[0]!.dispatch({ kind: 'fail', reason: 'test' });
    await cluster.clock.advance(400);
    expect(files(cluster)).toEqual([0, 0, 0]);
    cluster.node('fw1').written.length = 0;
    await cluster.clock.advance(7_000);
    expect(cluster.node('fw1').written).not.toContain(1);
    expect(cluster.node('fw2').written).toContain(1);
  });
});
