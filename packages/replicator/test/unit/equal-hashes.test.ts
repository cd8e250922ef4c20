import { FlowKeyProbe } from '@raftwall/flow-table';
import { expect, it } from 'vitest';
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
  void fw2.replicator.reconcileNow();
  await cluster.clock.advance(100);
  expect(fw2.kernel.has(flowOf(missing))).toBe(true);
});
