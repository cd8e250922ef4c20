import { describe, expect, it } from 'vitest';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const idle = (sport: number) => flowOf({ sport, timeoutSeconds: 431_998 });

const translated = (sport: number, src: string) =>
  flowOf({ sport, src, natTo: '192.168.1.100', natPort: 40_000, timeoutSeconds: 431_998 });

describe('two firewalls that were MASTER at the same time', () => {
  it('K8: what ended in the kernel of a MASTER that was cut off does not rise when it gets the epoch back', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    for (const sport of [1, 2]) fw1.kernel.born(idle(sport));
    await cluster.clock.advance(12_000);
    fw1.connected = false;
    cluster.elect('fw2');
    await cluster.clock.advance(300);
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    fw1.kernel.died(idle(1));
    await cluster.clock.advance(1_000);
    fw1.connected = true;
    fw1.catchUp();
    await cluster.clock.advance(400);
    fw2.setVrrp('BACKUP');
    await cluster.clock.advance(60_000);
    const found = cluster.nodes.map(({ kernel, table }) => [kernel.has(idle(1)), table.size]);
    expect(found).toEqual([
      [false, 1],
      [false, 1],
      [false, 1],
    ]);
  });

  it('K12: of two flows to which a split gave the same port, the one that no active kernel can have leaves the table', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2, fw3] = ['fw1', 'fw2', 'fw3'].map((id) => cluster.node(id));
    const [here, there] = [translated(40_000, '192.168.0.3'), translated(40_000, '192.168.0.4')];
    fw1!.connected = false;
    cluster.elect('fw2');
    fw2!.setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    fw1!.kernel.born(here);
    fw2!.kernel.born(there);
    await cluster.clock.advance(1_000);
    fw1!.connected = true;
    fw1!.catchUp();
    fw2!.setVrrp('BACKUP');
    await cluster.clock.advance(60_000);
    expect(fw1!.state.group('default')).toMatchObject({ node: 'fw1', released: false });
    for (const { kernel, table } of [fw1!, fw2!, fw3!]) {
      expect(kernel.has(here)).toBe(true);
      expect(table.size).toBe(1);
    }
    fw1!.kernel.died(here);
    await cluster.clock.advance(60_000);
    for (const { kernel, table } of [fw1!, fw2!, fw3!]) {
      expect([kernel.count(), table.size]).toEqual([0, 0]);
    }
  });

  it('K12: the same if that flow is the newer one in the log, so that standbys get the flow of the active node', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const [here, there] = [translated(40_000, '192.168.0.3'), translated(40_000, '192.168.0.4')];
    fw1.kernel.born(here);
    await cluster.clock.advance(100);
    fw1.connected = false;
    cluster.elect('fw2');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    fw2.kernel.vanished(here);
    fw2.kernel.born(there);
    await cluster.clock.advance(500);
    fw1.connected = true;
    fw1.catchUp();
    fw2.setVrrp('BACKUP');
    await cluster.clock.advance(60_000);
    for (const { kernel, table } of cluster.nodes) {
      expect([kernel.has(here), table.size]).toEqual([true, 1]);
    }
  });
});
