import { FlowAttribute } from '@raftwall/flow-table';
import { ExpectationFlag } from '@raftwall/netlink/constants';
import { describe, expect, it } from 'vitest';
import { captureDefaults } from '../../src/base/options.ts';
import { ClusterState } from '../../src/cluster/log/cluster-state.ts';
import { Admin } from '../../src/operator/admin.ts';
import { expected, session } from '../support/expectations.ts';
import { activeCluster, FakeCluster } from '../support/fake-cluster.ts';
import { flowOf, Status } from '../support/flows.ts';

function portsIn(cluster: FakeCluster, id: string): number[] {
  return [...cluster.node(id).kernel.expectations.values()].map(({ l4 }) => l4).sort();
}

async function withSession(): Promise<FakeCluster> {
  const cluster = await activeCluster();
  cluster.node('fw1').kernel.born(session());
  await cluster.clock.advance(100);
  return cluster;
}

describe('an expectation that changes without an event', () => {
  const { permanent, inactive } = ExpectationFlag;
  const activated = { flags: permanent, timeoutSeconds: 1_800 };
  const entryIn = (cluster: FakeCluster, id: string) =>
    [...cluster.node(id).kernel.expectations.values()][0]!;

  async function withExpectation(flags: number, ageMs: number): Promise<FakeCluster> {
    const cluster = await withSession();
    cluster.node('fw1').kernel.expects(Object.assign(expected(5060), { flags }));
    await cluster.clock.advance(ageMs);
    return cluster;
  }

  it.each([1, 2_000])(
    'is activated on the standbys when an answer comes after %i ms',
    async (ms) => {
      const cluster = await withExpectation(permanent | inactive, ms);
      Object.assign(entryIn(cluster, 'fw1'), activated);
      await cluster.clock.advance(50 + ms / 10);
      expect(entryIn(cluster, 'fw2')).toMatchObject(activated);
    },
  );

  it('is handed over when the VIPs move just after its activation', async () => {
    const cluster = await withExpectation(permanent | inactive, 5_000);
    Object.assign(entryIn(cluster, 'fw1'), activated);
    cluster.node('fw1').setVrrp('BACKUP');
    await cluster.clock.advance(10);
    cluster.node('fw2').setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    for (const id of ['fw1', 'fw2', 'fw3']) expect(entryIn(cluster, id).flags).toBe(permanent);
  });

  it('gets its new timeout on the standbys at the next resync', async () => {
    const cluster = await withExpectation(0, 100);
    entryIn(cluster, 'fw1').timeoutSeconds = 900;
    await cluster.node('fw1').replicator.resyncNow('test');
    await cluster.clock.advance(100);
    expect(entryIn(cluster, 'fw2').timeoutSeconds).toBe(900);
  });
});

describe('expectations of helpers', () => {
  it('are made on every standby with what is left of their life, and taken back there when they have come', async () => {
    const cluster = await withSession();
    const { kernel } = cluster.node('fw1');
    kernel.expects(expected(5001));
    kernel.expects(expected(5002));
    await cluster.clock.advance(100);
    expect(portsIn(cluster, 'fw2')).toEqual([5001, 5002]);
    expect(portsIn(cluster, 'fw3')).toEqual([5001, 5002]);
    expect(cluster.node('fw2').kernel.log.slice(-4)).toEqual([
      'expect 5001',
      'limit 5001',
      'expect 5002',
      'limit 5002',
    ]);
    kernel.fulfilled(expected(5001));
    await cluster.clock.advance(100);
    expect(portsIn(cluster, 'fw3')).toEqual([5002]);
    // The active kernel is the truth: nothing is brought into it.
    expect(kernel.log).toEqual([]);
  });

  it('outlive the first reply of the flow that made them', async () => {
    const cluster = await activeCluster();
    const { kernel } = cluster.node('fw1');
    const request = { protocol: 17, dport: 5060, helper: 'sip', status: Status.confirmed };
    kernel.expects(expected(5001, flowOf(request)));
    kernel.born(flowOf(request));
    await cluster.clock.advance(300);
    kernel.changed(flowOf({ ...request, status: Status.confirmed | Status.seenReply }));
    await cluster.clock.advance(300);
    expect(portsIn(cluster, 'fw2')).toEqual([5001]);
  });

  it('are not brought back by a dump that is older than their end', async () => {
    const cluster = await withSession();
    const { kernel, replicator } = cluster.node('fw1');
    kernel.dumpExpectations = async (found) => {
      found(expected(5001));
      kernel.fulfilled(expected(5001));
      await new Promise<void>((resolve) => cluster.clock.setTimer(50, resolve));
    };
    void replicator.resyncNow('test');
    await cluster.clock.advance(300);
    expect(portsIn(cluster, 'fw2')).toEqual([]);
  });

  it('are listed with what they belong to', async () => {
    const cluster = await withSession();
    cluster.node('fw1').kernel.expects(expected(5001));
    await cluster.clock.advance(100);
    const options = { vrrpMode: 'follow', transferTimeoutMs: 1_000 } as const;
    const admin = new Admin(options, cluster.node('fw2').replicator);
    expect(admin.status().expectations).toBe(1);
    const master = { protocol: 'tcp', src: '192.168.0.3', dst: '192.168.1.3' };
    expect(admin.expectations()).toMatchObject([
      {
        ...{ family: 'ipv4', protocol: 'tcp', helper: 'ftp', flags: [], node: 'fw1' },
        expected: { src: '192.168.1.3', dst: '192.168.0.3', sport: 0, dport: 5001 },
        master: { ...master, dport: 21 },
      },
    ]);
  });

  it('K11 one command queue: in one commit masters go before expectations, related flows behind them', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const related = flowOf({ sport: 2 });
    related.attributes |= 1 << 9;
    related.masterProtocol = 6;
    const { capture } = fw1.replicator.first.parts;
    // Nothing leaves before all of it is there: another batch is on its way.
    cluster.drops = () => true;
    fw1.kernel.born(flowOf({ sport: 9 }));
    fw1.kernel.expects(expected(5001));
    capture.handle(1, related);
    capture.handle(1, session());
    cluster.drops = () => false;
    capture.flush();
    await cluster.clock.advance(200);
    expect(fw2.kernel.log).toEqual([
      'create 9',
      'create 40000',
      'expect 5001',
      'limit 5001',
      'create 2',
    ]);
  });

  it.each([
    ['before its NEW, as helpers work', ['expects', 'born']],
    ['of a flow that was passed over', ['born', 'expects']],
  ] as const)(
    'K4 admission: bring in a flow that nobody answers itself, as a request of TFTP: %s',
    async (_, order) => {
      const cluster = await activeCluster();
      const { kernel, counters } = cluster.node('fw1');
      const request = flowOf({ protocol: 17, dport: 69, helper: 'tftp', status: Status.confirmed });
      const steps = {
        born: () => kernel.born(request),
        expects: () => kernel.expects(expected(5001, request)),
      };
      for (const step of order) {
        steps[step]();
        await cluster.clock.advance(100);
      }
      kernel.born(flowOf({ protocol: 17, sport: 9, status: Status.confirmed }));
      await cluster.clock.advance(100);
      expect(portsIn(cluster, 'fw2')).toEqual([5001]);
      expect(cluster.node('fw2').kernel.get(request)?.helper).toBe('tftp');
      expect(cluster.node('fw2').table.size).toBe(1);
      expect(counters.expectationsProposed).toBe(1);
      kernel.died(request);
      await cluster.clock.advance(100);
      expect(cluster.node('fw2').table.size).toBe(0);
      expect(portsIn(cluster, 'fw2')).toEqual([]);
    },
  );

  it('K4 admission: bring in no flow outside of the domain', async () => {
    const cluster = await activeCluster();
    const { kernel } = cluster.node('fw1');
    const own = flowOf({ src: '192.168.0.20', dport: 69, protocol: 17, status: Status.confirmed });
    kernel.expects(expected(5001, own));
    kernel.born(own);
    kernel.expects(expected(5002, own));
    await cluster.clock.advance(100);
    expect(cluster.node('fw1').table.size).toBe(0);
  });

  it('K4 admission: bring in no flow that the filter leaves out', async () => {
    const cluster = new FakeCluster(['fw1', 'fw2']);
    const capture = { ...captureDefaults, marks: [{ value: 1, mask: 1 }] };
    for (const node of cluster.nodes) await node.start({ capture });
    cluster.node('fw1').setVrrp('MASTER');
    await cluster.clock.advance(800);
    for (const mark of [1, 2]) {
      const request = { protocol: 17, sport: mark, dport: 69, helper: 'tftp' };
      const spec = { ...request, status: Status.confirmed, mark };
      cluster.node('fw1').kernel.expects(expected(5000 + mark, flowOf(spec)));
      cluster.node('fw1').kernel.born(flowOf(spec));
    }
    await cluster.clock.advance(100);
    expect(portsIn(cluster, 'fw2')).toEqual([5001]);
    expect(cluster.node('fw2').table.size).toBe(1);
  });

  it('wait for the flow that expects, and are forgotten with it', async () => {
    const cluster = await activeCluster();
    const { kernel } = cluster.node('fw1');
    kernel.expects(expected(5001));
    kernel.expects(expected(5002));
    kernel.fulfilled(expected(5002));
    await cluster.clock.advance(100);
    expect(cluster.node('fw2').state.expectations.size).toBe(0);
    kernel.born(session());
    await cluster.clock.advance(100);
    expect(portsIn(cluster, 'fw2')).toEqual([5001]);
    kernel.died(session());
    await cluster.clock.advance(100);
    expect(cluster.node('fw2').state.expectations.size).toBe(0);
  });

  it('K8 promotion has an order: what has come while this node was being promoted is not expected again', async () => {
    const cluster = await withSession();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.kernel.expects(expected(5001));
    fw1.kernel.expects(expected(5002));
    await cluster.clock.advance(100);
    fw1.connected = false;
    fw2.setMastering(true);
    await cluster.clock.advance(10);
    fw2.kernel.fulfilled(expected(5001));
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(5_000);
    expect(fw2.replicator.first.applier.mode).toBe('active');
    expect(portsIn(cluster, 'fw2')).toEqual([5002]);
    // And the other standby hears of it by the comparison that follows.
    expect(portsIn(cluster, 'fw3')).toEqual([5002]);
  });

  it('make the shift of sequence numbers known, which the kernel announces by no event', async () => {
    const cluster = await withSession();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const entry = fw1.kernel.get(session())!;
    entry.attributes |= FlowAttribute.sequenceAdjustOriginal | FlowAttribute.mark;
    entry.sequenceAdjustOriginal.offsetAfter = 2;
    fw1.kernel.expects(expected(5001));
    await cluster.clock.advance(100);
    expect(fw2.kernel.get(session())!.sequenceAdjustOriginal.offsetAfter).toBe(2);
    entry.sequenceAdjustOriginal.offsetAfter = 4;
    fw1.kernel.expects(expected(5002));
    await cluster.clock.advance(100);
    expect(fw2.kernel.get(session())!.sequenceAdjustOriginal.offsetAfter).toBe(4);
  });

  it('are compared: missing ones are made, and those that the table lacks go from a kernel that may be cleaned', async () => {
    const cluster = await withSession();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.kernel.expects(expected(5001));
    await cluster.clock.advance(100);
    fw2.kernel.expectations.clear();
    const others = flowOf({ sport: 77, dport: 21, helper: 'ftp' });
    for (const extra of [expected(5009), expected(5010, others)]) fw2.kernel.expects(extra);
    await cluster.clock.advance(20_000);
    await fw2.replicator.resyncNow('test');
    await cluster.clock.advance(100);
    expect(portsIn(cluster, 'fw2')).toEqual([5001, 5010]);
  });

  it('that were lost in an overrun are found by the comparison behind it, and ended ones too', async () => {
    const cluster = await withSession();
    const { kernel } = cluster.node('fw1');
    kernel.expects(expected(5001));
    await cluster.clock.advance(100);
    kernel.expectations.clear();
    kernel.expectations.set('lost', expected(5003));
    kernel.overrun();
    await cluster.clock.advance(200);
    expect(portsIn(cluster, 'fw2')).toEqual([5003]);
  });

  it('that a kernel refuses are counted and tried again', async () => {
    const cluster = await withSession();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const entry = fw2.kernel.get(session())!;
    const { attributes } = entry;
    entry.attributes &= ~(1 << 8);
    fw1.kernel.expects(expected(5001));
    await cluster.clock.advance(100);
    expect(fw2.counters.expectationFailures).toEqual({ 'errno 95': 1 });
    entry.attributes = attributes;
    await fw2.replicator.resyncNow('test');
    expect(portsIn(cluster, 'fw2')).toEqual([5001]);
  });

  it('have a limit of those that wait', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    for (let port = 0; port < 8_192 + 3; port += 1) fw1.kernel.expects(expected(port));
    expect(fw1.counters.expectationsDropped).toBe(3);
  });

  it('are kept with the state of a checkpoint', async () => {
    const cluster = await withSession();
    cluster.node('fw1').kernel.expects(expected(5001));
    await cluster.clock.advance(100);
    const { state } = cluster.node('fw2');
    const copy = ClusterState.decode(state.encode());
    expect([...copy.expectations.values()]).toEqual([expected(5001)]);
    const replaced = new ClusterState();
    replaced.replaceWith(copy);
    expect(replaced.encode()).toEqual(state.encode());
  });
});
