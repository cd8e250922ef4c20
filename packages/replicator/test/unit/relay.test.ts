import { FlowAttribute, FlowRecord } from '@raftwall/flow-table';
import { describe, expect, it } from 'vitest';
import { KernelEventKind } from '../../src/base/ports.ts';
import { writeOrder } from '../../src/operator/orders/flow-orders.ts';
import { FakeCluster } from '../support/fake-cluster.ts';
import { flowOf, Status } from '../support/flows.ts';

const [FIN_WAIT, TIME_WAIT] = [4, 7];
const [CLOSE_INIT, DATA_UNACKNOWLEDGED] = [0x04, 0x10];
const EBUSY = 16;
const nat = (sport: number) => flowOf({ sport, natTo: '192.168.1.100', natPort: 5_000 });
const udp = (timeoutSeconds: number) =>
  flowOf({ protocol: 17, timeoutSeconds, status: Status.confirmed | Status.seenReply });

/** fw1 is active. */
async function site() {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  cluster.takesDirect = true;
  for (const node of cluster.nodes) await node.start();
  const [fw1, fw2, fw3] = [cluster.node('fw1'), cluster.node('fw2'), cluster.node('fw3')];
  await cluster.clock.advance(500);
  fw1.setVrrp('MASTER');
  await cluster.clock.advance(1_000);
  return { cluster, clock: cluster.clock, fw1, fw2, fw3 };
}

describe('an unanswered SYN on a standby, for the tuple of a closed connection', () => {
  const [SYN_SENT, ESTABLISHED] = [1, 3];
  const use = (natPort: number, spec = {}) => flowOf({ natTo: '192.168.1.100', natPort, ...spec });

  async function strayed() {
    const it = await site();
    it.fw1.kernel.born(use(5_000, { state: TIME_WAIT }));
    await it.clock.advance(1_000);
    it.fw2.kernel.died(use(5_000, { state: TIME_WAIT }));
    it.fw2.kernel.born(use(5_000, { state: SYN_SENT, status: Status.confirmed | Status.srcNat }));
    return it;
  }

  it.each([
    { afterMs: 1_000, natPort: 5_000 },
    { afterMs: 1_000, natPort: 5_001 },
    { afterMs: 10, natPort: 5_000 },
  ])(
    'gives way to the connection that opens on the active node: %o',
    async ({ afterMs, natPort }) => {
      const { clock, fw1, fw2 } = await strayed();
      await clock.advance(afterMs);
      fw1.kernel.died(use(5_000, { state: TIME_WAIT }));
      fw1.kernel.born(use(natPort));
      await clock.advance(1_100 - afterMs);
      const { replyL4 } = use(natPort);
      expect(fw2.kernel.get(flowOf())).toMatchObject({ tcpState: ESTABLISHED, replyL4 });
    },
  );

  const takeovers = ['applied before', 'applied after', 'handed over'].flatMap((flow) =>
    [5_000, 5_001].map((natPort) => ({ flow, natPort })),
  );

  it.each(takeovers)('gives way at once at a takeover: %o', async ({ flow, natPort }) => {
    const { clock, fw1, fw2, fw3 } = await strayed();
    await clock.advance(10);
    fw2.deaf = flow === 'applied after';
    fw1.kernel.died(use(5_000, { state: TIME_WAIT }));
    fw1.kernel.born(use(natPort));
    if (flow !== 'handed over') await clock.advance(100);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await clock.advance(10);
    fw2.deaf = false;
    fw2.catchUp();
    await clock.advance(700);
    const open = { tcpState: ESTABLISHED, replyL4: use(natPort).replyL4 };
    expect(fw2.kernel.get(flowOf())).toMatchObject(open);
    await clock.advance(5_000);
    for (const { kernel } of [fw2, fw3]) expect(kernel.get(flowOf())).toMatchObject(open);
  });

  it('stays at a takeover if no connection has opened elsewhere', async () => {
    const { clock, fw1, fw2 } = await strayed();
    await clock.advance(10);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await clock.advance(5_000);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(SYN_SENT);
  });
});

describe("a UDP flow whose reply passes a standby before the active node reads the request's event", () => {
  const request = flowOf({ protocol: 17, timeoutSeconds: 30, status: Status.confirmed });

  it('is not deleted by that event after its report', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.unobserved(request);
    fw1.kernel.late = new Promise((resolve) => void clock.setTimer(6, resolve));
    clock.setTimer(5, () => fw1.kernel.emit(KernelEventKind.new, request));
    fw2.kernel.born(udp(30));
    await clock.advance(500);
    expect(fw2.table.size).toBe(1);
    expect(fw2.kernel.log.filter((it) => it.startsWith('delete'))).toEqual([]);
    expect(fw1.counters.operationsProposed).toBe(1);
  });

  it('stays in the log if a resync has found it first', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.unobserved(udp(30));
    fw1.replicator.first.parts.capture.report(udp(30), false);
    fw1.kernel.emit(KernelEventKind.new, request);
    await clock.advance(500);
    expect([fw2.table.size, fw2.kernel.has(request)]).toEqual([1, true]);
  });
});

describe('a report that comes late', () => {
  const [SYN_SENT, SYN_RECV, CLOSE] = [1, 2, 8];
  const syn = { state: SYN_SENT, status: Status.confirmed };
  const use = (natPort: number, spec = {}) => flowOf({ natTo: '192.168.1.100', natPort, ...spec });

  /** The active node looks the reported flow up, and `meanwhile` changes its entry before the write. */
  async function report({ clock, fw1, fw2 }, flow: FlowRecord, meanwhile: () => void) {
    fw1.kernel.late = new Promise((resolve) => void clock.setTimer(20, resolve));
    fw2.kernel.born(flow);
    await clock.advance(10);
    meanwhile();
    await clock.advance(300);
  }

  it('does not reopen a connection that has closed on the active node', async () => {
    const { cluster, clock, fw1, fw2 } = await site();
    // The standby does not know of the close.
    cluster.drops = () => true;
    fw1.kernel.born(flowOf({ state: SYN_RECV }));
    await clock.advance(1);
    fw1.kernel.changed(flowOf({ state: CLOSE }));
    fw2.kernel.changed(flowOf());
    await clock.advance(20);
    cluster.drops = () => false;
    await clock.advance(500);
    expect(fw1.kernel.get(flowOf())?.tcpState).toBe(CLOSE);
  });

  it('does not reopen a connection whose ACK and RST have passed the active node meanwhile', async () => {
    const { cluster, clock, fw1, fw2 } = await site();
    const replied = flowOf({ state: SYN_RECV, status: Status.confirmed | Status.seenReply });
    fw1.kernel.born(flowOf(syn));
    fw1.kernel.late = new Promise((resolve) => void clock.setTimer(300, resolve));
    fw2.kernel.born(replied);
    await clock.advance(10);
    fw2.kernel.changed(replied);
    // The standby gets the early copy, and then the commit of the close, while its first report waits.
    cluster.drops = () => true;
    fw1.kernel.changed(flowOf());
    await clock.advance(10);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(3);
    fw1.kernel.changed(flowOf({ state: CLOSE }));
    cluster.drops = () => false;
    await clock.advance(1_000);
    const states = cluster.nodes.map(({ kernel }) => kernel.get(flowOf())?.tcpState);
    expect(states).toEqual([CLOSE, CLOSE, CLOSE]);
  });

  it('does not replace a handshake that has taken the place of a closed entry since the look-up', async () => {
    const nodes = await site();
    const { kernel } = nodes.fw1;
    kernel.born(use(5_001, { state: CLOSE }));
    await nodes.clock.advance(200);
    await report(nodes, use(5_001), () => {
      kernel.died(use(5_001, { state: CLOSE }));
      kernel.born(use(5_002, syn));
    });
    expect(kernel.get(flowOf())?.replyL4).toBe(use(5_002).replyL4);
  });

  it("does not complete the tuple's next handshake, which has the same NAT port", async () => {
    const nodes = await site();
    const { kernel } = nodes.fw1;
    kernel.born(flowOf());
    kernel.died(flowOf({ state: CLOSE }));
    kernel.born(flowOf(syn));
    await report(nodes, flowOf(), () => {});
    expect(kernel.get(flowOf())?.tcpState).toBe(SYN_SENT);
  });

  it("does not replace the tuple's next handshake", async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(use(5_001));
    fw1.kernel.died(use(5_001, { state: CLOSE }));
    fw1.kernel.born(use(5_002, syn));
    fw2.kernel.born(use(5_001));
    await clock.advance(500);
    expect(fw1.kernel.get(flowOf())?.replyL4).toBe(use(5_002).replyL4);
  });

  it('does not take back a handshake that has ended since the look-up', async () => {
    const nodes = await site();
    const { kernel } = nodes.fw1;
    kernel.born(flowOf(syn));
    await report(nodes, flowOf({ state: SYN_RECV }), () => kernel.changed(flowOf()));
    expect(kernel.get(flowOf())?.tcpState).toBe(3);
  });

  it('does not update a connection with another NAT port that has begun since the look-up', async () => {
    const nodes = await site();
    const { kernel } = nodes.fw1;
    kernel.born(use(5_001, syn));
    await report(nodes, use(5_001), () => kernel.born(use(5_002, syn)));
    expect(kernel.get(flowOf())?.tcpState).toBe(SYN_SENT);
  });
});

describe('a flow that passes a standby', () => {
  it('reaches every kernel, and stays through the resyncs', async () => {
    const { cluster, clock, fw2 } = await site();
    fw2.kernel.born(flowOf());
    await clock.advance(5);
    expect(cluster.nodes.map(({ kernel }) => kernel.has(flowOf()))).toEqual([true, true, true]);
    await clock.advance(70_000);
    expect(cluster.nodes.map(({ table }) => table.size)).toEqual([1, 1, 1]);
    expect(fw2.kernel.log.filter((it) => it.startsWith('delete'))).toEqual([]);
  });

  it('is reported to the next active node if none was active', async () => {
    const { cluster, clock, fw1, fw2, fw3 } = await site();
    fw1.losePower();
    fw1.connected = false;
    fw2.kernel.born(flowOf());
    await clock.advance(1_000);
    cluster.elect('fw3');
    fw3.setVrrp('MASTER');
    await clock.advance(3_000);
    expect(fw3.kernel.has(flowOf())).toBe(true);
  });

  it('does not keep the extended timeout that a new active node still has for it', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(udp(30));
    await clock.advance(500);
    fw1.kernel.unobserved(udp(630));
    fw2.kernel.born(udp(30));
    await clock.advance(500);
    const row = new FlowRecord();
    fw2.table.read(fw2.table.find(udp(30)), row);
    expect(row.timeoutSeconds).toBeLessThanOrEqual(45);
  });

  it('returns to the table if it expires on the active node while packets renew it here', async () => {
    const { clock, fw1, fw2, fw3 } = await site();
    // No dump shows the active node's last nine seconds.
    fw1.kernel.born(udp(9));
    fw2.kernel.born(flowOf());
    await clock.advance(3_000);
    fw2.kernel.unobserved(udp(30));
    fw1.kernel.died(udp(0));
    await clock.advance(300);
    expect(fw3.table.find(udp(0))).toBeGreaterThanOrEqual(0);
    expect(fw2.kernel.log.filter((it) => it.startsWith('delete'))).toEqual([]);
  });

  it.each([
    ['IPsec', 51, 600],
    ['UDP with a long timeout', 17, 300],
    ['a protocol with a timeout of hours', 33, 43_200],
  ])('is kept alive by its packets if it is %s', async (_, protocol, seconds) => {
    const flow = (timeoutSeconds: number) =>
      flowOf({ protocol, timeoutSeconds, status: Status.confirmed | Status.seenReply });
    const { cluster, clock, fw1, fw2, fw3 } = await site();
    for (const { kernel } of cluster.nodes) {
      kernel.flowTimeouts = { ...kernel.flowTimeouts, udpStreamSeconds: 300, genericSeconds: 600 };
    }
    await clock.advance(31_000);
    fw1.kernel.born(flow(3));
    fw2.kernel.born(flowOf());
    await clock.advance(3_000);
    fw2.kernel.unobserved(flow(seconds));
    fw1.kernel.died(flow(0));
    await clock.advance(300);
    expect([fw2.kernel.has(flow(0)), fw3.kernel.has(flow(0))]).toEqual([true, true]);
  });

  it('gets the NAT port of the table if its packet came before its entry', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(nat(1));
    await clock.advance(200);
    fw2.kernel.vanished(nat(1));
    fw2.kernel.born(flowOf({ sport: 1, natTo: '192.168.1.100', status: Status.confirmed }));
    await clock.advance(31_000);
    expect(fw2.kernel.get(nat(1))?.replyL4).toBe(nat(1).replyL4);
  });

  it.each([
    ['fw2', 'fw3', 0],
    ['fw1', 'fw2', 0],
    ['fw2', 'fw1', 0],
    ['fw1', 'fw2', 1],
    ['fw2', 'fw3', 1],
  ])(
    'is closed when one FIN has passed %s, and the other %s %i ms later',
    async (one, other, afterMs) => {
      const { cluster, clock, fw1, fw2, fw3 } = await site();
      fw1.kernel.born(flowOf());
      await clock.advance(200);
      const fin = (flags: object) => Object.assign(flowOf({ state: FIN_WAIT }), flags);
      cluster.node(one).kernel.changed(fin({ tcpFlagsOriginal: CLOSE_INIT }));
      if (afterMs > 0) await clock.advance(afterMs);
      cluster.node(other).kernel.changed(fin({ tcpFlagsReply: CLOSE_INIT }));
      await clock.advance(300);
      expect([fw1, fw2, fw3].map(({ kernel }) => kernel.get(flowOf())?.tcpState)).toEqual(
        Array(3).fill(TIME_WAIT),
      );
    },
  );

  it('is renewed in TIME_WAIT, which a half-closed connection reaches by a repeated FIN', async () => {
    const { clock, fw1, fw2 } = await site();
    const closed = (timeoutSeconds: number) => flowOf({ state: TIME_WAIT, timeoutSeconds });
    fw2.kernel.born(flowOf());
    await clock.advance(200);
    fw2.kernel.changed(closed(120));
    await clock.advance(200);
    for (let seconds = 110; seconds > 70; seconds -= 10) {
      fw1.kernel.unobserved(closed(seconds));
      fw2.kernel.unobserved(closed(120));
      await clock.advance(10_000);
    }
    await clock.advance(31_000);
    expect(fw1.kernel.get(flowOf())?.timeoutSeconds).toBeGreaterThanOrEqual(120);
  });

  it('does not expire on the active node for the acknowledgements that it has missed', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(flowOf());
    fw2.kernel.born(flowOf({ sport: 1 }));
    await clock.advance(200);
    const idle = { timeoutSeconds: 100, tcpFlagsOriginal: DATA_UNACKNOWLEDGED };
    fw1.kernel.unobserved(Object.assign(flowOf(), idle));
    await clock.advance(31_000);
    expect(fw1.kernel.get(flowOf())?.timeoutSeconds).toBeGreaterThan(400_000);
  });

  it('is renewed once if the kernel shows no reason for its short timeout, and then expires', {
    tags: ['long'],
  }, async () => {
    const { clock, fw1, fw2 } = await site();
    for (const { kernel } of [fw1, fw2]) {
      kernel.flowTimeouts = { ...kernel.flowTimeouts, tcpEstablishedSeconds: 400 };
    }
    fw1.kernel.born(flowOf({ timeoutSeconds: 100 }));
    fw2.kernel.born(flowOf({ sport: 1 }));
    const left = async (seconds: number) => {
      for (let at = 0; at < seconds; at += 10) {
        fw2.kernel.changed(flowOf({ sport: 1 }));
        await clock.advance(10_000);
      }
      return fw1.kernel.get(flowOf())?.timeoutSeconds;
    };
    expect(await left(20)).toBe(400);
    // The fake kernel's timeouts do not run down by themselves.
    for (let seconds = 380; seconds > 100; seconds -= 10) {
      fw1.kernel.unobserved(flowOf({ timeoutSeconds: seconds }));
      expect(await left(10)).toBe(seconds);
    }
  });

  it('gets its whole timeout when the standby that saw its last packets is lost', async () => {
    const { clock, fw1, fw2 } = await site();
    const stream = flowOf({ protocol: 17, timeoutSeconds: 40 });
    fw2.kernel.born(stream);
    await clock.advance(11_000);
    expect(fw1.kernel.get(stream)?.timeoutSeconds).toBeLessThan(60);
    fw2.losePower();
    fw2.connected = false;
    await clock.advance(11_000);
    expect(fw1.kernel.get(stream)?.timeoutSeconds).toBe(120);
  });

  it("is reported if the earlier connection's DESTROY comes after its SYN-ACK", async () => {
    const { clock, fw1, fw2 } = await site();
    const use = (natPort: number, spec = {}) =>
      flowOf({ natTo: '192.168.1.100', natPort, ...spec });
    fw2.kernel.born(use(5_001));
    await clock.advance(300);
    fw2.kernel.changed(use(5_001, { state: TIME_WAIT }));
    fw2.kernel.born(use(5_002, { state: 1, status: Status.confirmed }));
    fw2.kernel.changed(use(5_002, { state: 2, status: Status.confirmed | Status.seenReply }));
    fw2.kernel.emit(KernelEventKind.destroy, use(5_001, { state: TIME_WAIT }));
    fw2.kernel.changed(use(5_002));
    await clock.advance(500);
    for (const { kernel } of [fw1, fw2]) {
      expect(kernel.get(flowOf())).toMatchObject({ replyL4: use(5_002).replyL4, tcpState: 3 });
    }
  });

  it('stays when the early copy of an earlier connection with its tuple is withdrawn', async () => {
    const { clock, fw1, fw2 } = await site();
    const use = (natPort: number, state = 3) => flowOf({ natTo: '192.168.1.100', natPort, state });
    // A batch has just been proposed, so the next one has both the create and the delete.
    fw1.kernel.born(flowOf({ sport: 9 }));
    await clock.advance(1);
    fw1.kernel.born(use(5_001));
    fw1.kernel.born(flowOf({ sport: 8 }));
    await clock.advance(1);
    fw1.kernel.died(use(5_001, TIME_WAIT));
    // Capture looks the reported flow up, and that batch is applied meanwhile.
    const lookup = fw1.kernel.lookup.bind(fw1.kernel);
    fw1.kernel.lookup = async (...args) => {
      if (fw1.kernel.has(flowOf())) await new Promise((resolve) => clock.setTimer(300, resolve));
      return lookup(...args);
    };
    fw2.kernel.born(use(5_002));
    await clock.advance(1_000);
    expect(fw2.kernel.log.filter((it) => it.startsWith('delete'))).toEqual([]);
    expect(fw1.kernel.get(flowOf())?.replyL4).toBe(use(5_002).replyL4);
  });

  it('keeps the NAT port of a connection whose close is still being reported', async () => {
    const { cluster, clock, fw2 } = await site();
    const use = (sport: number, natPort: number, state = 3) =>
      flowOf({ sport, natTo: '192.168.1.100', natPort, state });
    fw2.kernel.born(use(1, 5_001));
    await clock.advance(200);
    fw2.kernel.born(use(3, 5_003));
    fw2.kernel.changed(use(1, 5_001));
    fw2.kernel.changed(use(1, 5_001, TIME_WAIT));
    fw2.kernel.needsRestore(use(1, 5_001, TIME_WAIT));
    fw2.kernel.born(use(1, 5_002));
    fw2.kernel.born(use(2, 5_001));
    await clock.advance(500);
    for (const { kernel } of cluster.nodes) expect(kernel.has(use(2, 5_001))).toBe(true);
  });

  it("stays if another flow of its report has got the NAT port of its tuple's earlier use", async () => {
    const { clock, fw1, fw2 } = await site();
    const use = (sport: number, natPort: number, state = 3) =>
      flowOf({ sport, natTo: '192.168.1.100', natPort, state });
    fw1.kernel.born(use(1, 5_001, TIME_WAIT));
    await clock.advance(200);
    // Four reports are in flight, so the next two flows share one.
    for (const sport of [11, 12, 13, 14]) fw2.kernel.born(use(sport, 6_000 + sport));
    const flows = [use(1, 5_002), use(2, 5_001)];
    for (const flow of flows) fw2.kernel.born(flow);
    await clock.advance(500);
    const ports = flows.map((flow) => fw1.kernel.get(flow)?.replyL4);
    expect(ports).toEqual(flows.map(({ replyL4 }) => replyL4));
  });

  it('stays closed if a look-up from before its close shows it open', async () => {
    const { cluster, clock, fw1, fw2 } = await site();
    fw2.kernel.born(flowOf({ sport: 9 }));
    await clock.advance(200);
    fw2.kernel.unobserved(flowOf());
    const lookup = fw2.kernel.lookup.bind(fw2.kernel);
    fw2.kernel.lookup = (flows, by, found) =>
      lookup(flows, by, (position, entry) => {
        if (entry.tcpState === 3) fw2.kernel.changed(flowOf({ state: TIME_WAIT }));
        found(position, entry);
      });
    cluster.takesDirect = false;
    fw1.kernel.born(flowOf({ state: 2, status: Status.confirmed | Status.seenReply }));
    await clock.advance(150);
    cluster.takesDirect = true;
    await clock.advance(500);
    for (const { kernel } of cluster.nodes) expect(kernel.get(flowOf())?.tcpState).toBe(TIME_WAIT);
  });

  it('replaces the connection that has just closed on its tuple, which had another NAT port', async () => {
    const { cluster, clock, fw2 } = await site();
    const use = (natPort: number, state = 3) => flowOf({ natTo: '192.168.1.100', natPort, state });
    fw2.kernel.born(use(5_001));
    await clock.advance(200);
    for (const port of [5_001, 5_002]) {
      fw2.kernel.changed(use(port, TIME_WAIT));
      fw2.kernel.needsRestore(use(port, TIME_WAIT));
      fw2.kernel.born(use(port + 1));
    }
    await clock.advance(500);
    const ports = cluster.nodes.map(({ kernel }) => kernel.get(flowOf())!.replyL4 & 0xffff);
    expect(ports).toEqual([5_003, 5_003, 5_003]);
    expect(fw2.kernel.log.filter((it) => it.startsWith('delete'))).toEqual([]);
  });

  it.each(['update', 'delete'])(
    "survives the %s of its tuple's earlier connection that races with its SYN",
    async (verb) => {
      const { clock, fw1, fw2 } = await site();
      const closed = flowOf({ state: TIME_WAIT });
      fw2.kernel.born(flowOf());
      await clock.advance(3_000);
      fw2.kernel.pause();
      if (verb === 'update') fw1.kernel.changed(closed);
      else fw1.kernel.died(closed);
      await clock.advance(1);
      fw2.kernel.born(flowOf({ state: 1, status: Status.confirmed }));
      fw2.kernel.resume();
      await clock.advance(500);
      expect(fw2.kernel.log.join()).toContain(verb);
      // An overwritten entry has passed the rest of its handshake without an event.
      expect(fw2.kernel.get(flowOf())?.tcpState).toBe(verb === 'update' ? 3 : 1);
      expect(fw1.kernel.get(flowOf())?.tcpState).toBe(verb === 'update' ? 3 : undefined);
    },
  );

  it('is not updated by a commit of the earlier connection, which had another NAT port', async () => {
    const { clock, fw1, fw2 } = await site();
    const use = (natPort: number, state = 3) => flowOf({ natTo: '192.168.1.100', natPort, state });
    fw2.kernel.born(use(5_001));
    await clock.advance(200);
    fw2.kernel.unobserved(use(5_002));
    const entry = fw2.kernel.get(flowOf())!;
    fw1.kernel.changed(use(5_001, FIN_WAIT));
    await clock.advance(200);
    expect(entry.tcpState).toBe(3);
  });

  it('becomes ASSURED in a kernel that has refused an earlier status', async () => {
    const { clock, fw2, fw3 } = await site();
    const status = Status.confirmed | Status.seenReply;
    fw2.kernel.born(flowOf({ state: 2, status }));
    await clock.advance(200);
    const refusals = [EBUSY];
    fw3.kernel.refuses = () => refusals.pop() ?? 0;
    fw2.kernel.changed(flowOf({ status }));
    await clock.advance(200);
    fw2.kernel.changed(flowOf());
    await clock.advance(200);
    expect([refusals, fw3.kernel.get(flowOf())!.status]).toEqual([[], flowOf().status]);
  });

  it("yields to the active node's flow with the same NAT port, which is counted", async () => {
    const { cluster, clock, fw1, fw2 } = await site();
    fw1.kernel.born(nat(1));
    fw2.kernel.born(nat(2));
    await clock.advance(500);
    for (const { kernel } of cluster.nodes) {
      expect([kernel.has(nat(1)), kernel.has(nat(2))]).toEqual([true, false]);
    }
    expect(fw1.replicator.dependencies.counters.relayConflicts).toEqual({ reply: 1 });
  });
});

describe('a flow with attributes that its later events lack', () => {
  const SEQ_ADJUST = 0x40;
  const bare = (spec = {}) => flowOf({ status: flowOf().status | SEQ_ADJUST, ...spec });
  const shifted = (correctionPosition: number, spec = {}) => {
    const flow = bare(spec);
    flow.attributes |= FlowAttribute.sequenceAdjustOriginal;
    Object.assign(flow.sequenceAdjustOriginal, {
      correctionPosition,
      offsetAfter: correctionPosition,
    });
    return flow;
  };

  it('is closed by a standby', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(shifted(1));
    await clock.advance(3_000);
    fw2.kernel.changed(bare({ state: TIME_WAIT }));
    await clock.advance(500);
    expect(fw1.kernel.get(flowOf())?.tcpState).toBe(TIME_WAIT);
  });

  it('keeps the sequence offsets that a helper has changed since its record', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(shifted(1));
    await clock.advance(1);
    fw1.kernel.unobserved(shifted(9));
    fw2.kernel.changed(bare({ state: FIN_WAIT }));
    await clock.advance(1);
    expect(fw1.kernel.get(flowOf())).toMatchObject({
      tcpState: FIN_WAIT,
      sequenceAdjustOriginal: { offsetAfter: 9 },
    });
  });

  it('follows the log again when its last change is committed', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(shifted(1, { state: 2 }));
    await clock.advance(200);
    fw1.kernel.changed(bare());
    await clock.advance(3_000);
    fw2.kernel.vanished(flowOf());
    await Promise.all([fw2.replicator.resyncNow(), clock.advance(50)]);
    expect(fw2.kernel.has(flowOf())).toBe(true);
  });

  it('is logged although the active kernel refuses its helper', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.refuses = (_, { attributes }) => (attributes & FlowAttribute.helper ? 95 : 0);
    fw2.kernel.born(flowOf({ helper: 'ftp' }));
    await clock.advance(500);
    expect(fw1.table.size).toBe(1);
  });

  it("keeps an operator's mark", async () => {
    const { cluster, clock, fw1, fw2 } = await site();
    cluster.drops = () => true;
    fw1.kernel.born(flowOf({ mark: 1 }));
    await writeOrder(fw1.replicator.parts.firewall, [flowOf()], 2);
    await clock.advance(1);
    fw2.kernel.changed(flowOf({ mark: 1, state: FIN_WAIT }));
    await clock.advance(1);
    expect(fw1.kernel.get(flowOf())).toMatchObject({ mark: 2, tcpState: FIN_WAIT });
  });
});
