import { ConntrackTcpFlag } from '@raftwall/netlink/constants';
import { describe, expect, it } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { activeCluster, FakeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const [ESTABLISHED, TIME_WAIT] = [3, 7];
const use = (natPort: number, spec = {}) => flowOf({ natTo: '192.168.1.100', natPort, ...spec });
const tracked = (flow) => Object.assign(flow, { tcpFlagsOriginal: ConntrackTcpFlag.maxAckSet });
const portIn = ({ kernel }) => (kernel.get(flowOf())?.replyL4 ?? 0) & 0xffff;

/** fw1 is active, and sends early copies. */
async function site() {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  cluster.takesDirect = true;
  await cluster.start();
  const [fw1, fw2, fw3] = cluster.nodes;
  fw1.setVrrp('MASTER');
  await cluster.clock.advance(1_000);
  return { cluster, clock: cluster.clock, fw1, fw2, fw3 };
}

describe("the entry of a tuple's earlier connection", () => {
  it.each(['stays', 'is destroyed'])(
    'is replaced if it %s on a firewall that got the VIPs while its daemon was down',
    async (fate) => {
      const { clock, fw1, fw2, fw3 } = await site();
      fw1.kernel.born(use(5_000));
      await clock.advance(3_000);
      fw2.kill();
      fw1.kernel.died(use(5_000, { state: TIME_WAIT }));
      fw1.kernel.born(use(5_001));
      await clock.advance(1_000);
      fw1.setVrrp('BACKUP');
      await clock.advance(1_000);
      fw2.setVrrp('MASTER');
      await fw2.start();
      if (fate !== 'stays') fw2.kernel.died(use(5_000, { state: TIME_WAIT }));
      await clock.advance(3_000);
      expect([fw2, fw3].map(portIn)).toEqual([5_001, 5_001]);
    },
  );

  it('is replaced there too if it is a UDP flow that no packet has used', async () => {
    const { clock, fw1, fw2, fw3 } = await site();
    const udp = (natPort: number) => use(natPort, { protocol: 17 });
    fw1.kernel.born(udp(5_000));
    await clock.advance(3_000);
    fw2.kill();
    fw1.kernel.died(udp(5_000));
    fw1.kernel.born(udp(5_001));
    await clock.advance(1_000);
    fw1.setVrrp('BACKUP');
    await clock.advance(1_000);
    fw2.setVrrp('MASTER');
    await fw2.start();
    await clock.advance(3_000);
    for (const { kernel } of [fw2, fw3])
      expect(kernel.get(udp(0))?.replyL4).toBe(udp(5_001).replyL4);
  });

  it('is replaced on a MASTER that has forwarded it, and gets the next one in a snapshot', async () => {
    const { clock, fw1, fw2, fw3 } = await site();
    fw1.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw2.connected = false;
    fw2.setVrrp('MASTER');
    tracked(fw2.kernel.get(flowOf()));
    fw1.kernel.died(use(5_000, { state: TIME_WAIT }));
    fw1.kernel.born(use(5_001));
    await clock.advance(1_000);
    fw1.setVrrp('BACKUP');
    await Promise.all([fw2.restoreFrom(fw1), clock.advance(3_000)]);
    await clock.advance(3_000);
    expect([fw2, fw3].map(portIn)).toEqual([5_001, 5_001]);
  });

  it('is replaced on a MASTER that has forwarded its copy, and has restarted since', async () => {
    const { clock, fw1, fw2, fw3 } = await site();
    fw1.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw2.kill();
    fw2.kernel.get(flowOf()).tcpFlagsOriginal |= ConntrackTcpFlag.maxAckSet;
    fw1.kernel.died(use(5_000, { state: TIME_WAIT }));
    fw1.kernel.born(use(5_001));
    await clock.advance(1_000);
    fw1.setVrrp('BACKUP');
    await clock.advance(1_000);
    fw2.setVrrp('MASTER');
    await fw2.start();
    await clock.advance(3_000);
    expect([fw2, fw3].map(portIn)).toEqual([5_001, 5_001]);
  });

  it('is replaced on the standbys if the active node sees only an update of the next one', async () => {
    const { clock, fw1, fw2, fw3 } = await site();
    fw1.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw1.kernel.unobserved(use(5_001));
    fw1.kernel.changed(use(5_001));
    await clock.advance(200);
    expect([fw2, fw3].map(portIn)).toEqual([5_001, 5_001]);
  });

  it.each(['row', 'early copy'])(
    "is replaced if another flow's %s takes its NAT port",
    async (source) => {
      const { cluster, clock, fw1, fw2 } = await site();
      fw1.kernel.born(use(5_001));
      await clock.advance(3_000);
      cluster.drops = ({ kind }) => source !== 'row' && kind === CommandKind.batch;
      fw2.kernel.unobserved(use(5_000));
      fw1.kernel.born(use(5_000, { sport: 2 }));
      await clock.advance(200);
      expect(portIn(fw2)).toBe(5_001);
    },
  );

  it('is replaced before a standby counts as caught up', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = cluster.nodes;
    fw1.kernel.born(use(5_000));
    await cluster.clock.advance(200);
    const { applier } = fw2.replicator.first;
    const caughtUp: boolean[] = [];
    fw2.kernel.refuses = (verb) => {
      if (verb === 'create') caughtUp.push(applier.kernelIndex >= fw2.table.localIndex(0));
      return 0;
    };
    fw1.kernel.unobserved(use(5_001));
    await Promise.all([fw1.replicator.resyncNow(), cluster.clock.advance(200)]);
    expect([caughtUp, portIn(fw2)]).toEqual([[false, false], 5_001]);
  });

  it('is opened again if a resync logs the next one while its close is pending', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw2.kernel.changed(use(5_000, { state: TIME_WAIT }));
    for (let ms = 0; ms < 200 && fw1.kernel.get(flowOf())?.tcpState !== TIME_WAIT; ms += 1)
      await clock.advance(1);
    await clock.advance(30);
    fw1.kernel.unobserved(use(5_000));
    await Promise.all([fw1.replicator.resyncNow(), clock.advance(500)]);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(ESTABLISHED);
  });
});

describe("a MASTER keeps a tuple's newest connection, which the log lacks,", () => {
  it('when it replays the delete of an earlier one with the same NAT port', async () => {
    const { clock, fw1, fw2 } = await site();
    for (const port of [5_000, 5_001]) {
      fw1.kernel.died(use(5_000, { state: TIME_WAIT }));
      fw1.kernel.born(use(port));
      await clock.advance(500);
    }
    fw1.kill();
    fw1.kernel.unobserved(tracked(use(5_000)));
    fw1.loseCheckpoint();
    fw2.setVrrp('MASTER');
    await clock.advance(3_000);
    fw2.setVrrp('BACKUP');
    await fw1.start();
    await clock.advance(5_000);
    expect([fw1, fw2].map(portIn)).toEqual([5_000, 5_000]);
  });

  it('when a late report has the close of an earlier one, and a flow that had its NAT port', async () => {
    const { clock, fw1, fw2 } = await site();
    fw2.connected = false;
    fw2.kernel.born(use(5_000));
    fw2.kernel.changed(use(5_000, { state: TIME_WAIT }));
    fw2.kernel.born(use(5_001, { sport: 2 }));
    await clock.advance(200);
    fw1.kernel.unobserved(tracked(use(5_001)));
    fw2.connected = true;
    fw2.catchUp();
    await clock.advance(500);
    expect(portIn(fw1)).toBe(5_001);
  });

  it('when a snapshot brings the earlier one again', async () => {
    const { clock, fw1, fw2, fw3 } = await site();
    fw1.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw2.connected = false;
    fw2.setVrrp('MASTER');
    fw2.kernel.overrun();
    fw2.kernel.unobserved(tracked(use(5_001)));
    fw2.kernel.overrun(0);
    fw1.setVrrp('BACKUP');
    await clock.advance(1_000);
    await Promise.all([fw2.restoreFrom(fw1), clock.advance(3_000)]);
    await clock.advance(3_000);
    expect([fw2, fw3].map(portIn)).toEqual([5_001, 5_001]);
  });
});

describe('a create that is committed long after its MASTER has failed', () => {
  it.each([1, 2])(
    'does not bring its connection back after %i closes of its tuple',
    async (uses) => {
      const { cluster, clock, fw1, fw2, fw3 } = await site();
      let late = null;
      cluster.drops = (command) => {
        if (command.kind === CommandKind.batch) late ??= command;
        return command.kind === CommandKind.batch;
      };
      fw1.kernel.born(use(5_000));
      await clock.advance(200);
      fw1.losePower();
      for (const node of [fw1, fw2, fw3]) node.connected = false;
      fw2.setVrrp('MASTER');
      for (let port = 5_000; port < 5_000 + uses; port += 1) {
        if (port > 5_000) fw2.kernel.born(use(port));
        await clock.advance(100);
        fw2.kernel.changed(use(port, { state: TIME_WAIT }));
        fw2.kernel.died(use(port, { state: TIME_WAIT }));
      }
      await clock.advance(20_000);
      cluster.drops = () => false;
      fw2.connected = fw3.connected = true;
      cluster.inject(late);
      cluster.elect('fw2');
      await clock.advance(5_000);
      expect(fw2.kernel.get(flowOf())?.tcpState).not.toBe(ESTABLISHED);
    },
  );
});

it('a UDP stream keeps its NAT port when a late report has two earlier flows with its tuples', async () => {
  const { clock, fw1, fw2 } = await site();
  const udp = (natPort: number, spec = {}) => use(natPort, { protocol: 17, ...spec });
  fw2.connected = false;
  fw2.kernel.born(udp(5_001, { sport: 2 }));
  fw2.kernel.born(udp(5_000));
  await clock.advance(200);
  fw1.kernel.unobserved(udp(5_001));
  fw2.connected = true;
  fw2.catchUp();
  await clock.advance(500);
  expect(fw1.kernel.get(udp(0))?.replyL4).toBe(udp(5_001).replyL4);
});

it('a row keeps its generation on every member, until its tuple has another connection', async () => {
  const { cluster, clock, fw1 } = await site();
  const after = async (event, flow) => {
    fw1.kernel[event](flow);
    await clock.advance(3_000);
    const all = new Set(cluster.nodes.map(({ table }) => table.generation(table.find(flow))));
    expect(all.size).toBe(1);
    return [...all][0];
  };
  const first = await after('born', use(5_000));
  expect(first).toBeGreaterThan(0);
  expect(await after('changed', use(5_000, { state: TIME_WAIT }))).toBe(first);
  expect(await after('born', use(5_000))).toBeGreaterThan(first);
});

it('a former MASTER keeps its own flows for as long as it has no link to the active node', async () => {
  const { cluster, clock, fw1, fw2 } = await site();
  const status = fw1.status.bind(fw1);
  fw1.status = () => ({
    ...status(),
    members: status().members.map((it) => ({ ...it, connected: it.id !== 'fw2' })),
  });
  fw1.kernel.unobserved(use(5_000));
  cluster.takesDirect = false;
  fw1.setVrrp('BACKUP');
  fw2.setVrrp('MASTER');
  await clock.advance(100_000);
  [fw1.status, cluster.takesDirect] = [status, true];
  await clock.advance(2_000);
  expect(cluster.nodes.map(portIn)).toEqual([5_000, 5_000, 5_000]);
});
