import { describe, expect, it } from 'vitest';
import { KernelEventKind } from '../../src/base/ports.ts';
import { site } from '../support/copying-site.ts';
import { endOf, flowOf, Status } from '../support/flows.ts';

const udp = (timeoutSeconds = 100, spec = {}) =>
  flowOf({ protocol: 17, natTo: '192.168.1.100', timeoutSeconds, ...spec });
const holders = ({ nodes }) => nodes.filter(({ kernel }) => kernel.has(udp())).map(({ id }) => id);

/** fw1 is cut off and stays MASTER, like a paused machine. The flow's packets pass fw2. */
async function paused(unapplied?: 'create' | 'update') {
  const { cluster, clock, fw1, fw2 } = await site();
  fw1.deaf = unapplied === 'create';
  fw1.kernel.born(udp(5));
  await clock.advance(unapplied ? 1_000 : 500);
  if (unapplied === 'update') {
    fw1.deaf = true;
    fw1.kernel.changed(udp(5, { mark: 1 }));
    await clock.advance(1_000);
  }
  fw1.deaf = false;
  fw1.connected = false;
  cluster.elect('fw2');
  fw2.setVrrp('MASTER');
  await clock.advance(5_000);
  fw2.kernel.unobserved(udp(110));
  await Promise.all([fw2.replicator.resyncNow(), clock.advance(500)]);
  const reconnect = async () => {
    fw1.connected = true;
    fw1.catchUp();
    await clock.advance(200);
  };
  const failBack = async () => {
    fw2.setVrrp('BACKUP');
    await clock.advance(5_000);
    expect(fw1.replicator.first.role.name).toBe('active');
  };
  return { cluster, fw1, reconnect, failBack };
}

describe('a UDP flow whose packets have passed another firewall survives the failback', () => {
  it('if it has expired on the returning MASTER before that has caught up', async () => {
    const { cluster, fw1, reconnect, failBack } = await paused();
    fw1.kernel.died(udp());
    await reconnect();
    await failBack();
    expect(holders(cluster)).toEqual(['fw1', 'fw2', 'fw3']);
  });

  it.each(['create', 'update'])(
    'if that MASTER applies its own %s only after the expiry',
    async (operation) => {
      const { cluster, fw1, reconnect, failBack } = await paused(operation);
      fw1.kernel.died(udp());
      await cluster.clock.advance(200);
      await reconnect();
      await failBack();
      expect(holders(cluster)).toEqual(['fw1', 'fw2', 'fw3']);
    },
  );

  it('if it expires there afterwards', async () => {
    const { cluster, fw1, reconnect, failBack } = await paused();
    await reconnect();
    fw1.kernel.died(udp());
    await failBack();
    expect(holders(cluster)).toEqual(['fw1', 'fw2', 'fw3']);
  });

  it('if it expires during the first resync', async () => {
    const { cluster, fw1, reconnect, failBack } = await paused();
    await reconnect();
    fw1.kernel.duringDump = () => {
      if (fw1.replicator.first.gap === 0) return;
      fw1.kernel.duringDump = null;
      fw1.kernel.died(udp());
    };
    await failBack();
    expect([fw1.kernel.duringDump, holders(cluster)]).toEqual([null, ['fw1', 'fw2', 'fw3']]);
  });

  it('with the timeout that those packets have given it', async () => {
    const { fw1, reconnect, failBack } = await paused();
    await reconnect();
    await failBack();
    expect(fw1.kernel.get(udp())?.timeoutSeconds).toBeGreaterThanOrEqual(100);
  });
});

it("an uncommitted flow that has expired does not keep the tuple's next flow from a standby", async () => {
  const { cluster, clock, fw1, fw2 } = await site();
  fw2.connected = false;
  fw2.setVrrp('MASTER');
  await clock.advance(100);
  fw2.kernel.born(udp(1));
  await clock.advance(1_000);
  fw2.kernel.died(udp());
  fw2.setVrrp('BACKUP');
  await clock.advance(100);
  fw2.connected = true;
  fw2.catchUp();
  await clock.advance(2_000);
  fw1.kernel.unobserved(udp());
  await Promise.all([fw1.replicator.resyncNow(), clock.advance(500)]);
  expect(holders(cluster)).toEqual(['fw1', 'fw2', 'fw3']);
});

it.each([
  ['replaces a single exchange', 0, 5_001],
  ['loses against a stream', Status.assured, 5_000],
])('an answered UDP flow with another NAT port %s', async (_, assured, port) => {
  const { cluster, clock, fw1, fw2 } = await site();
  fw1.kernel.born(
    udp(30, { natPort: 5_000, status: Status.confirmed | Status.seenReply | assured }),
  );
  await clock.advance(3_000);
  fw2.kernel.born(udp(100, { natPort: 5_001 }));
  await clock.advance(2_000);
  expect(cluster.nodes.map(({ kernel }) => kernel.get(udp()).replyL4 & 0xffff)).toEqual([
    port,
    port,
    port,
  ]);
});

it("the DESTROY of an expired entry that a create has removed does not end the tuple's next flow", async () => {
  const { cluster, clock, fw1, fw2 } = await site();
  fw2.kernel.born(udp());
  await clock.advance(5);
  fw1.kernel.emit(KernelEventKind.destroy, endOf(udp()));
  await clock.advance(500);
  expect(holders(cluster)).toEqual(['fw1', 'fw2', 'fw3']);
});

it('a standby reports a keepalive within a fifth of the stream timeout', async () => {
  const { clock, fw1, fw2 } = await site();
  fw2.kernel.flowTimeouts = { ...fw2.kernel.flowTimeouts, udpStreamSeconds: 20 };
  fw2.kernel.born(flowOf({ sport: 2 }));
  fw1.kernel.born(udp(8));
  await clock.advance(500);
  await Promise.all([fw2.replicator.resyncNow(), clock.advance(100)]);
  fw2.kernel.get(udp()).timeoutSeconds = 20;
  await clock.advance(4_600);
  expect(fw1.kernel.get(udp()).timeoutSeconds).toBeGreaterThanOrEqual(20);
});

it('a flow that becomes a stream on a second MASTER survives its expiry on the active node', async () => {
  const { cluster, clock, fw1, fw2 } = await site();
  const query = udp(4, { status: Status.confirmed | Status.seenReply });
  fw2.setVrrp('MASTER');
  await clock.advance(2_000);
  fw2.kernel.born(query);
  await clock.advance(4_000);
  fw1.connected = false;
  fw2.kernel.died(query);
  fw1.kernel.changed(udp());
  await clock.advance(50);
  fw1.connected = true;
  fw1.catchUp();
  await clock.advance(1_000);
  expect(holders(cluster)).toEqual(['fw1', 'fw2', 'fw3']);
});

it("a DESTROY that comes after the NEW of the tuple's next flow does not keep that from the standbys", async () => {
  const { clock, fw1, fw2, stall } = await site();
  const query = udp(4, { natPort: 5_000, status: Status.confirmed | Status.seenReply });
  const next = udp(100, { natPort: 5_001 });
  fw1.kernel.born(query);
  await clock.advance(4_000);
  stall();
  fw1.kernel.born(udp(30, { natPort: 5_001, status: Status.confirmed }));
  fw1.kernel.emit(KernelEventKind.destroy, endOf(query));
  fw1.kernel.changed(next);
  await clock.advance(50);
  expect(fw2.kernel.get(next)?.replyL4).toBe(next.replyL4);
});

it("a second MASTER's uncommitted change does not bring a deleted TCP connection back", async () => {
  const { cluster, clock, fw1, fw2 } = await site();
  fw2.setVrrp('MASTER');
  await clock.advance(2_000);
  fw2.kernel.born(flowOf());
  await clock.advance(4_000);
  fw1.connected = false;
  fw2.kernel.deletedBy(4_711, flowOf());
  fw1.kernel.changed(flowOf({ mark: 7 }));
  await clock.advance(50);
  fw1.connected = true;
  fw1.catchUp();
  await clock.advance(1_000);
  expect(cluster.nodes.map(({ table }) => table.find(flowOf()))).toEqual([-1, -1, -1]);
});
