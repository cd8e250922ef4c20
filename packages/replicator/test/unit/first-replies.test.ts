import { describe, expect, it } from 'vitest';
import { replicationDefaults } from '../../src/base/options.ts';
import { KernelEventKind } from '../../src/base/ports.ts';
import { FakeCluster } from '../support/fake-cluster.ts';
import { type FlowSpec, flowOf, Status } from '../support/flows.ts';

const [SYN_SENT, SYN_RECV, FIN_WAIT] = [1, 2, 4];
const request = (spec: FlowSpec = {}) =>
  flowOf({ status: Status.confirmed, state: SYN_SENT, ...spec });
const natRequest = (sport: number) =>
  request({ sport, natTo: '192.168.1.100', natPort: 5_000, status: Status.srcNat });

/** fw1 is active. */
async function site(mode = 'async') {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  cluster.takesDirect = true;
  for (const node of cluster.nodes) {
    await node.start({ replication: { ...replicationDefaults, asymmetric: true, default: mode } });
  }
  const [fw1, fw2, fw3] = [cluster.node('fw1'), cluster.node('fw2'), cluster.node('fw3')];
  await cluster.clock.advance(500);
  fw1.setVrrp('MASTER');
  await cluster.clock.advance(1_000);
  return { cluster, clock: cluster.clock, fw1, fw2, fw3 };
}

describe('a SYN-ACK on asymmetric paths', () => {
  it('waits past the deadline for its flow, without which it would be dropped', async () => {
    const { clock, fw2, fw3 } = await site();
    fw3.kernel.born(request());
    fw3.kernel.pause();
    const id = fw2.arrivals.holdReplyTo(request());
    await clock.advance(900);
    expect(fw2.arrivals.released).toEqual([]);
    fw3.kernel.resume();
    await clock.advance(50);
    expect([fw2.arrivals.released, fw2.kernel.has(request())]).toEqual([[id], true]);
  });

  it('gets its flow when a frozen daemon runs again, before its deadline releases it', async () => {
    const { clock, fw2, fw3 } = await site();
    fw3.kernel.born(request());
    fw3.kernel.pause();
    const id = fw2.arrivals.holdReplyTo(request());
    clock.freeze(3_000);
    await clock.advance(5);
    expect(fw2.arrivals.released).toEqual([]);
    fw3.kernel.resume();
    await clock.advance(5);
    expect([fw2.arrivals.released, fw2.kernel.has(request())]).toEqual([[id], true]);
  });

  it('is released by a thread whose timers are always late', async () => {
    const { clock, fw2, fw3 } = await site();
    fw3.kill();
    const id = fw2.arrivals.holdReplyTo(request());
    for (let turn = 0; turn < 2; turn += 1) {
      clock.freeze(2_000);
      await clock.advance(0);
    }
    expect(fw2.arrivals.released).toEqual([id]);
  });

  it.each([
    ['async', 1],
    ['none', 0],
  ])('in mode %s advances the entry of a full kernel, and makes %i rows', async (mode, rows) => {
    const { clock, fw1, fw2, fw3 } = await site(mode);
    fw3.kernel.born(request());
    fw3.kernel.entriesMax = 1;
    fw2.arrivals.holdReplyTo(request());
    await clock.advance(1);
    expect([fw3.kernel.get(request())?.tcpState, fw1.table.size]).toEqual([SYN_RECV, rows]);
  });

  it('is released after a second if its flow is not found, and at the deadline if it can pass', async () => {
    const { clock, fw1, fw2, fw3 } = await site();
    fw3.kill();
    fw1.kernel.born(natRequest(1));
    const [unknown, claimed, datagram] = [request(), natRequest(1), flowOf({ protocol: 17 })].map(
      (flow) => fw2.arrivals.holdReplyTo(flow),
    );
    await clock.advance(replicationDefaults.syncDeadlineMs + 1);
    expect(fw2.arrivals.released).toEqual([claimed, datagram]);
    await clock.advance(1_000 - replicationDefaults.syncDeadlineMs);
    expect(fw2.arrivals.released).toEqual([claimed, datagram, unknown]);
    expect(fw2.counters.asymmetricLate).toBe(3);
  });

  it('with SNAT waits past the deadline for the firewall whose entry would drop the ACK', async () => {
    const { clock, fw2, fw3 } = await site();
    fw3.kernel.born(natRequest(1));
    // The query only reads, so fw3 answers it. The claim has to write.
    fw3.kernel.pause();
    const id = fw2.arrivals.holdReplyTo(natRequest(1));
    await clock.advance(900);
    expect([fw2.arrivals.released, fw3.kernel.get(natRequest(1))?.tcpState]).toEqual([
      [],
      SYN_SENT,
    ]);
    fw3.kernel.resume();
    await clock.advance(1);
    expect([fw2.arrivals.released, fw3.kernel.get(natRequest(1))?.tcpState]).toEqual([
      [id],
      SYN_RECV,
    ]);
  });

  it('with SNAT is released at the deadline if the holder saw the SYN itself', async () => {
    const { clock, fw2, fw3 } = await site();
    fw3.kill();
    fw2.kernel.born(natRequest(1));
    const id = fw2.arrivals.holdReplyTo(natRequest(1));
    await clock.advance(replicationDefaults.syncDeadlineMs - 1);
    expect(fw2.arrivals.released).toEqual([]);
    await clock.advance(2);
    expect(fw2.arrivals.released).toEqual([id]);
  });

  it('starts an entry again that is closing only on the firewall that has ignored the SYN', async () => {
    const { clock, fw1, fw2, fw3 } = await site();
    fw3.kernel.unobserved(flowOf({ state: FIN_WAIT }));
    const id = fw2.arrivals.holdReplyTo(flowOf());
    await clock.advance(20);
    expect(fw2.arrivals.released).toEqual([id]);
    expect([fw1, fw3].map(({ kernel }) => kernel.get(flowOf())?.tcpState)).toEqual([
      SYN_RECV,
      SYN_RECV,
    ]);
  });

  it("starts it again if the holder's own entry is still that of the open connection", async () => {
    const { cluster, clock, fw1, fw2, fw3 } = await site();
    fw1.kernel.born(flowOf());
    await clock.advance(200);
    // The report of this close is still on its way.
    fw3.kernel.unobserved(flowOf({ state: FIN_WAIT }));
    fw2.arrivals.holdReplyTo(flowOf());
    await clock.advance(1);
    expect(fw3.kernel.get(flowOf())?.tcpState).toBe(SYN_RECV);
    await clock.advance(500);
    expect(cluster.nodes.map(({ kernel }) => kernel.has(flowOf()))).toEqual([true, true, true]);
  });
});

describe('a SYN-ACK of a connection that reuses a tuple', () => {
  const statesOf = ({ nodes }: FakeCluster) =>
    nodes.map(({ kernel }) => kernel.get(flowOf())?.tcpState);

  it('is not closed by a late event of the earlier connection', async () => {
    const { cluster, clock, fw1, fw2, fw3 } = await site();
    fw1.kernel.born(flowOf());
    await clock.advance(200);
    // fw3 has seen the close, and reads its event late.
    const closed = flowOf({ state: FIN_WAIT });
    fw3.kernel.unobserved(closed);
    fw3.kernel.late = new Promise((resolve) => void clock.setTimer(50, resolve));
    clock.setTimer(49, () => fw3.kernel.emit(KernelEventKind.update, closed));
    fw1.kernel.born(request());
    const id = fw2.arrivals.holdReplyTo(request());
    await clock.advance(95);
    expect([fw2.arrivals.released, statesOf(cluster)]).toEqual([[id], Array(3).fill(SYN_RECV)]);
    fw1.kernel.changed(flowOf());
    await clock.advance(500);
    expect(statesOf(cluster)).toEqual([3, 3, 3]);
  });

  it('needs no commit', async () => {
    const { cluster, clock, fw1, fw2, fw3 } = await site();
    fw1.kernel.born(flowOf({ state: FIN_WAIT }));
    await clock.advance(200);
    cluster.drops = () => true;
    fw3.kernel.born(request());
    const id = fw2.arrivals.holdReplyTo(request());
    await clock.advance(1);
    expect([fw2.arrivals.released, statesOf(cluster)]).toEqual([[id], Array(3).fill(SYN_RECV)]);
  });

  it('replaces a handshake with another NAT port, whose close no firewall has reported', async () => {
    const { cluster, clock, fw2, fw3 } = await site();
    const use = (natPort: number) =>
      request({ natTo: '192.168.1.100', natPort, status: Status.srcNat });
    for (const natPort of [5_001, 5_002]) {
      fw2.kernel.born(use(natPort));
      fw3.arrivals.holdReplyTo(use(natPort));
      await clock.advance(50);
    }
    await clock.advance(500);
    const ports = cluster.nodes.map(({ kernel }) => kernel.get(flowOf())!.replyL4 & 0xffff);
    expect(ports).toEqual([5_002, 5_002, 5_002]);
  });

  it('does not wait for a slow firewall that sees none of its packets', async () => {
    const { cluster, clock, fw1, fw2, fw3 } = await site();
    fw1.kernel.born(flowOf({ state: FIN_WAIT }));
    await clock.advance(200);
    fw3.kernel.late = new Promise((resolve) => void clock.setTimer(900, resolve));
    fw1.kernel.born(request());
    const id = fw2.arrivals.holdReplyTo(request());
    await clock.advance(1);
    expect(fw2.arrivals.released).toEqual([id]);
    await clock.advance(950);
    expect([fw2.arrivals.released, statesOf(cluster)]).toEqual([[id], Array(3).fill(SYN_RECV)]);
    expect(fw2.counters.asymmetricLate).toBe(0);
  });
});

describe('a refusal on asymmetric paths', () => {
  it('gets a short-lived copy of its flow, and changes no other kernel and no table', async () => {
    const { cluster, clock, fw1, fw2, fw3 } = await site();
    fw3.kernel.born(natRequest(1));
    const id = fw1.refusals.holdReplyTo(natRequest(1));
    await clock.advance(1);
    expect(fw1.refusals.released).toEqual([id]);
    expect(fw1.kernel.get(natRequest(1))).toMatchObject({ tcpState: SYN_SENT, timeoutSeconds: 1 });
    await clock.advance(500);
    expect([fw2.kernel.log, fw3.kernel.log]).toEqual([[], []]);
    expect(cluster.nodes.map(({ table }) => table.size)).toEqual([0, 0, 0]);
  });

  it('passes without a question if this kernel has the flow', async () => {
    const { clock, fw1, fw2 } = await site();
    fw2.kill();
    fw1.kernel.born(request());
    const id = fw1.refusals.holdReplyTo(request());
    await clock.advance(1);
    expect(fw1.refusals.released).toEqual([id]);
  });

  it('gets no copy if two firewalls have handed out its port', async () => {
    const { clock, fw1, fw2, fw3 } = await site();
    fw1.kernel.born(natRequest(1));
    fw2.kernel.born(natRequest(2));
    const id = fw3.refusals.holdReplyTo(natRequest(1));
    await clock.advance(1);
    expect([fw3.refusals.released, fw3.kernel.log]).toEqual([[id], []]);
  });

  it('gets no copy of a replied flow', async () => {
    const { clock, fw1, fw2 } = await site();
    fw2.kernel.unobserved(flowOf());
    fw1.refusals.holdReplyTo(flowOf());
    await clock.advance(1);
    expect(fw1.kernel.log).toEqual([]);
  });

  it('is released at the deadline if a firewall does not answer', async () => {
    const { clock, fw1, fw2 } = await site();
    fw2.kill();
    const id = fw1.refusals.holdReplyTo(request());
    await clock.advance(replicationDefaults.syncDeadlineMs - 1);
    expect(fw1.refusals.released).toEqual([]);
    await clock.advance(2);
    expect(fw1.refusals.released).toEqual([id]);
  });
});

describe('a bare ACK on asymmetric paths', () => {
  it('gets the flow of a SYN that another firewall has passed', async () => {
    const { clock, fw2, fw3 } = await site();
    fw3.kernel.born(request());
    const id = fw2.challenges.holdReplyTo(request());
    await clock.advance(1);
    expect([fw2.challenges.released, fw2.kernel.has(request())]).toEqual([[id], true]);
  });

  it.each([
    ['open', flowOf()],
    ['closing', flowOf({ state: FIN_WAIT })],
  ])('does not bring back a deleted flow that is still %s in another kernel', async (_, flow) => {
    const { clock, fw1, fw2, fw3 } = await site();
    fw3.kernel.unobserved(flow);
    const id = fw2.challenges.holdReplyTo(flow);
    await clock.advance(1);
    expect([fw2.challenges.released, fw1.kernel.log, fw2.kernel.log]).toEqual([[id], [], []]);
  });
});
