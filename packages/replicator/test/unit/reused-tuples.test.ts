import { ConntrackTcpFlag } from '@raftwall/netlink/constants';
import { describe, expect, it } from 'vitest';
import { replicationDefaults } from '../../src/base/options.ts';
import { Reason } from '../../src/replication/data-thread/planner/plan-facts.ts';
import { activeCluster, FakeCluster } from '../support/fake-cluster.ts';
import { flowOf, Status } from '../support/flows.ts';

const [SYN_SENT, SYN_RECV, ESTABLISHED, FIN_WAIT, TIME_WAIT] = [1, 2, 3, 4, 7];
const use = (natPort: number, spec = {}) => flowOf({ natTo: '192.168.1.100', natPort, ...spec });
const syn = (natPort: number, spec = {}) =>
  use(natPort, { state: SYN_SENT, status: Status.confirmed | Status.srcNat, ...spec });

/** fw1 is active, and packets pass the standbys too. */
async function site() {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  cluster.takesDirect = true;
  for (const node of cluster.nodes)
    await node.start({ replication: { ...replicationDefaults, asymmetric: true } });
  const [fw1, fw2, fw3] = cluster.nodes;
  await cluster.clock.advance(500);
  fw1.setVrrp('MASTER');
  await cluster.clock.advance(2_000);
  const reconnect = (node) => {
    node.connected = true;
    node.catchUp();
  };
  return { clock: cluster.clock, fw1, fw2, fw3, reconnect };
}

/** fw2 has the VIPs and a closed entry, and missed the commit of the tuple's next connection. */
async function masterThatLags() {
  const cluster = await activeCluster();
  const [fw1, fw2] = cluster.nodes;
  const earlier = use(5_000, { state: TIME_WAIT, timeoutSeconds: 0 });
  fw2.setMastering(true);
  await cluster.clock.advance(100);
  fw2.connected = false;
  fw2.kernel.unobserved(earlier);
  fw1.kernel.born(use(5_000));
  await cluster.clock.advance(200);
  const catchUp = () => {
    fw2.connected = true;
    fw2.catchUp();
  };
  return { clock: cluster.clock, fw2, earlier, catchUp };
}

/** All nodes have one clock. Events keep this one from counting as frozen. */
function freezeOthers(clock, { kernel }, ms: number) {
  for (let sport = 1; sport <= ms / 500; sport += 1) {
    clock.freeze(500);
    kernel.born(flowOf({ sport }));
  }
}

describe('an open connection is not ended', () => {
  it.each([
    ['closed', TIME_WAIT],
    ['closing', FIN_WAIT],
  ])("by a frozen daemon's old events of one that is %s", async (_, state) => {
    const { clock, fw1, fw3, reconnect } = await site();
    fw3.connected = false;
    freezeOthers(clock, fw1, 2_000);
    fw1.kernel.born(use(5_000));
    fw3.kernel.born(use(5_000, { state: SYN_RECV, status: Status.confirmed | Status.seenReply }));
    fw3.kernel.changed(use(5_000, { state }));
    await clock.advance(300);
    reconnect(fw3);
    await clock.advance(1_000);
    expect(fw1.kernel.get(flowOf())?.tcpState).toBe(ESTABLISHED);
  });

  it.each([5, 1])(
    "by a frozen daemon's open one, whose last packet is up to %i s older",
    async (seconds) => {
      const { clock, fw1, fw3, reconnect } = await site();
      fw3.connected = false;
      freezeOthers(clock, fw1, 9_000);
      fw1.kernel.born(use(5_001));
      fw3.kernel.born(use(5_000, { timeoutSeconds: 432_000 }));
      fw3.kernel.get(flowOf())!.timeoutSeconds -= seconds;
      await clock.advance(300);
      reconnect(fw3);
      await clock.advance(1_000);
      for (const { kernel } of [fw1, fw3])
        expect(kernel.get(flowOf())).toMatchObject({ replyL4: use(5_001).replyL4 });
    },
  );

  it.each([
    [5, 1_000],
    [1, 200],
  ])(
    'by an entry that a restarted daemon finds, whose last packet is up to %i s old',
    async (seconds, ageMs) => {
      const { clock, fw1, fw3 } = await site();
      fw3.kill();
      await clock.advance(5_000);
      fw1.kernel.born(use(5_001));
      await clock.advance(ageMs);
      fw3.kernel.unobserved(use(5_000, { timeoutSeconds: 432_000 - seconds }));
      await fw3.start({ replication: { ...replicationDefaults, asymmetric: true } });
      await clock.advance(3_000);
      for (const { kernel } of [fw1, fw3])
        expect(kernel.get(flowOf())).toMatchObject({ replyL4: use(5_001).replyL4 });
    },
  );

  it('by a firewall that was cut off, missed the close of the earlier one, and gets a snapshot', async () => {
    const { clock, fw1, fw3 } = await site();
    fw3.connected = false;
    fw3.kernel.born(use(5_000));
    await clock.advance(500);
    fw1.kernel.born(use(5_001));
    await clock.advance(500);
    // Its record is refused while the table is being replaced.
    const content = (async function* () {
      await new Promise((resolve) => clock.setTimer(500, resolve));
      yield* fw1.machine.snapshot();
    })();
    fw3.deaf = fw3.connected = true;
    await Promise.all([fw3.machine.restore(fw1.snapshotMeta(), content), clock.advance(600)]);
    fw3.deaf = false;
    fw3.catchUp();
    await clock.advance(3_000);
    for (const { kernel } of [fw1, fw3])
      expect(kernel.get(flowOf())).toMatchObject({ replyL4: use(5_001).replyL4 });
  });

  it("by the earlier one's DESTROY on a MASTER that has the commit, and has yet to write it", async () => {
    const { clock, fw2, earlier, catchUp } = await masterThatLags();
    // The create waits for this command.
    fw2.kernel.pause();
    void fw2.replicator.first.parts.kernel.order(Reason.movedAway, [earlier]);
    catchUp();
    await clock.advance(1);
    fw2.kernel.died(earlier);
    fw2.kernel.resume();
    await clock.advance(200);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(ESTABLISHED);
  });

  it("by a command for the earlier one's entry on that MASTER", async () => {
    const { clock, fw2, earlier, catchUp } = await masterThatLags();
    void fw2.replicator.first.parts.kernel.order(Reason.movedAway, [earlier]);
    catchUp();
    await clock.advance(200);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(ESTABLISHED);
  });

  it("by the earlier one's entry in a dump of that MASTER", async () => {
    const { clock, fw2, catchUp } = await masterThatLags();
    fw2.kernel.duringDump = catchUp;
    void fw2.replicator.first.parts.resync.run('promotion', 'inspect');
    await clock.advance(200);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(ESTABLISHED);
  });

  it('by a late close, if its SYN-ACK has met the established entry of the earlier one', async () => {
    const { clock, fw1, fw2, fw3, reconnect } = await site();
    fw1.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw3.connected = false;
    fw3.kernel.changed(use(5_000, { state: TIME_WAIT }));
    await clock.advance(200);
    const id = fw2.arrivals.holdReplyTo(use(5_000));
    await clock.advance(300);
    reconnect(fw3);
    await clock.advance(1_000);
    expect(fw2.arrivals.released).toEqual([id]);
    expect([fw1, fw2].map(({ kernel }) => kernel.get(flowOf())?.tcpState)).toEqual([3, 3]);
  });
});

describe("the row of a tuple's earlier connection", () => {
  it('does not take the place of a handshake that has just begun', async () => {
    const { clock, fw1, fw2, reconnect } = await site();
    fw2.connected = false;
    fw1.kernel.born(use(5_000));
    await clock.advance(200);
    fw2.kernel.born(syn(5_001));
    reconnect(fw2);
    await clock.advance(50);
    expect(fw2.kernel.get(flowOf())).toMatchObject({ replyL4: syn(5_001).replyL4 });
  });

  it('does not replace the next connection on a node that has just restarted', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw2.kill();
    await fw2.start({ replication: { ...replicationDefaults, asymmetric: true } });
    await clock.advance(500);
    fw2.kernel.died(use(5_000, { state: TIME_WAIT }));
    fw2.kernel.born(use(5_001));
    await clock.advance(2_000);
    for (const { kernel } of [fw1, fw2])
      expect(kernel.get(flowOf())).toMatchObject({ replyL4: use(5_001).replyL4 });
  });

  it('is not written in a loop while events are lost', async () => {
    const { clock, fw1, fw2, reconnect } = await site();
    fw2.connected = false;
    fw1.kernel.born(use(5_000));
    await clock.advance(200);
    fw2.kernel.overrun();
    fw2.kernel.unobserved(use(5_001));
    let creates = 0;
    fw2.kernel.refuses = (verb) => (verb === 'create' && ++creates > 20 ? 22 : 0);
    reconnect(fw2);
    await clock.advance(1);
    expect(creates).toBeGreaterThan(0);
    expect(creates).toBeLessThan(10);
  });

  it('does not replace the next connection if that began while events were lost', async () => {
    const { clock, fw2, reconnect } = await site();
    fw2.connected = false;
    fw2.kernel.born(use(5_000));
    await clock.advance(1);
    fw2.kernel.overrun();
    fw2.kernel.unobserved(use(5_001));
    fw2.kernel.overrun(0);
    await clock.advance(500);
    reconnect(fw2);
    await clock.advance(2_000);
    expect(fw2.kernel.get(flowOf())).toMatchObject({ replyL4: use(5_001).replyL4 });
  });

  it('does not close the next connection at its commit while events are lost', async () => {
    const { clock, fw1, fw2 } = await site();
    fw2.kernel.born(use(5_000));
    await clock.advance(5);
    fw2.kernel.changed(use(5_000, { state: 4 }));
    await clock.advance(5);
    fw2.kernel.overrun();
    fw2.kernel.unobserved(use(5_000));
    fw1.kernel.changed(use(5_000, { state: 7 }));
    await clock.advance(500);
    expect(fw2.kernel.get(flowOf())).toMatchObject({ tcpState: 3 });
  });

  it('does not make the next connection look stale while events are lost', async () => {
    const { clock, fw2 } = await site();
    fw2.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw2.kernel.overrun();
    await clock.advance(200);
    fw2.kernel.unobserved(use(5_001));
    // As a resync does whose dump has the earlier connection.
    fw2.replicator.first.parts.applier.note('movedAway', fw2.table.find(use(5_000)));
    await clock.advance(500);
    fw2.kernel.overrun(0);
    await clock.advance(2_000);
    expect(fw2.kernel.get(flowOf())).toMatchObject({ replyL4: use(5_001).replyL4 });
  });
});

describe('a connection that a resync finds under the row of an earlier one', () => {
  it('is not reported if its tuple has yet another one by then', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw2.kernel.unobserved(use(5_001));
    fw2.kernel.duringDump = () => fw2.kernel.unobserved(use(5_002));
    await Promise.all([fw2.replicator.resyncNow(), clock.advance(20)]);
    expect(fw1.kernel.get(flowOf())).not.toMatchObject({ replyL4: use(5_001).replyL4 });
  });

  it('keeps its window check until the active node has it', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(use(5_000));
    await clock.advance(3_000);
    fw2.connected = false;
    fw2.table.setLocalFlags(fw2.table.find(flowOf()), 0);
    fw2.kernel.unobserved(use(5_001));
    await Promise.all([fw2.replicator.resyncNow(), clock.advance(20)]);
    expect(fw2.kernel.get(flowOf())).toMatchObject({ replyL4: use(5_001).replyL4 });
    expect(fw2.kernel.log).not.toContain('excuse 40000');
  });
});

it("a handshake that reuses the entry of a deleted row is a MASTER's new flow", async () => {
  const { clock, fw1, fw2 } = await site();
  fw1.kernel.born(use(5_000));
  await clock.advance(3_000);
  fw2.setMastering(true);
  fw1.kernel.died(use(5_000, { state: TIME_WAIT }));
  await clock.advance(500);
  fw2.kernel.changed(use(5_000, { state: SYN_RECV }));
  fw2.kernel.changed(use(5_000));
  await clock.advance(1);
  fw2.setMastering(false);
  await clock.advance(3_000);
  for (const { kernel } of [fw1, fw2]) expect(kernel.get(flowOf())?.tcpState).toBe(ESTABLISHED);
});

it('a reused tuple counts as established if a firewall cannot be asked', async () => {
  const { clock, fw1, fw2, fw3 } = await site();
  fw3.connected = false;
  await clock.advance(500);
  fw1.kernel.unobserved(use(5_000, { state: FIN_WAIT }));
  fw2.arrivals.holdReplyTo(use(5_000));
  await clock.advance(300);
  expect(fw1.kernel.get(flowOf())?.tcpState).toBe(ESTABLISHED);
});

it('a reply is not delivered to another client, whose SYN has just got its NAT port', async () => {
  const { clock, fw2, fw3 } = await site();
  const [first, other] = [{ sport: 1 }, { sport: 2 }];
  fw3.kernel.born(use(5_001, other));
  fw3.kernel.changed(use(5_001, { ...other, state: TIME_WAIT }));
  fw2.kernel.born(syn(5_000, first));
  fw2.kernel.pause();
  const id = fw2.arrivals.holdReplyTo(syn(5_000, first));
  fw3.kernel.pause();
  await clock.advance(0);
  fw3.kernel.died(use(5_001, { ...other, state: TIME_WAIT }));
  fw3.kernel.born(syn(5_000, other));
  fw2.kernel.resume();
  fw3.kernel.resume();
  await clock.advance(10);
  expect([fw2.arrivals.released, fw2.arrivals.dropped]).toEqual([[], [id]]);
});

it('a standby gets the NAT port of a row that is replaced while its kernel creates the earlier one', async () => {
  const cluster = await activeCluster();
  const [fw1, fw2] = cluster.nodes;
  fw2.kernel.pause();
  fw1.kernel.born(use(5_000));
  await cluster.clock.advance(200);
  fw1.kernel.unobserved(use(5_001));
  await Promise.all([fw1.replicator.resyncNow(), cluster.clock.advance(200)]);
  fw2.kernel.resume();
  await cluster.clock.advance(10);
  expect(fw2.kernel.get(flowOf())).toMatchObject({ replyL4: use(5_001).replyL4 });
});

it("a flow gets its NAT port on a standby if the same batch gives that port's former tuple another one", async () => {
  const cluster = await activeCluster();
  const [fw1, fw2] = cluster.nodes;
  const [next, moved] = [use(5_000, { sport: 2 }), use(5_001, { sport: 1 })];
  fw1.kernel.born(use(5_000, { sport: 1 }));
  await cluster.clock.advance(200);
  fw1.kernel.vanished(moved);
  for (const flow of [next, moved]) fw1.kernel.unobserved(flow);
  await Promise.all([fw1.replicator.resyncNow(), cluster.clock.advance(200)]);
  expect([next, moved].map((it) => fw2.kernel.get(it)?.replyL4)).toEqual([
    next.replyL4,
    moved.replyL4,
  ]);
});

it.each(['before', 'after'])(
  'a firewall drops a reply that comes %s its flow has lost a clash',
  async (time) => {
    const { clock, fw2, fw3 } = await site();
    const [first, other] = [1, 2].map((sport) => syn(5_000, { sport }));
    fw2.kernel.born(first);
    fw3.kernel.pause();
    fw2.arrivals.holdReplyTo(first);
    await clock.advance(0);
    fw3.kernel.born(other);
    fw3.kernel.resume();
    if (time === 'after') await clock.advance(10);
    const id = fw3.arrivals.holdReplyTo(other);
    await clock.advance(10);
    expect([fw3.arrivals.released, fw3.arrivals.dropped]).toEqual([[], [id]]);
  },
);

it("a resync does not report the earlier connection's entry while the row is being written", async () => {
  const { clock, fw1, fw2, reconnect } = await site();
  fw2.connected = false;
  fw1.kernel.born(use(5_001));
  await clock.advance(200);
  fw2.kernel.unobserved(use(5_000));
  fw2.kernel.pause();
  reconnect(fw2);
  await clock.advance(1);
  const resync = fw2.replicator.resyncNow();
  await clock.advance(1);
  fw2.kernel.resume();
  await Promise.all([resync, clock.advance(1_000)]);
  for (const { kernel } of [fw1, fw2])
    expect(kernel.get(flowOf())?.replyL4).toBe(use(5_001).replyL4);
});

it('a SYN can replace the copies of a connection that an RST has closed', async () => {
  const { clock, fw1, fw2, fw3 } = await site();
  fw1.kernel.born(use(5_000));
  await clock.advance(3_000);
  fw2.kernel.changed(use(5_000, { state: 8 }));
  await clock.advance(500);
  const { closeInit } = ConntrackTcpFlag;
  for (const { kernel } of [fw1, fw3])
    expect(kernel.get(flowOf()).tcpFlagsOriginal & closeInit).toBe(closeInit);
});
