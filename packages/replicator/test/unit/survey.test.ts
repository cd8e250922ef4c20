import { describe, expect, it } from 'vitest';
import { Admin } from '../../src/operator/admin.ts';
import type { SurveyReport } from '../../src/views/admin-port.ts';
import { activeCluster, FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { settle } from '../support/manual-clock.ts';

async function survey(cluster: FakeCluster, asked: FakeNode): Promise<SurveyReport> {
  const member = asked.isWitness ? asked.witness : asked.replicator;
  const admin = new Admin({ vrrpMode: 'follow', transferTimeoutMs: 1_000 }, member);
  let report: SurveyReport | null = null;
  void admin.survey().then((it) => {
    report = it;
  });
  for (let waitedMs = 0; report === null && waitedMs < 30_000; waitedMs += 100) {
    await cluster.clock.advance(100);
    await settle();
  }
  return report!;
}

const wallClockMs = 1_700_000_000_000;

describe('K15 survey', () => {
  it('brings what each member says of its machine, read at the question', async () => {
    const cluster = await activeCluster();
    for (const { id } of cluster.nodes) cluster.node(id).facts = { 'sysctl x': id };
    const report = await survey(cluster, cluster.node('fw2'));
    expect(report.nodes).toEqual(
      ['fw1', 'fw2', 'fw3'].map((node) => ({
        node,
        answered: true,
        wallClockMs,
        facts: { 'sysctl x': node },
      })),
    );
    cluster.node('fw3').facts = { 'sysctl x': 'new' };
    const again = await survey(cluster, cluster.node('fw2'));
    expect(again.nodes[2]?.facts).toEqual({ 'sysctl x': 'new' });
  });

  it('asks a witness too, and may be asked of one', async () => {
    const cluster = await new FakeCluster(['fw1', 'fw2', 'w'], ['w']).start();
    cluster.node('w').facts = { 'config cluster.name': 'edge' };
    const report = await survey(cluster, cluster.node('w'));
    expect(report.nodes.map(({ answered }) => answered)).toEqual([true, true, true]);
    expect(report.nodes[2]?.facts).toEqual({ 'config cluster.name': 'edge' });
  });

  it('names members that do not answer after a while, and does not wait for them for ever', async () => {
    const cluster = await activeCluster();
    cluster.node('fw2').facts = null;
    cluster.node('fw3').kill();
    const report = await survey(cluster, cluster.node('fw1'));
    expect(report.nodes).toMatchObject([
      { node: 'fw1', answered: true },
      { node: 'fw2', answered: false, facts: {} },
      { node: 'fw3', answered: false, facts: {} },
    ]);
  });

  it('is answered by a member that has just started, and knows only later what in the log is history', async () => {
    const cluster = await activeCluster();
    const fw2 = cluster.node('fw2');
    fw2.kill();
    const readIndex = fw2.readIndex.bind(fw2);
    fw2.readIndex = () => Promise.reject(new Error('no leader'));
    await fw2.start();
    const report = survey(cluster, cluster.node('fw1'));
    await settle();
    fw2.readIndex = readIndex;
    expect((await report).nodes.map(({ answered }) => answered)).toEqual([true, true, true]);
  });

  it('such a member also answers `explain`, which would report its flows as missing', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw2.kill();
    const readIndex = fw2.readIndex.bind(fw2);
    fw2.readIndex = () => Promise.reject(new Error('no leader'));
    await fw2.start();
    const admin = new Admin({ vrrpMode: 'follow', transferTimeoutMs: 1_000 }, fw1.replicator);
    const explanation = admin.explain({});
    await cluster.clock.advance(200);
    fw2.readIndex = readIndex;
    await cluster.clock.advance(20_000);
    expect((await explanation).unanswered).toEqual([]);
  });

  it('waits for a member that is about to connect', async () => {
    const cluster = await activeCluster();
    const fw2 = cluster.node('fw2');
    fw2.connected = false;
    cluster.clock.setTimer(1_000, () => {
      fw2.connected = true;
    });
    const { nodes } = await survey(cluster, cluster.node('fw1'));
    expect(nodes.map(({ answered }) => answered)).toEqual([true, true, true]);
  });

  it('puts nothing into the log', async () => {
    const cluster = await activeCluster();
    cluster.drops = () => true;
    const { nodes } = await survey(cluster, cluster.node('fw1'));
    expect(nodes.map(({ answered }) => answered)).toEqual([true, true, true]);
  });

  it('two who ask at once get the same answer of everybody, and who asks later a new one', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    const run = () => fw1.replicator.parts.survey.run();
    const reports = Promise.all([run(), run()]);
    await cluster.clock.advance(1_000);
    for (const { durationMs, nodes } of await reports) {
      expect(nodes.map(({ answered }) => answered)).toEqual([true, true, true]);
      expect(durationMs).toBeLessThan(1_000);
    }
    fw1.facts = { 'sysctl x': 'new' };
    const later = run();
    await cluster.clock.advance(1_000);
    expect((await later).nodes[0]?.facts).toEqual({ 'sysctl x': 'new' });
  });

  it('is refused without a quorum', async () => {
    const cluster = await activeCluster();
    cluster.node('fw1').connected = false;
    const admin = new Admin(
      { vrrpMode: 'follow', transferTimeoutMs: 1_000 },
      cluster.node('fw1').replicator,
    );
    const refused = expect(admin.survey()).rejects.toMatchObject({ code: 'no-quorum' });
    await cluster.clock.advance(3_000);
    await refused;
  });

  it('waits while leadership moves', async () => {
    const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3']).start();
    const fw1 = cluster.node('fw1');
    const options = { vrrpMode: 'follow', transferTimeoutMs: 1_000 } as const;
    fw1.connected = false;
    const survey = new Admin(options, fw1.replicator).survey();
    await cluster.clock.advance(500);
    fw1.connected = true;
    fw1.catchUp();
    await cluster.clock.advance(1_000);
    expect((await survey).nodes.map(({ answered }) => answered)).toEqual([true, true, true]);
  });
});
