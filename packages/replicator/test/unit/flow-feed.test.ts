import { describe, expect, it, vi } from 'vitest';
import { Admin } from '../../src/operator/admin.ts';
import type { FlowEvent, FlowQuery } from '../../src/views/admin-port.ts';
import { FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

/** Three firewalls and a witness; fw1 is the active node. */
async function activeCluster(): Promise<FakeCluster> {
  const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3', 'w'], ['w']).start();
  cluster.node('fw1').setVrrp('MASTER');
  await cluster.clock.advance(500);
  return cluster;
}

function adminOf({ isWitness, witness, replicator }: FakeNode): Admin {
  const options = { vrrpMode: null, transferTimeoutMs: 1_000 };
  return new Admin(options, isWitness ? witness : replicator);
}

/** Watches from now on. */
function watch(node: FakeNode, query: FlowQuery = {}) {
  const got: FlowEvent[] = [];
  const stop = adminOf(node).watchFlows(query, (events) => got.push(...events));
  return { got, stop };
}

/** Kind and source port of each. */
const short = (events: readonly FlowEvent[]): string[] =>
  events.map((it) => (it.kind === 'gap' ? 'gap' : `${it.kind} ${it.flow.original.sport}`));

/** What was applied in this turn is told at its end. */
const turn = () => new Promise((resolve) => setImmediate(resolve));

describe('the feed of flows', () => {
  it.each(['fw1', 'fw2', 'w'])('tells on %s of flows that come, change and go', async (id) => {
    const cluster = await activeCluster();
    const { kernel } = cluster.node('fw1');
    const { got } = watch(cluster.node(id));
    kernel.born(flowOf({ sport: 1 }));
    await cluster.clock.advance(500);
    kernel.changed(flowOf({ sport: 1, state: 4 }));
    await cluster.clock.advance(500);
    kernel.died(flowOf({ sport: 1, state: 7 }));
    await cluster.clock.advance(5_000);
    await turn();
    expect(short(got)).toEqual(['new 1', 'update 1', 'destroy 1']);
    expect(got[1]).toMatchObject({
      flow: { protocol: 'tcp', state: 'FIN_WAIT', node: 'fw1', original: { src: '192.168.0.3' } },
    });
  });

  it('tells only of those that match, in the grammar of listings', async () => {
    const cluster = await activeCluster();
    const { kernel } = cluster.node('fw1');
    const fw2 = cluster.node('fw2');
    const watched = {
      port: watch(fw2, { sport: 2 }),
      prefix: watch(fw2, { src: '10.1.0.0/16' }),
      mark: watch(fw2, { mark: 7 }),
      protocol: watch(fw2, { proto: 'udp' }),
      zone: watch(fw2, { zone: 3 }),
    };
    kernel.born(flowOf({ sport: 1, src: '10.1.2.3' }));
    kernel.born(flowOf({ sport: 2, mark: 7 }));
    kernel.born(flowOf({ sport: 3, protocol: 17 }));
    await cluster.clock.advance(500);
    await turn();
    const told = Object.entries(watched).map(([name, { got }]) => [name, short(got)]);
    expect(Object.fromEntries(told)).toEqual({
      port: ['new 2'],
      prefix: ['new 1'],
      mark: ['new 2'],
      protocol: ['new 3'],
      zone: [],
    });
  });

  it('reads no row while nobody watches', async () => {
    const cluster = await activeCluster();
    const { kernel } = cluster.node('fw1');
    const w = cluster.node('w');
    const reads = vi.spyOn(w.table, 'read');
    const { got, stop } = watch(w);
    kernel.born(flowOf({ sport: 1 }));
    await cluster.clock.advance(500);
    await turn();
    expect(reads).toHaveBeenCalledTimes(1);
    stop();
    kernel.born(flowOf({ sport: 2 }));
    await cluster.clock.advance(500);
    await turn();
    expect(reads).toHaveBeenCalledTimes(1);
    expect(short(got)).toEqual(['new 1']);
  });

  it('delivers a large commit in pages, and says how much it left out', async () => {
    const cluster = await activeCluster();
    const { got } = watch(cluster.node('fw2'), { proto: 'tcp' });
    const feed = cluster.node('fw2').replicator.flowFeed;
    for (let sport = 1; sport <= 10_500; sport += 1) feed.noteRemoved(flowOf({ sport }));
    await turn();
    expect(got).toHaveLength(250);
    await cluster.clock.advance(1_000);
    expect(got).toHaveLength(10_001);
    expect(got.at(-1)).toMatchObject({ kind: 'gap', missed: 500 });
  });

  it('says that a snapshot has replaced the table', async () => {
    const cluster = await activeCluster();
    const fw3 = cluster.node('fw3');
    const { got } = watch(fw3);
    await fw3.restoreFrom(cluster.node('fw2'));
    expect(got).toMatchObject([{ kind: 'gap', missed: null }]);
  });

  it('refuses an address that is none', async () => {
    const cluster = await activeCluster();
    expect(() => watch(cluster.node('fw1'), { src: '10.0.0.0/33' })).toThrow(/10\.0\.0\.0\/33/);
  });
});
