import { describe, expect, it } from 'vitest';
import { activityDefaults } from '../../src/base/options.ts';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { Admin } from '../../src/operator/admin.ts';
import type { FakeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';
import { clusterIn, files, strictAndActive } from '../support/modes.ts';

describe('V8 strict has a lease', () => {
  it('V8 strict has a lease: 1 on the leader alone, and only while its quorum answers', async () => {
    const cluster = await clusterIn('strict');
    const fw1 = cluster.node('fw1');
    expect(files(cluster)).toEqual([0, 0, 0]);
    fw1.quorumAge = 10;
    await cluster.clock.advance(100);
    expect(files(cluster)).toEqual([1, 0, 0]);
    fw1.quorumAge = activityDefaults.leaseMs;
    await cluster.clock.advance(100);
    expect(files(cluster)).toEqual([0, 0, 0]);
  });

  it('V8 strict has a lease: the leader logs its expiry once, and a hand-over logs none', async () => {
    const cluster = await clusterIn('strict');
    const fw1 = cluster.node('fw1');
    const expiries = () => fw1.warnings.filter((it) => 'leaseMs' in it);
    for (const quorumAge of [10, activityDefaults.leaseMs, 10]) {
      fw1.quorumAge = quorumAge;
      await cluster.clock.advance(300);
    }
    expect(expiries()).toMatchObject([{ message: expect.stringContaining('releases its VIPs') }]);
    cluster.elect('fw2');
    await cluster.clock.advance(300);
    expect(fw1.trackFile).toBe(0);
    expect(expiries()).toHaveLength(1);
  });

  it('V8 strict has a lease: it ends by the clock, without any event and between two looks', async () => {
    const cluster = await clusterIn('strict');
    const { clock } = cluster;
    const fw1 = cluster.node('fw1');
    const answeredMs = clock.nowMs();
    Object.defineProperty(fw1, 'quorumAge', { get: () => clock.nowMs() - answeredMs });
    await clock.advance(activityDefaults.leaseMs - 1);
    expect(fw1.trackFile).toBe(1);
    await clock.advance(1);
    expect(fw1.trackFile).toBe(0);
  });

  it('V8 strict has a lease: who has handed leadership over keeps 1 for 100 ms', async () => {
    const cluster = await clusterIn('strict');
    cluster.node('fw1').quorumAge = 10;
    await cluster.clock.advance(100);
    cluster.node('fw2').quorumAge = 10;
    cluster.elect('fw2');
    await cluster.clock.advance(activityDefaults.handoverGraceMs - 1);
    expect(files(cluster)).toEqual([1, 1, 0]);
    await cluster.clock.advance(1);
    expect(files(cluster)).toEqual([0, 1, 0]);
  });

  it('V8 strict has a lease: a leader that was deposed keeps nothing beyond it', async () => {
    const cluster = await clusterIn('strict');
    const fw1 = cluster.node('fw1');
    fw1.quorumAge = 10;
    await cluster.clock.advance(100);
    fw1.quorumAge = activityDefaults.leaseMs - 30;
    await cluster.clock.advance(50);
    cluster.elect('fw2');
    await cluster.clock.advance(31);
    expect(fw1.trackFile).toBe(0);
  });

  it('V8 V3 strict has a lease: a node that starts as MASTER says 0 at once', async () => {
    const cluster = await clusterIn('strict');
    const fw2 = cluster.node('fw2');
    fw2.kill();
    fw2.setVrrp('MASTER');
    fw2.trackFile = 1;
    await fw2.start({ vrrpMode: 'strict' });
    expect(fw2.trackFile).toBe(0);
  });
});

describe('V8 strict: a leader that cannot carry traffic hands leadership on', () => {
  /** All have a quorum at hand, and fw1 has the addresses. */
  async function strictCluster(): Promise<FakeCluster> {
    const cluster = await clusterIn('strict');
    for (const node of cluster.nodes) {
      node.quorumAge = 10;
      node.setVrrp(node.id === 'fw1' ? 'MASTER' : 'FAULT');
    }
    await cluster.clock.advance(1_000);
    expect(cluster.leader).toBe('fw1');
    return cluster;
  }

  it.each(['FAULT', 'STOP'] as const)('as soon as VRRP says %s', async (state) => {
    const cluster = await strictCluster();
    cluster.node('fw1').setVrrp(state);
    await cluster.clock.advance(150);
    expect(cluster.leader).toBe('fw2');
    cluster.node('fw2').setVrrp('MASTER');
    await cluster.clock.advance(5_000);
    expect(cluster.leader).toBe('fw2');
    expect(files(cluster)).toEqual([0, 1, 0]);
  });

  it('when VRRP says nothing and the addresses do not come: keepalived does not run there', async () => {
    const cluster = await strictCluster();
    cluster.node('fw1').setVrrp('UNKNOWN');
    await cluster.clock.advance(4_000);
    expect(cluster.leader).toBe('fw1');
    await cluster.clock.advance(1_200);
    expect(cluster.leader).toBe('fw2');
  });

  it('to one after the other until one can carry it, and not in haste', async () => {
    const cluster = await strictCluster();
    cluster.node('fw1').setVrrp('FAULT');
    await cluster.clock.advance(150);
    expect(cluster.leader).toBe('fw2');
    await cluster.clock.advance(500);
    expect(cluster.leader).toBe('fw3');
    await cluster.clock.advance(500);
    expect(cluster.leader).toBe('fw1');
    let moves = 0;
    for (let waitedMs = 0, before = cluster.leader; waitedMs < 60_000; waitedMs += 100) {
      await cluster.clock.advance(100);
      if (cluster.leader !== before) moves += 1;
      before = cluster.leader;
    }
    expect(moves).toBeGreaterThan(3);
    // One after the other without pauses would be a hundred.
    expect(moves).toBeLessThan(30);
    cluster.node('fw3').setVrrp('MASTER');
    await cluster.clock.advance(60_000);
    expect(cluster.leader).toBe('fw3');
  });

  it('when it is not ready, but not to a member that is not ready either', async () => {
    const cluster = await strictCluster();
    const unready = (id: string) =>
      cluster.node(id).replicator.groups[0]!.dispatch({ kind: 'fail', reason: 'test' });
    unready('fw2');
    await cluster.clock.advance(200);
    unready('fw1');
    await cluster.clock.advance(200);
    expect(cluster.leader).toBe('fw3');
    unready('fw3');
    await cluster.clock.advance(5_000);
    expect(cluster.leader).toBe('fw3');
  });

  it('not in the other modes, where VRRP chooses among all', async () => {
    const cluster = await clusterIn('lead');
    cluster.node('fw1').setVrrp('FAULT');
    await cluster.clock.advance(5_000);
    expect(cluster.leader).toBe('fw1');
  });
});

describe('V9 lead is calm', () => {
  it('V9 lead is calm: 2 only after three seconds of leadership, 1 on the other ready members', async () => {
    const cluster = await clusterIn('lead');
    await cluster.clock.advance(2_000);
    expect(files(cluster)).toEqual([1, 1, 1]);
    await cluster.clock.advance(1_100);
    expect(files(cluster)).toEqual([2, 1, 1]);
    cluster.elect('fw2');
    await cluster.clock.advance(100);
    expect(files(cluster)).toEqual([1, 1, 1]);
    await cluster.clock.advance(3_100);
    expect(files(cluster)).toEqual([1, 2, 1]);
  });

  it('V9 lead is calm: a new leader hands leadership to the active node if that is ready', async () => {
    const cluster = await clusterIn('lead');
    cluster.node('fw1').setVrrp('MASTER');
    await cluster.clock.advance(4_000);
    expect(files(cluster)).toEqual([2, 1, 1]);
    cluster.elect('fw3');
    await cluster.clock.advance(300);
    expect(cluster.leader).toBe('fw1');
    expect(files(cluster)[2]).toBe(1);
  });

  it('V9 lead is calm: to an active node that is not ready leadership does not go, and the leader claims the address', async () => {
    const cluster = await clusterIn('lead');
    const fw1 = cluster.node('fw1');
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    fw1.replicator.groups[0]!.dispatch({ kind: 'fail', reason: 'test' });
    await cluster.clock.advance(300);
    cluster.elect('fw3');
    await cluster.clock.advance(10_000);
    expect(cluster.leader).toBe('fw3');
    expect(files(cluster)).toEqual([0, 1, 2]);
  });

  it('V11 a leader that has just lost the VIPs does not take them back', async () => {
    const cluster = await clusterIn('lead');
    cluster.node('fw1').setVrrp('MASTER');
    await cluster.clock.advance(4_000);
    cluster.node('fw1').setVrrp('BACKUP');
    await cluster.clock.advance(1_000);
    expect(files(cluster)[0]).toBe(1);
  });

  it('V9 lead is calm: but a person who moves the address waits for nothing', async () => {
    const cluster = await clusterIn('lead');
    cluster.node('fw1').setVrrp('MASTER');
    await cluster.clock.advance(4_000);
    const options = { vrrpMode: 'lead', transferTimeoutMs: 10_000 } as const;
    const moved = new Admin(options, cluster.node('fw1').replicator).transfer('fw2');
    await cluster.clock.advance(300);
    expect(files(cluster)).toEqual([1, 2, 1]);
    cluster.node('fw2').setVrrp('MASTER');
    cluster.node('fw1').setVrrp('BACKUP');
    await cluster.clock.advance(300);
    await moved;
    expect(cluster.leader).toBe('fw2');
  });
});

describe('V4 leaving', () => {
  it('V4 leaving: in strict leadership goes first, and the file only when the next leader can be eligible', async () => {
    const cluster = await clusterIn('strict');
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    for (const node of cluster.nodes) node.quorumAge = 10;
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(500);
    expect(files(cluster)).toEqual([1, 0, 0]);
    const left = fw1.replicator.leave();
    await cluster.clock.advance(100);
    expect(cluster.leader).not.toBe('fw1');
    expect(files(cluster).filter((value) => value === 1)).toHaveLength(2);
    await cluster.clock.advance(100);
    expect(fw1.trackFile).toBe(0);
    fw2.setVrrp('MASTER');
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(200);
    await left;
    expect(fw1.state.group('default').node).toBe('fw2');
  });
});

// The active node looks every three seconds whether it leads.
it.each([0, 500, 1_000, 1_500, 2_000, 2_500])(
  'A5 V9 leadership that a person moves is not asked back before the address has followed (%i ms)',
  async (laterMs) => {
    const cluster = await clusterIn('lead');
    cluster.node('fw1').setVrrp('MASTER');
    await cluster.clock.advance(4_000 + laterMs);
    const options = { vrrpMode: 'lead', transferTimeoutMs: 10_000 } as const;
    const moved = new Admin(options, cluster.node('fw1').replicator).transfer('fw2');
    // VRRP needs up to three adverts.
    await cluster.clock.advance(900);
    expect(cluster.leader).toBe('fw2');
    cluster.node('fw2').setVrrp('MASTER');
    cluster.node('fw1').setVrrp('BACKUP');
    await cluster.clock.advance(300);
    await moved;
  },
);

describe('V4 leaving in strict under load', () => {
  it('V4 leaving: leadership goes only when what was captured is in the log', async () => {
    const cluster = await strictAndActive();
    const fw1 = cluster.node('fw1');
    cluster.drops = ({ kind }) => kind === CommandKind.batch;
    fw1.kernel.born(flowOf({ sport: 2 }));
    const left = fw1.replicator.leave();
    await cluster.clock.advance(300);
    expect(cluster.leader).toBe('fw1');
    cluster.drops = () => false;
    await cluster.clock.advance(200);
    expect(cluster.leader).not.toBe('fw1');
    for (const { table } of cluster.nodes) expect(table.size).toBe(2);
    cluster.node('fw2').setVrrp('MASTER');
    await cluster.clock.advance(500);
    await left;
  });

  it.each([0, 500, 1_000, 1_500, 2_000, 2_500])(
    'V4 leaving: leadership is not asked back while the address is on its way (%i ms)',
    async (laterMs) => {
      const cluster = await strictAndActive();
      await cluster.clock.advance(3_000 + laterMs);
      const left = cluster.node('fw1').replicator.leave();
      await cluster.clock.advance(900);
      expect(cluster.leader).not.toBe('fw1');
      cluster.node(cluster.leader).setVrrp('MASTER');
      await cluster.clock.advance(500);
      await left;
    },
  );

  it('V4 leaving: while nobody takes leadership the addresses stay, and go with it later', async () => {
    const cluster = await strictAndActive();
    for (const id of ['fw2', 'fw3']) cluster.unfit.add(id);
    const left = cluster.node('fw1').replicator.leave();
    await cluster.clock.advance(1_000);
    expect(files(cluster)).toEqual([1, 0, 0]);
    cluster.unfit.delete('fw3');
    await cluster.clock.advance(400);
    expect(cluster.leader).toBe('fw3');
    cluster.node('fw3').setVrrp('MASTER');
    await cluster.clock.advance(500);
    await left;
  });

  it('V4 leaving: but it goes, also when the log does not take it in time', async () => {
    const cluster = await strictAndActive();
    cluster.drops = ({ kind }) => kind === CommandKind.batch;
    cluster.node('fw1').kernel.born(flowOf({ sport: 2 }));
    void cluster.node('fw1').replicator.leave();
    await cluster.clock.advance(activityDefaults.prepareMs + 100);
    expect(cluster.leader).not.toBe('fw1');
  });

  it.each(['leave', 'drain'] as const)(
    'V4 leaving: VRRP takes MASTER away before leadership has gone (%s): capture goes on',
    async (order) => {
      const cluster = await strictAndActive();
      const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
      const left = fw1.replicator[order]();
      // As when the lease runs out on a busy machine.
      fw1.setVrrp('FAULT');
      fw1.kernel.born(flowOf({ sport: 2 }));
      await cluster.clock.advance(300);
      expect(fw1.state.group('default')).toMatchObject({ node: 'fw1', released: false });
      expect(fw2.table.size).toBe(2);
      fw2.setVrrp('MASTER');
      await cluster.clock.advance(500);
      await left;
      expect(fw1.state.group('default').node).toBe('fw2');
    },
  );
});

describe('V3 liveness', () => {
  it('V3 liveness: a node that starts as MASTER writes what it keeps, so that there is a file to renew', async () => {
    const cluster = await clusterIn('follow');
    const fw2 = cluster.node('fw2');
    fw2.kill();
    fw2.connected = false;
    fw2.setVrrp('MASTER');
    fw2.written.length = 0;
    await fw2.start({ vrrpMode: 'follow' });
    expect(fw2.written).toEqual([1]);
  });

  it('V3 liveness: the sign of life is renewed, and a file that says something else is written again', async () => {
    const cluster = await clusterIn('follow');
    const fw1 = cluster.node('fw1');
    const before = fw1.signsOfLife;
    await cluster.clock.advance(3_000);
    expect(fw1.signsOfLife - before).toBeGreaterThanOrEqual(5);
    fw1.trackFile = 0;
    await cluster.clock.advance(1_000);
    expect(fw1.trackFile).toBe(1);
  });
});
