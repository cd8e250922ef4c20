import { FlowAttribute } from '@raftwall/flow-table';
import { describe, expect, it } from 'vitest';
import { applierDefaults, replicationDefaults } from '../../src/base/options.ts';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { Admin } from '../../src/operator/admin.ts';
import { site } from '../support/copying-site.ts';
import { flowOf } from '../support/flows.ts';

const [ESTABLISHED, FIN_WAIT, TIME_WAIT, CLOSE] = [3, 4, 7, 8];
const closed = () => flowOf({ state: TIME_WAIT, timeoutSeconds: 120 });

/** The connection is in all kernels, and not committed. */
async function opened() {
  const it = await site();
  it.fw1.kernel.born(flowOf());
  await it.clock.advance(10);
  return it;
}

describe('a connection that closes before its commit', () => {
  it('gets no row, and its copies are left to expire', async () => {
    const { clock, fw1, fw2 } = await opened();
    fw1.kernel.changed(closed());
    await clock.advance(100);
    expect(fw2.kernel.get(flowOf())).toMatchObject({ tcpState: TIME_WAIT, timeoutSeconds: 121 });
    for (let second = 0; second < 40; second += 1) {
      fw1.kernel.get(flowOf())!.timeoutSeconds -= 1;
      await clock.advance(1_000);
    }
    fw1.kernel.died(closed());
    await clock.advance(1_000);
    expect(fw2.kernel.log.filter((it) => it.endsWith(' 40000'))).toEqual([
      'create 40000',
      'update 40000',
    ]);
    expect(fw2.counters.operationsApplied).toMatchObject({ create: 1, delete: 0 });
    expect(fw1.counters).toMatchObject({ reconcileRepairs: 0, lookups: 0 });
  });

  it('gets no row either while a member is down', async () => {
    const { clock, fw1, fw2, fw3 } = await site();
    fw3.connected = false;
    await clock.advance(10_000);
    fw1.kernel.born(flowOf({ sport: 2 }));
    await clock.advance(10);
    fw1.kernel.born(flowOf());
    await clock.advance(200);
    fw1.kernel.changed(closed());
    await clock.advance(1_000);
    expect(fw2.table.find(flowOf())).toBe(-1);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(TIME_WAIT);
  });

  it('closes on the standbys at once after a silence', async () => {
    const { clock, fw1, fw2 } = await opened();
    fw1.kernel.changed(closed());
    await clock.advance(2);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(TIME_WAIT);
  });

  it('has the timeout of its last state on a standby', async () => {
    const { clock, fw1, fw2 } = await opened();
    fw2.kernel.flowTimeouts = { ...fw2.kernel.flowTimeouts, tcpCloseSeconds: 10 };
    await fw2.replicator.resyncNow();
    fw1.kernel.changed(flowOf({ state: FIN_WAIT, timeoutSeconds: 120 }));
    fw1.kernel.changed(flowOf({ state: CLOSE, timeoutSeconds: 10 }));
    await clock.advance(100);
    expect(fw2.kernel.get(flowOf())?.timeoutSeconds).toBe(11);
  });

  it("is in every member's event stream", async () => {
    const { clock, fw1, fw2 } = await opened();
    const kinds: string[] = [];
    fw2.replicator.flowFeed.watch({}, (events) => kinds.push(...events.map((it) => it.kind)));
    fw1.kernel.changed(closed());
    await clock.advance(1_000);
    await new Promise(setImmediate);
    expect(kinds).toEqual(['new', 'update', 'destroy']);
  });

  it('is closed by the log if the direct message is lost', async () => {
    const { clock, fw1, fw2 } = await opened();
    fw1.sendDirect = () => true;
    fw1.kernel.changed(closed());
    await clock.advance(1_000);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(TIME_WAIT);
  });

  it('leaves a standby whose daemon has missed the close', async () => {
    const { clock, fw1, fw2 } = await opened();
    fw2.kill();
    fw1.kernel.changed(closed());
    await clock.advance(1_000);
    await fw2.start();
    await clock.advance(1_000);
    expect(fw2.kernel.has(flowOf())).toBe(false);
  });

  it.each(['closed', 'expired'])(
    "stays closed if it has %s while the MASTER's daemon was down",
    async (how) => {
      const { clock, fw1, fw2 } = await opened();
      fw1.kill();
      fw1.kernel.unobserved(closed());
      if (how === 'expired') fw1.kernel.died(closed());
      await clock.advance(1_000);
      await fw1.start();
      await clock.advance(45_000);
      for (const { kernel } of [fw1, fw2])
        expect(kernel.get(flowOf())?.tcpState).not.toBe(ESTABLISHED);
    },
  );

  it("does not harm its tuple's next connection in the same batch", async () => {
    const { clock, fw1, fw2 } = await opened();
    fw1.kernel.changed(closed());
    fw1.kernel.died(closed());
    fw1.kernel.born(flowOf());
    await clock.advance(3_000);
    expect(fw2.table.size).toBe(2);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(ESTABLISHED);
  });

  it("does not harm its tuple's next connection that a resync has found", async () => {
    const { clock, fw1, fw2 } = await opened();
    fw1.kernel.changed(closed());
    await clock.advance(10);
    fw1.kernel.unobserved(flowOf());
    fw1.kernel.overrun();
    await clock.advance(3_000);
    expect(fw2.table.size).toBe(2);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(ESTABLISHED);
  });

  it('gets a row after all if packets keep renewing it', async () => {
    const { clock, fw1, fw2 } = await opened();
    fw1.kernel.changed(closed());
    await clock.advance(12_000);
    expect(fw2.table.find(flowOf())).not.toBe(-1);
  });
});

describe('between two commits', () => {
  it('a MASTER that has rebooted gets an open connection back', async () => {
    const { clock, fw1 } = await opened();
    fw1.losePower();
    await clock.advance(1_000);
    await fw1.start();
    fw1.setVrrp('MASTER');
    await clock.advance(5_000);
    expect(fw1.kernel.get(flowOf())?.tcpState).toBe(ESTABLISHED);
  });

  it.each([
    ['close', closed(), { tcpState: TIME_WAIT }],
    [
      'mark',
      Object.assign(flowOf({ mark: 7 }), {
        attributes: FlowAttribute.mark | FlowAttribute.reply | FlowAttribute.status,
      }),
      { mark: 7, tcpState: ESTABLISHED },
    ],
  ])("a logged connection's %s survives a failover", async (_, change, expected) => {
    const { clock, fw1, fw2, fw3, stall, failOver } = await opened();
    await clock.advance(5_000);
    stall();
    fw1.kernel.changed(change);
    await clock.advance(100);
    await failOver();
    for (const { kernel } of [fw2, fw3]) expect(kernel.get(flowOf())).toMatchObject(expected);
  });

  it.each([true, false])(
    'a second of new flows is gathered, with kernel.apply %s',
    async (writesKernel) => {
      const { cluster, clock, fw1 } = await site({ applier: { ...applierDefaults, writesKernel } });
      for (let sport = 2; sport < 100; sport += 1) {
        fw1.kernel.born(flowOf({ sport }));
        await clock.advance(50);
      }
      expect(cluster.commands().filter(({ kind }) => kind === CommandKind.batch)).toHaveLength(6);
    },
  );

  it('a flow in the mode sync is committed within 100 ms', async () => {
    const { clock, fw1, fw2 } = await site({
      replication: { ...replicationDefaults, default: 'sync' },
    });
    fw1.kernel.born(flowOf());
    await clock.advance(105);
    expect(fw2.table.size).toBe(2);
  });

  it('a standby that cannot take a copy asks for the commit', async () => {
    const { clock, fw1, fw2 } = await site();
    const EOPNOTSUPP = 95;
    fw2.kernel.refuses = (_, flow) => (flow.attributes & FlowAttribute.helper ? EOPNOTSUPP : 0);
    fw1.kernel.born(flowOf({ helper: 'ftp' }));
    await clock.advance(120);
    expect(fw2.kernel.has(flowOf())).toBe(true);
  });

  it("another program's delete does not wait", async () => {
    const { clock, fw1, fw2 } = await opened();
    fw1.kernel.deletedBy(4711, flowOf());
    await clock.advance(100);
    expect(fw2.kernel.has(flowOf())).toBe(false);
  });

  it("a late copy does not undo a delete, although the tuple's next entry has come and gone", async () => {
    const { cluster, clock, fw1, stall } = await site();
    const send = fw1.sendDirect.bind(fw1);
    fw1.sendDirect = (to, data) => Boolean(clock.setTimer(600, () => send(to, data)));
    stall();
    fw1.kernel.born(flowOf());
    await clock.advance(10);
    fw1.sendDirect = send;
    fw1.kernel.deletedBy(4711, flowOf());
    fw1.kernel.born(flowOf());
    fw1.kernel.deletedBy(4711, flowOf());
    await clock.advance(1_500);
    cluster.drops = () => false;
    await clock.advance(5_000);
    expect(cluster.nodes.map(({ kernel }) => kernel.has(flowOf()))).toEqual([false, false, false]);
  });

  it("a woken MASTER gets a row, although the tuple's next entry has gone with the VIP", async () => {
    const { clock, fw1, fw2 } = await opened();
    fw1.connected = false;
    clock.freeze(5_000);
    fw1.kernel.died(closed());
    fw1.kernel.born(flowOf());
    fw1.kernel.needsRestore(flowOf({ timeoutSeconds: 431_998 }));
    await clock.advance(10);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await clock.advance(1_000);
    fw1.connected = true;
    fw1.catchUp();
    await clock.advance(2_000);
    expect([fw2.table.size, fw1.trackFile, fw1.kernel.has(flowOf())]).toEqual([2, 1, true]);
  });

  it("an operator's order finds the newest flows", async () => {
    const { clock, fw1 } = await opened();
    const deleted = new Admin(
      { vrrpMode: 'follow', transferTimeoutMs: 1_000 },
      fw1.replicator,
    ).orderFlows({ query: {} });
    await clock.advance(50);
    expect(await deleted).toHaveProperty('flows', 2);
  });

  it('a member does not become ready without a flow whose event is unread', async () => {
    const { clock, fw1, fw2 } = await site();
    fw2.kill();
    fw1.kernel.unobserved(flowOf());
    fw1.kernel.late = new Promise((resolve) => clock.setTimer(400, resolve)).then(() =>
      fw1.kernel.born(flowOf()),
    );
    await fw2.start();
    for (let ms = 0; ms < 5_000 && !fw2.replicator.groups[0]!.isReady; ms += 10)
      await clock.advance(10);
    expect([fw2.replicator.groups[0]!.isReady, fw2.kernel.has(flowOf())]).toEqual([true, true]);
  });
});
