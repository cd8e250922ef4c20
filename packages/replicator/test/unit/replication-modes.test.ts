import { describe, expect, it } from 'vitest';
import {
  captureDefaults,
  type FlowMatch,
  type ReplicationOptions,
  replicationDefaults,
} from '../../src/base/options.ts';
import { TrackAge } from '../../src/cluster/role/rank.ts';
import { ReplicationRules } from '../../src/replication/flows/replication-rules.ts';
import { site as copyingSite } from '../support/copying-site.ts';
import { FakeCluster } from '../support/fake-cluster.ts';
import { established, type FlowSpec, flowOf, Status } from '../support/flows.ts';

const [SYN_SENT, SYN_RECV, TIME_WAIT] = [1, 2, 7];
const syn = { status: Status.confirmed, state: SYN_SENT };
const synAck = { status: Status.confirmed | Status.seenReply, state: SYN_RECV, timeoutSeconds: 60 };
const any: FlowMatch = { protocols: [], ports: [], prefixes: [], zones: [], marks: [] };

/** Three nodes with these options; fw1 is active. */
async function site(options: Partial<ReplicationOptions>, capture = captureDefaults) {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  for (const node of cluster.nodes) {
    await node.start({ capture, replication: { ...replicationDefaults, ...options } });
  }
  await cluster.clock.advance(500);
  const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
  fw1.setVrrp('MASTER');
  await cluster.clock.advance(300);
  return { cluster, clock: cluster.clock, fw1, fw2 };
}

describe('rules', () => {
  const modeOf = (match: Partial<FlowMatch>, spec: FlowSpec, change: object = {}) => {
    const rules = [{ match: { ...any, ...match }, mode: 'none', afterMs: 1 } as const];
    const flow = Object.assign(flowOf(spec), change);
    return new ReplicationRules({ ...replicationDefaults, rules }).of(flow).mode;
  };
  const ports = [{ first: 20, last: 22 }];

  it.each<[string, Partial<FlowMatch>, FlowSpec, object, boolean]>([
    ['a port in the range', { ports }, { dport: 22 }, {}, true],
    ['a port outside it', { ports }, { dport: 23 }, {}, false],
    ['the port after DNAT', { ports }, { dport: 2222 }, { replyL4: 22 << 16 }, true],
    ["the client's port", { ports }, { sport: 22, dport: 80 }, {}, false],
    ['an ICMP type and code that equal a port', { ports }, { protocol: 1, dport: 22 }, {}, false],
    ['a port of another protocol', { ports, protocols: [17] }, { dport: 22 }, {}, false],
    ['a NAT address', { prefixes: ['10.9.0.0/16'] }, { natTo: '10.9.0.1' }, {}, true],
    ['another prefix', { prefixes: ['10.9.0.0/16'] }, {}, {}, false],
    ['a zone', { zones: [3] }, {}, { zone: 3 }, true],
    ['another zone', { zones: [3] }, {}, {}, false],
    ['a masked mark', { marks: [{ value: 2, mask: 2 }] }, { mark: 3 }, {}, true],
    ['no mark', { marks: [{ value: 2, mask: 2 }] }, {}, {}, false],
  ])('%s', (_, match, spec, change, matches) => {
    expect(modeOf(match, spec, change)).toBe(matches ? 'none' : 'async');
  });

  it('the first match wins', () => {
    const rules = (['sync', 'none'] as const).map((mode) => ({ match: any, mode, afterMs: 1 }));
    expect(new ReplicationRules({ ...replicationDefaults, rules }).of(flowOf()).mode).toBe('sync');
  });
});

describe('none', () => {
  it('neither events nor a resync replicate the flow, and it is no difference', async () => {
    const { clock, fw1 } = await site({ default: 'none' });
    fw1.kernel.born(flowOf());
    await clock.advance(31_000);
    expect(fw1.table.size).toBe(0);
    const round = await fw1.replicator.first.parts.resync.run('verify', 'inspect');
    expect(round?.found?.count).toBe(0);
  });
});

describe('delayed', () => {
  const delayed = { default: 'delayed', afterMs: 3_000 } as const;

  it('a flow is replicated after its delay as it is then, and not by a resync before', async () => {
    const { clock, fw1, fw2 } = await site(delayed);
    fw1.kernel.born(flowOf(syn));
    fw1.kernel.changed(flowOf(synAck));
    fw1.kernel.changed(flowOf({ mark: 7 }));
    await Promise.all([fw1.replicator.resyncNow(), clock.advance(2_990)]);
    expect(fw1.table.size).toBe(0);
    await clock.advance(100);
    expect(fw2.kernel.get(flowOf())).toMatchObject({ mark: 7, status: established });
  });

  it('flows that close in time cost no look-up and no log entry, also while they are in TIME_WAIT', async () => {
    const { clock, fw1 } = await site(delayed);
    const [closed, reset] = [{ sport: 1 }, { sport: 2 }];
    for (const spec of [closed, reset]) fw1.kernel.born(flowOf(spec));
    fw1.kernel.changed(flowOf({ ...closed, state: TIME_WAIT }));
    fw1.kernel.died(flowOf(reset));
    await clock.advance(31_000);
    expect(fw1.counters).toMatchObject({ lookups: 0, operationsProposed: 0 });
  });

  it('a flow that is due reaches the standbys while the log stalls', async () => {
    const { clock, fw1, fw2, stall } = await copyingSite({
      replication: { ...replicationDefaults, ...delayed },
    });
    stall();
    fw1.kernel.born(flowOf());
    await clock.advance(3_100);
    expect([fw2.table.size, fw2.kernel.has(flowOf())]).toEqual([0, true]);
  });

  it('young flows reach a second MASTER as soon as that is active', async () => {
    const { clock, fw1, fw2 } = await copyingSite({
      replication: { ...replicationDefaults, ...delayed },
    });
    fw1.kernel.born(flowOf());
    await clock.advance(100);
    fw2.setVrrp('MASTER');
    await clock.advance(500);
    expect(fw2.table.find(flowOf())).toBeGreaterThanOrEqual(0);
  });

  it.each(['restarted', 'replaced'])(
    "another firewall's close does not end the tuple's next connection, which has %s the entry",
    async (way) => {
      const { cluster, clock, fw1, fw2 } = await copyingSite({
        replication: { ...replicationDefaults, ...delayed },
      });
      fw1.kernel.born(flowOf());
      await clock.advance(6_000);
      fw2.kernel.changed(flowOf({ state: TIME_WAIT }));
      if (way === 'replaced') fw1.kernel.born(flowOf(syn));
      fw1.kernel.changed(flowOf(way === 'replaced' ? synAck : { ...synAck, status: established }));
      fw1.kernel.changed(flowOf());
      await clock.advance(500);
      expect(fw1.kernel.get(flowOf()).tcpState).toBe(flowOf().tcpState);
      await clock.advance(3_000);
      for (const { kernel } of cluster.nodes)
        expect(kernel.get(flowOf()).tcpState).toBe(flowOf().tcpState);
    },
  );

  it('the delay does not begin again when a frozen daemon reads the events', async () => {
    const { clock, fw1, fw2 } = await site({ ...delayed, afterMs: 1_000 });
    await clock.advance(1_000);
    clock.freeze(1_500);
    fw1.kernel.born(flowOf());
    await clock.advance(200);
    expect(fw2.kernel.has(flowOf())).toBe(true);
  });

  it('a flow of unknown age is replicated by the resync that finds it', async () => {
    const { clock, fw1, fw2 } = await site(delayed);
    fw1.kernel.unobserved(flowOf());
    await Promise.all([fw1.replicator.resyncNow(), clock.advance(50)]);
    expect(fw2.kernel.has(flowOf())).toBe(true);
  });

  it('young flows are replicated before a planned move, however many they are', async () => {
    const { clock, fw1, fw2 } = await site(delayed, { ...captureDefaults, lookupsMax: 100 });
    for (let sport = 1; sport <= 500; sport += 1) fw1.kernel.born(flowOf({ sport }));
    fw1.setVrrp('BACKUP');
    await clock.advance(100);
    expect(fw2.table.size).toBe(500);
    expect(fw1.counters.lookupsDropped).toBe(0);
  });
});

describe('sync', () => {
  const sync = { default: 'sync' } as const;
  const counted = ({ counters }: { counters: { syncUnprotected: object } }) =>
    Object.entries(counters.syncUnprotected).filter(([, flows]) => flows > 0);

  it('replies wait for the commit and pass in order; their event counts nothing', async () => {
    const { cluster, clock, fw1, fw2 } = await site(sync);
    fw1.kernel.born(flowOf(syn));
    cluster.drops = () => true;
    const ids = [fw1.kernel.holdReply(flowOf(synAck)), fw1.kernel.holdReply(flowOf(synAck))];
    await clock.advance(100);
    expect(fw1.kernel.released).toEqual([]);
    cluster.drops = () => false;
    await clock.advance(60);
    expect(fw1.kernel.released).toEqual(ids);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(SYN_RECV);
    fw1.kernel.changed(flowOf(synAck));
    expect([fw1.counters.syncProtected, counted(fw1)]).toEqual([1, []]);
  });

  it('a held flow is not counted when a dump overtakes its events', async () => {
    const { clock, fw1 } = await site(sync);
    fw1.kernel.born(flowOf(syn));
    fw1.kernel.holdReply(flowOf(synAck));
    fw1.replicator.first.parts.capture.report(flowOf(), false);
    await clock.advance(1_000);
    expect([fw1.counters.syncProtected, counted(fw1)]).toEqual([1, []]);
  });

  it('a flow in a zone is found', async () => {
    const { clock, fw1, fw2 } = await site(sync);
    const inZone = (spec: FlowSpec) => Object.assign(flowOf(spec), { zone: 5 });
    fw1.kernel.born(inZone(syn));
    fw1.kernel.holdReply(inZone(synAck));
    await clock.advance(1);
    expect([fw1.counters.syncProtected, fw2.kernel.has(inZone({}))]).toEqual([1, true]);
  });

  it('a queued flow of another mode passes at once', async () => {
    const { cluster, clock, fw1 } = await site({});
    cluster.drops = () => true;
    const id = fw1.kernel.holdReply(flowOf(synAck));
    await clock.advance(1);
    expect([fw1.kernel.released, counted(fw1)]).toEqual([[id], []]);
  });

  it('at the deadline the reply passes, and the flow is counted once and logged', async () => {
    const { cluster, clock, fw1 } = await site(sync);
    cluster.drops = () => true;
    const id = fw1.kernel.holdReply(flowOf(synAck));
    await clock.advance(201);
    fw1.kernel.changed(flowOf());
    expect([fw1.kernel.released, counted(fw1)]).toEqual([[id], [['deadline', 1]]]);
    expect(fw1.warnings).toContainEqual(expect.objectContaining({ reason: 'deadline' }));
  });

  it('the deadline holds when the kernel does not answer', async () => {
    const { clock, fw1 } = await site(sync);
    fw1.kernel.late = new Promise(() => {});
    const id = fw1.kernel.holdReply(flowOf(synAck));
    await clock.advance(201);
    fw1.kernel.changed(flowOf());
    expect([fw1.kernel.released, counted(fw1)]).toEqual([[id], [['not-held', 1]]]);
  });

  it('a reply that was not held is counted on a node that is not active', async () => {
    const { clock, fw2 } = await site(sync);
    fw2.kernel.born(flowOf(syn));
    fw2.kernel.changed(flowOf(synAck));
    await clock.advance(1);
    expect(counted(fw2)).toEqual([['not-held', 1]]);
  });

  it('a standby holds nothing, and neither does a daemon that stops', async () => {
    const { cluster, clock, fw1, fw2 } = await site(sync);
    cluster.drops = () => true;
    for (const { kernel } of [fw1, fw2]) kernel.holdReply(flowOf(synAck));
    await clock.advance(1);
    expect([fw2.kernel.released.length, counted(fw2)]).toEqual([1, [['not-active', 1]]]);
    fw1.kill();
    expect(fw1.kernel.released).toHaveLength(1);
  });

  it('a flow is counted once if a retransmitted reply has passed its held one', async () => {
    const { cluster, clock, fw1 } = await site(sync);
    cluster.drops = () => true;
    fw1.kernel.changed(flowOf(synAck));
    fw1.kernel.holdReply(flowOf(synAck));
    await clock.advance(201);
    expect(counted(fw1)).toEqual([['not-held', 1]]);
  });

  it('a single UDP exchange is counted if its events were missed', async () => {
    const { clock, fw1 } = await site(sync);
    fw1.kernel.unobserved(flowOf({ protocol: 17, status: synAck.status }));
    fw1.kernel.overrun();
    await clock.advance(1_050);
    expect(counted(fw1)).toEqual([['not-held', 1]]);
  });

  it('G7 a UDP flow is not counted if its event comes before its held reply', async () => {
    const { clock, fw1 } = await site(sync);
    const flow = flowOf({ protocol: 17, status: synAck.status });
    fw1.kernel.changed(flow);
    const id = fw1.kernel.holdReply(flow);
    await clock.advance(2_000);
    expect([fw1.kernel.released, counted(fw1)]).toEqual([[id], []]);
  });

  it('each flow whose reply was not queued is counted once, by its events or by a resync', async () => {
    const { clock, fw1 } = await site(sync);
    fw1.kernel.unobserved(flowOf({ sport: 1 }));
    fw1.kernel.changed(flowOf({ ...synAck, sport: 1 }));
    fw1.kernel.changed(flowOf({ sport: 1 }));
    fw1.kernel.unobserved(flowOf({ sport: 2 }));
    await Promise.all([fw1.replicator.resyncNow(), clock.advance(50)]);
    expect([fw1.table.size, counted(fw1)]).toEqual([2, [['not-held', 2]]]);
  });
});

describe('a handshake at a failover', () => {
  const timeoutAfterFailover = async (
    options: Partial<ReplicationOptions>,
    isCompleted: boolean,
  ): Promise<number | undefined> => {
    const { cluster, clock, fw1, fw2 } = await site(options);
    fw1.kernel.born(flowOf(synAck));
    await clock.advance(50);
    // From the first sign of MASTER on, fw2 changes no entry.
    fw2.setMastering(true);
    if (isCompleted) fw1.kernel.changed(flowOf());
    await clock.advance(50);
    fw1.losePower();
    cluster.elect('fw2');
    fw2.setVrrp('MASTER');
    await clock.advance(45_000);
    return fw2.kernel.get(flowOf())?.timeoutSeconds;
  };

  it('an entry in SYN_RECV outlives a keepalive interval if its mode is sync', async () => {
    expect(await timeoutAfterFailover({ default: 'sync' }, false)).toBeGreaterThan(7_200);
    expect(await timeoutAfterFailover({}, false)).toBeLessThanOrEqual(60);
  });

  it('it does so on a node that was active, then fenced while the connection opened, then active again', async () => {
    const { clock, fw1, fw2 } = await site({ default: 'sync' });
    await clock.advance(65_000);
    fw2.setVrrp('MASTER');
    await clock.advance(500);
    fw2.kernel.born(flowOf(synAck));
    await clock.advance(50);
    expect(fw1.replicator.first.role.name).toBe('fenced');
    fw2.losePower();
    fw2.connected = false;
    await clock.advance(5_000);
    expect(fw1.kernel.get(flowOf())?.timeoutSeconds).toBeGreaterThan(7_200);
  });

  it('it does so in every mode if the log has the end of the handshake', async () => {
    expect(await timeoutAfterFailover({}, true)).toBeGreaterThan(7_200);
  });
});

it('a MASTER that keeps the VIPs after its disk has failed keeps its rank while it feeds the standbys', async () => {
  const { cluster, fw1 } = await site({ default: 'none' });
  await cluster.clock.advance(5_000);
  fw1.loseStorage();
  cluster.elect('fw2');
  await cluster.clock.advance(4_900);
  expect(fw1.replicator.first.state).toMatchObject({ trackValue: 1, trackAgeMs: TrackAge.ahead });
});
