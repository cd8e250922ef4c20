import { describe, expect, it } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { Admin } from '../../src/operator/admin.ts';
import { activeCluster, type FakeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const adminOf = (cluster: FakeCluster, id: string): Admin =>
  new Admin({ vrrpMode: 'follow', transferTimeoutMs: 1_000 }, cluster.node(id).replicator);

describe('T3 table limit', () => {
  it('T3 the limit is enforced by capture before proposing, apply never refuses', async () => {
    const cluster = await activeCluster();
    cluster.inject({ kind: CommandKind.limit, flowsMax: 2 });
    const { kernel, counters } = cluster.node('fw1');
    for (let sport = 1; sport <= 4; sport += 1) kernel.born(flowOf({ sport }));
    await cluster.clock.advance(100);
    expect(cluster.node('fw2').table.size).toBe(2);
    expect(counters.tableFull).toBe(2);
    const said = cluster.node('fw1').warnings.filter((it) => 'flowsMax' in it);
    expect(said).toHaveLength(1);
    expect(said[0]).toMatchObject({ flowsMax: 2 });
    kernel.died(flowOf({ sport: 1 }));
    await cluster.clock.advance(11_000);
    expect(cluster.node('fw2').table.size).toBe(2);
  });

  it('T3 a limit that a person sets holds on all members; raised, it lets in what was left out', async () => {
    const cluster = await activeCluster();
    const admin = (id: string) => adminOf(cluster, id);
    await admin('fw2').limitFlows(2);
    for (const id of ['fw1', 'fw2', 'fw3']) expect(admin(id).status().flowsMax).toBe(2);
    const { kernel } = cluster.node('fw1');
    for (let sport = 1; sport <= 4; sport += 1) kernel.born(flowOf({ sport }));
    await cluster.clock.advance(100);
    expect(cluster.node('fw3').table.size).toBe(2);
    await admin('fw1').limitFlows(3);
    await cluster.clock.advance(11_000);
    expect(cluster.node('fw3').table.size).toBe(3);
    // One that is lowered ends no flow.
    await admin('fw1').limitFlows(1);
    await cluster.clock.advance(11_000);
    expect(cluster.node('fw3').table.size).toBe(3);
  });

  it('T3 without a quorum no limit is set, and it is said', async () => {
    const cluster = await activeCluster();
    cluster.node('fw2').connected = false;
    const admin = adminOf(cluster, 'fw2');
    const refusal = admin.limitFlows(2).catch((error) => error);
    await cluster.clock.advance(3_000);
    expect(await refusal).toMatchObject({ code: 'no-quorum' });
    expect(admin.status().flowsMax).toBe(1_048_576);
  });
});
