import { FlowKeyProbe } from '@raftwall/flow-table';
import { expect, it } from 'vitest';
import { TableComparison } from '../../src/health/verify/table-comparison.ts';
import { KeyMemory } from '../../src/replication/flows/key-memory.ts';
import { packFlows } from '../../src/replication/flows/packed-flows.ts';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf, Status } from '../support/flows.ts';

/** The ports of two flows whose keys have the same hash in this process. */
function collidingPorts() {
  const [flow, probe, seen] = [flowOf(), new FlowKeyProbe(), new Map<number, number>()];
  for (flow.originalL4 = 0x4000_0001; ; flow.originalL4 += 1) {
    const { hash } = probe.set(flow);
    if (seen.has(hash))
      return [seen.get(hash)!, flow.originalL4].map((it) => ({
        sport: it >>> 16,
        dport: it & 0xffff,
      }));
    seen.set(hash, flow.originalL4);
  }
}

it('a resync restores a flow although another one with the same hash has an event meanwhile', async () => {
  const [missing, other] = collidingPorts();
  const cluster = await activeCluster();
  const [fw1, fw2] = cluster.nodes;
  fw1.kernel.born(flowOf(missing));
  await cluster.clock.advance(1_000);
  fw2.kernel.vanished(flowOf(missing));
  fw2.kernel.duringDump = () =>
    fw2.kernel.born(flowOf({ ...other, status: Status.confirmed, state: 1 }));
  void fw2.replicator.resyncNow();
  await cluster.clock.advance(100);
  expect(fw2.kernel.has(flowOf(missing))).toBe(true);
});

it('a former MASTER hands a flow over although the log has deleted another one with the same hash', async () => {
  const [own, ended] = collidingPorts().map((it) => flowOf(it));
  const cluster = await activeCluster();
  const [fw1, fw2] = cluster.nodes;
  cluster.takesDirect = true;
  fw1.kernel.born(ended);
  await cluster.clock.advance(200);
  fw2.setMastering(true);
  fw2.kernel.unobserved(own);
  fw1.kernel.died(ended);
  await cluster.clock.advance(2_000);
  fw2.setMastering(false);
  await cluster.clock.advance(2_000);
  expect([own, ended].map((it) => fw1.kernel.has(it))).toEqual([true, false]);
});

it('verify reports a missing row although another one with the same hash is deleted meanwhile', async () => {
  const [missing, ended] = collidingPorts().map((it) => flowOf(it));
  const listings = [[missing, ended], [], [missing]];
  const readPage = async () => ({ rows: packFlows(listings.shift()), cursor: -1, index: 1 });
  const found = await new TableComparison(readPage).run('fw1', 'fw2', 2);
  expect(found.named.map(({ flow }) => flow.originalL4)).toEqual([missing.originalL4]);
});

it('a memory of keys has at least its capacity of the newest, and at most twice that', () => {
  const [memory, probe] = [new KeyMemory(3_000), new FlowKeyProbe()];
  const ports = Array.from({ length: 8_000 }, (_, at) => at + 1);
  for (const sport of ports) memory.remember(probe.set(flowOf({ sport })), 1 + (sport % 3));
  expect(ports.map((sport) => memory.recall(probe.set(flowOf({ sport }))))).toEqual(
    ports.map((sport) => (sport <= 3_000 ? 0 : 1 + (sport % 3))),
  );
});
