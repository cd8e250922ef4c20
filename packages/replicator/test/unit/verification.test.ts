import { FlowAttribute, type FlowFields, OperationWriter } from '@raftwall/flow-table';
import { pack } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { CommandKind, decodeCommand } from '../../src/cluster/log/command.ts';
import { verifyKernel } from '../../src/health/verify/topics.ts';
import { completeReport } from '../../src/health/verify/verify-report.ts';
import { Admin } from '../../src/operator/admin.ts';
import type { VerifyReport } from '../../src/views/admin-port.ts';
import { expected, session } from '../support/expectations.ts';
import { activeCluster, type FakeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';
import { settle } from '../support/manual-clock.ts';

async function verify(cluster: FakeCluster, id: string, repair = false): Promise<VerifyReport> {
  const { replicator } = cluster.node(id);
  const admin = new Admin({ vrrpMode: 'follow', transferTimeoutMs: 1_000 }, replicator);
  let report: VerifyReport | null = null;
  void admin.verify(repair).then((it) => {
    report = it;
  });
  for (let waitedMs = 0; report === null && waitedMs < 90_000; waitedMs += 100) {
    await cluster.clock.advance(100);
    await settle();
  }
  return report!;
}

async function clusterWithFlows(): Promise<FakeCluster> {
  const cluster = await activeCluster();
  for (let sport = 1; sport <= 20; sport += 1) cluster.node('fw1').kernel.born(flowOf({ sport }));
  await cluster.clock.advance(200);
  return cluster;
}

const none = { missing: 0, extra: 0, different: 0 };
const same = { answered: true, ...none, tableRanges: 0, table: none, differences: [] };

/** Where, how and in what each flow differs that a member names, by source port. */
function named(report: VerifyReport, id: string): string[] {
  const { differences } = report.nodes.find(({ node }) => node === id)!;
  return differences
    .map(({ place, kind, attributes, flow }) =>
      [place, kind, flow.original.sport, ...attributes].join(' '),
    )
    .sort();
}

describe('verify', () => {
  it.each([
    { flags: 2 },
    { maskL4: 1 },
    { policy: 1 },
    { natDirection: 1 },
    { nextHelper: 'sip' },
    { timeoutSeconds: 20 },
  ])('names and repairs an expectation that differs by %o', async (change) => {
    const cluster = await activeCluster();
    cluster.node('fw1').kernel.born(session());
    cluster.node('fw1').kernel.expects(expected(5001));
    await cluster.clock.advance(100);
    for (const it of cluster.node('fw2').kernel.expectations.values()) Object.assign(it, change);
    const report = await verify(cluster, 'fw1');
    expect(named(report, 'fw2')).toEqual(['kernel different 40000 expectation']);
    expect((await verify(cluster, 'fw1', true)).equal).toBe(true);
  });

  it('finds equal kernels and tables equal, whoever is asked', async () => {
    const cluster = await clusterWithFlows();
    for (const id of ['fw1', 'fw3']) {
      expect(await verify(cluster, id)).toEqual({
        equal: true,
        replicatedFlowsSafe: false,
        reference: 'fw1',
        rangesCompared: 0,
        nodes: ['fw1', 'fw2', 'fw3'].map((node) => ({ node, ...same })),
        coverage: expect.objectContaining({ share: 1, forwarded: 20 }),
      });
    }
  });

  it('counts only the flows that differ in both of its dumps', async () => {
    const cluster = await clusterWithFlows();
    const { kernel } = cluster.node('fw1');
    const [early, late, lasting] = [101, 102, 103].map((sport) => flowOf({ sport }));
    for (const flow of [early!, lasting!]) kernel.unobserved(flow);
    kernel.duringDump = () => {
      kernel.vanished(early!);
      kernel.unobserved(late!);
    };
    expect(named(await verify(cluster, 'fw1'), 'fw1')).toEqual(['kernel extra 103']);
  });

  it('ignores a closed connection that the table lacks', async () => {
    const cluster = await clusterWithFlows();
    cluster.takesDirect = true;
    await cluster.clock.advance(3_000);
    cluster.node('fw2').kernel.born(flowOf({ sport: 50 }));
    await cluster.clock.advance(1_000);
    const TIME_WAIT = 7;
    for (const id of ['fw2', 'fw3']) {
      cluster.node(id).kernel.unobserved(flowOf({ sport: 98, state: TIME_WAIT }));
      cluster.node(id).kernel.unobserved(flowOf({ sport: 99 }));
    }
    const report = await verify(cluster, 'fw1');
    expect(named(report, 'fw2')).toEqual(['kernel extra 99']);
    expect(named(report, 'fw3')).toEqual(['kernel extra 99']);
  });

  it('is answered by a member that has just started, and knows only later what in the log is history', async () => {
    const cluster = await clusterWithFlows();
    const fw2 = cluster.node('fw2');
    fw2.kill();
    const readIndex = fw2.readIndex.bind(fw2);
    fw2.readIndex = () => Promise.reject(new Error('no leader'));
    await fw2.start();
    const report = verify(cluster, 'fw1');
    await settle();
    fw2.readIndex = readIndex;
    const startedMs = cluster.clock.nowMs();
    expect(await report).toMatchObject({ equal: true });
    expect(cluster.clock.nowMs() - startedMs).toBeLessThan(5_000);
  });

  it('counts what each kernel lacks, has too many and has otherwise, and mends it if asked to', async () => {
    const cluster = await clusterWithFlows();
    await cluster.clock.advance(11_000);
    const { kernel } = cluster.node('fw2');
    const spoil = (): void => {
      kernel.vanished(flowOf({ sport: 1 }));
      kernel.vanished(flowOf({ sport: 2 }));
      kernel.unobserved(flowOf({ sport: 99 }));
      kernel.get(flowOf({ sport: 3 }))!.mark = 7;
      kernel.get(flowOf({ sport: 3 }))!.attributes |= FlowAttribute.mark;
    };
    spoil();
    const report = await verify(cluster, 'fw1');
    expect(report.equal).toBe(false);
    expect(report.nodes).toMatchObject([
      { node: 'fw1', ...same },
      { node: 'fw2', ...none, missing: 2, extra: 1, different: 1, table: none },
      { node: 'fw3', ...same },
    ]);
    expect(named(report, 'fw2')).toEqual([
      'kernel different 3 mark',
      'kernel extra 99',
      'kernel missing 1',
      'kernel missing 2',
    ]);
    expect(kernel.count()).toBe(19);
    expect(await verify(cluster, 'fw1', true)).toMatchObject({ equal: true });
    expect(kernel.count()).toBe(20);
    expect(kernel.get(flowOf({ sport: 3 }))!.mark).toBe(0);
  });

  it('however many ask meanwhile, each kernel is looked through once more for all of them', async () => {
    const cluster = await clusterWithFlows();
    let barriers = 0;
    cluster.drops = (command) => {
      if (command.kind === CommandKind.verify) barriers += 1;
      return false;
    };
    const { verification } = cluster.node('fw1').replicator.parts;
    const first = verification.run(false);
    await settle();
    cluster.node('fw2').kernel.vanished(flowOf({ sport: 1 }));
    const others = [false, true, false, true, false].map((repair) => verification.run(repair));
    await cluster.clock.advance(30_000);
    await first;
    expect(barriers).toBe(3);
    const missing = (await Promise.all(others)).map(({ nodes }) => nodes[1]!.missing);
    expect(missing).toEqual([1, 0, 1, 0, 1]);
    const later = verification.run(false);
    await cluster.clock.advance(5_000);
    expect(await later).toMatchObject({ equal: true });
    expect(barriers).toBe(4);
  });

  it('does not call equal a member that has not answered', async () => {
    const cluster = await clusterWithFlows();
    cluster.node('fw3').connected = false;
    const report = await verify(cluster, 'fw1');
    expect(report.equal).toBe(false);
    expect(report.nodes[2]).toEqual({
      node: 'fw3',
      ...same,
      answered: false,
      connectionError: 'no answer',
    });
  });

  it('commits one entry, also if the tables differ', async () => {
    const cluster = await clusterWithFlows();
    partThreeWays(cluster, 'fw2');
    const before = cluster.commands().length;
    const report = await verify(cluster, 'fw1');
    expect(report.nodes[1]).toMatchObject({ answered: true, table: { missing: 1, extra: 1 } });
    const periodic = [CommandKind.alive, CommandKind.digest, CommandKind.batch];
    const kinds = cluster
      .commands()
      .slice(before)
      .map(({ kind }) => kind);
    expect(kinds.filter((it) => !periodic.includes(it))).toEqual([CommandKind.verify]);
  });

  it('is refused if the log does not take its barrier', async () => {
    const cluster = await activeCluster();
    cluster.drops = ({ kind }) => kind === CommandKind.verify;
    const { replicator } = cluster.node('fw1');
    const admin = new Admin({ vrrpMode: 'follow', transferTimeoutMs: 1_000 }, replicator);
    const refusal = admin.verify(false).catch((error) => error);
    await cluster.clock.advance(3_000);
    expect(await refusal).toMatchObject({
      code: 'no-quorum',
      message: expect.stringMatching(/^the request was not committed in time/),
    });
  });

  it('skips a silent member only if it is reachable and runs another release', async () => {
    const cluster = await clusterWithFlows();
    cluster.node('fw3').replicator.parts.calls.serve(verifyKernel, () => undefined);
    const report = await verify(cluster, 'fw1');
    const admin = new Admin(
      { vrrpMode: 'follow', transferTimeoutMs: 1_000 },
      cluster.node('fw1').replicator,
    );
    const reportWith = (fw3) => {
      const status = admin.status();
      const members = status.members.map((it) => (it.id === 'fw3' ? { ...it, ...fw3 } : it));
      return completeReport(report, [], { ...status, members });
    };
    expect(reportWith({ version: '0.6.0' })).toMatchObject({
      equal: true,
      nodes: [{}, {}, { answered: false, skippedVersion: '0.6.0' }],
    });
    expect(reportWith({ version: '0.6.0', reachable: false }).equal).toBe(false);
    expect(reportWith({ version: admin.status().version }).equal).toBe(false);
  });

  it.each([11, 13, 14, 15, 16, 17])(
    'a stored log may have an answer of kind %i, which changes nothing',
    (kind) => {
      expect(decodeCommand(pack([1, kind, 'request', 'fw1', 3]))).toEqual({
        kind: CommandKind.retired,
      });
    },
  );

  it.each(['fw1', 'fw2', 'fw3'])(
    'names the flows in which a table has parted, whoever is asked: %s',
    async (asked) => {
      const cluster = await clusterWithFlows();
      partThreeWays(cluster, 'fw2');
      const report = await verify(cluster, asked);
      expect(report).toMatchObject({ equal: false, reference: 'fw1', rangesCompared: 3 });
      expect(report.nodes.map(({ tableRanges }) => tableRanges)).toEqual([0, 3, 0]);
      expect(report.nodes[1]!.table).toEqual({ missing: 1, extra: 1, different: 1 });
      expect(named(report, 'fw2')).toEqual([
        'table different 5 mark',
        'table extra 77',
        'table missing 6',
      ]);
      expect(report.nodes[0]!.differences).toEqual([]);
      expect(report.nodes[2]!.differences).toEqual([]);
    },
  );

  it('has the active node mend the tables of others, and no flow of another member is disturbed', async () => {
    const cluster = await clusterWithFlows();
    await cluster.clock.advance(11_000);
    partThreeWays(cluster, 'fw2');
    expect(await verify(cluster, 'fw3', true)).toMatchObject({ equal: true });
    const [fw1, fw2, fw3] = cluster.nodes;
    expect(fw2!.table.digest().records).toBe(fw1!.table.digest().records);
    expect(fw3!.table.digest().records).toBe(fw1!.table.digest().records);
    for (const { kernel } of cluster.nodes) {
      expect(kernel.count()).toBe(20);
      expect(kernel.get(flowOf({ sport: 5 }))!.mark).toBe(0);
    }
  });

  it('needs a quorum to ask', async () => {
    const cluster = await clusterWithFlows();
    const { replicator } = cluster.node('fw1');
    cluster.node('fw1').connected = false;
    const admin = new Admin({ vrrpMode: 'follow', transferTimeoutMs: 1_000 }, replicator);
    const refused = expect(admin.verify(false)).rejects.toMatchObject({ code: 'no-quorum' });
    await cluster.clock.advance(3_000);
    await refused;
  });
});

function blobOf(flow: FlowFields): Uint8Array {
  const writer = new OperationWriter();
  writer.update(flow);
  return writer.finish();
}

/** What must never happen: a table changes without the log; a flow otherwise, one too few, one too many. */
function partThreeWays(cluster: FakeCluster, id: string): void {
  part(cluster, id);
  const { table, kernel } = cluster.node(id);
  const [lost, stray] = [flowOf({ sport: 6 }), flowOf({ sport: 77 })];
  const writer = new OperationWriter();
  writer.delete(lost);
  writer.create(stray);
  table.apply(writer.finish());
  kernel.vanished(lost);
  kernel.unobserved(stray);
}

/** What must never happen: a table changes without the log. */
function part(cluster: FakeCluster, id: string): void {
  const { table } = cluster.node(id);
  const spoilt = flowOf({ sport: 5, mark: 66 });
  const slot = table.find(spoilt);
  const flags = table.localFlags(slot);
  table.apply(blobOf(spoilt));
  table.setLocalFlags(slot, flags);
  cluster.node(id).kernel.get(spoilt)!.mark = 66;
  cluster.node(id).kernel.get(spoilt)!.attributes |= FlowAttribute.mark;
}

describe('T6 digests', () => {
  it('T6 digests: members compare their tables at a committed entry, and equal ones are equal', async () => {
    const cluster = await clusterWithFlows();
    await cluster.clock.advance(35_000);
    for (const { counters, replicator } of cluster.nodes) {
      expect(counters.digestsCompared).toBeGreaterThanOrEqual(2);
      expect(counters.digestsDifferent).toBe(0);
      expect(replicator.parts.digestWatch.difference).toBe(null);
    }
  });

  it('T6 digests: a table that has parted is found out, with the index', async () => {
    const cluster = await clusterWithFlows();
    part(cluster, 'fw2');
    await cluster.clock.advance(35_000);
    const [fw1, fw2, fw3] = cluster.nodes;
    expect(fw2!.counters.digestsDifferent).toBeGreaterThan(0);
    expect(fw2!.replicator.parts.digestWatch.difference).toMatchObject({ node: 'fw1' });
    expect(fw1!.counters.digestsDifferent + fw3!.counters.digestsDifferent).toBe(0);
  });

  it('T6 digests: nothing is compared until the replay has passed what was on disk', async () => {
    const cluster = await clusterWithFlows();
    await cluster.clock.advance(25_000);
    const fw2 = cluster.node('fw2');
    fw2.kill();
    const before = fw2.counters.digestsCompared;
    await cluster.clock.advance(25_000);
    // A checkpoint's rows may be newer than the index from which the log is applied again.
    part(cluster, 'fw2');
    await fw2.start();
    expect(fw2.counters.digestsCompared).toBe(before);
    await cluster.clock.advance(25_000);
    expect(fw2.counters.digestsCompared).toBeGreaterThan(before);
  });

  it("T6 digests: a kernel's digest is the table's, or the difference is counted", async () => {
    const cluster = await clusterWithFlows();
    const { kernel, counters, replicator } = cluster.node('fw2');
    await replicator.resyncNow('test');
    await cluster.clock.advance(100);
    const compared = counters.kernelDigestsCompared;
    expect(compared).toBeGreaterThan(0);
    expect(counters.kernelDigestsDifferent).toBe(0);
    // A master is nothing that a comparison could mend in an entry.
    const entry = kernel.get(flowOf({ sport: 1 }))!;
    entry.attributes |= FlowAttribute.master;
    entry.masterProtocol = 6;
    entry.masterL4 = 21;
    await replicator.resyncNow('test');
    expect(counters.kernelDigestsCompared).toBe(compared + 1);
    expect(counters.kernelDigestsDifferent).toBe(1);
  });
});
