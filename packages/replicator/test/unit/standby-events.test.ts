import { FlowRecord } from '@raftwall/flow-table';
import { describe, expect, it } from 'vitest';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const finWait = 4;

describe('K7 everybody listens', () => {
  it('K7 everybody listens: what packets did between the address and the own activation is committed with it', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2, fw3] = ['fw1', 'fw2', 'fw3'].map((id) => cluster.node(id));
    fw1!.kernel.born(flowOf({ sport: 1, timeoutSeconds: 400_000 }));
    fw1!.kernel.born(flowOf({ sport: 2, protocol: 17, timeoutSeconds: 1 }));
    await cluster.clock.advance(100);
    fw1!.connected = false;
    fw2!.connected = false;
    fw2!.setVrrp('MASTER');
    fw2!.kernel.changed(flowOf({ sport: 1, state: finWait, timeoutSeconds: 120 }));
    fw2!.kernel.died(flowOf({ sport: 2, protocol: 17 }));
    fw2!.kernel.born(flowOf({ sport: 3 }));
    await cluster.clock.advance(1_000);
    expect(fw3!.table.size).toBe(2);
    cluster.elect('fw3');
    fw2!.connected = true;
    fw2!.catchUp();
    await cluster.clock.advance(2_000);
    expect(fw2!.replicator.first.role.name).toBe('active');
    const { table } = fw3!;
    const cell = new FlowRecord();
    table.read(table.find(flowOf({ sport: 1 })), cell);
    expect(cell.tcpState).toBe(finWait);
    expect(cell.timeoutSeconds).toBeLessThan(121);
    expect(table.find(flowOf({ sport: 2, protocol: 17 }))).toBe(-1);
    expect(table.find(flowOf({ sport: 3 }))).toBeGreaterThanOrEqual(0);
  });

  it('K7 everybody listens: without an activation what packets ended on a standby is repaired', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.kernel.born(flowOf());
    await cluster.clock.advance(100);
    fw2.kernel.died(flowOf());
    await cluster.clock.advance(100);
    expect(fw2.kernel.has(flowOf())).toBe(true);
    expect(fw1.table.size).toBe(1);
  });

  it('K8 what a standby lost unheard is created when it takes over a moment later, and not ended everywhere', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2, fw3] = [cluster.node('fw1'), cluster.node('fw2'), cluster.node('fw3')];
    for (let sport = 1; sport <= 10; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(30_000);
    for (let sport = 1; sport <= 5; sport += 1) fw2.kernel.vanished(flowOf({ sport }));
    fw2.kernel.duringDump = () =>
      new Promise((resolve) => void cluster.clock.setTimer(300, resolve));
    fw2.kernel.overrun();
    await cluster.clock.advance(200);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(60_000);
    expect([fw2.kernel.count(), fw3.table.size, fw3.kernel.count()]).toEqual([10, 10, 10]);
  });

  it('K8 nor what it lost behind the dump that the first word of the loss had brought', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2, fw3] = [cluster.node('fw1'), cluster.node('fw2'), cluster.node('fw3')];
    for (let sport = 1; sport <= 10; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(30_000);
    const sleep = () => new Promise<void>((done) => void cluster.clock.setTimer(300, done));
    fw2.kernel.overrun();
    fw2.kernel.duringDump = async () => {
      await sleep();
      // Behind the dump's position, and dropped as well: the kernel tells of a loss only once.
      for (let sport = 1; sport <= 5; sport += 1) fw2.kernel.vanished(flowOf({ sport }));
      fw2.kernel.overrun(0);
      fw2.kernel.duringDump = sleep;
    };
    await cluster.clock.advance(350);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(60_000);
    expect([fw2.kernel.count(), fw3.table.size, fw3.kernel.count()]).toEqual([10, 10, 10]);
  });
});
