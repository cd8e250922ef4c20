import { setTimeout as sleep } from 'node:timers/promises';
import { ConntrackEntry, ConntrackStatus } from '@raftwall/netlink';
import type { Benchmark, Options, Sample, Side } from '../benchmark.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { fillRandomNatFlow } from '../load/flow-plan.ts';
import { dumpFlows } from '../load/flow-set.ts';
import { KernelWriter } from '../load/kernel-writer.ts';
import { figure } from '../report/page.ts';

const flowsDefault = 80_000;
const flowsPerSecond = 8_000;
const tickMs = 5;
/** Longer than a commit takes. */
const graceMs = 2_000;

export const oneSource: Benchmark = {
  name: 'one-source',
  title: 'One source port with random NAT ports',
  method: `A scanner or a DHT client opens many flows from one socket. Here ${figure(flowsDefault)} answered UDP flows with random SNAT ports are created in the active kernel
through ctnetlink, ${figure(flowsPerSecond)} a second, on a pair that has just started. In one lab all have the same source address and port, and in another each has its own.
The standby's CPU is counted until ${graceMs / 1_000} s after the last flow, and divided by the flows that its kernel has by then.`,
  rows: [
    { key: 'different', title: 'different sources: standby, µs per flow' },
    { key: 'same', title: 'one source: standby, µs per flow' },
    { key: 'factor', title: 'one source / different sources' },
    { key: 'missing', title: 'one source: flows missing on the standby' },
  ],
  sides: ['raftwall', 'release', 'conntrackd'],
  showsRelease: true,
  settings: ['flows'],
  measure: async (side, options) => {
    const different = await measure(side, options, false);
    const same = await measure(side, options, true);
    return {
      different: different['us']!,
      same: same['us']!,
      factor: same['us']! / different['us']!,
      missing: same['missing']!,
    };
  },
};

function measure(side: Side, options: Options, hasOneSource: boolean): Promise<Sample> {
  const { flows = flowsDefault } = options;
  return Lab.use(side, { ...options, cluster: { firewalls: 2 } }, async (lab) => {
    const { standbyUs } = await lab.observe(hasOneSource ? 'same' : 'different', async () => {
      await createFlows(namespaceOf(lab.active), flows, hasOneSource);
      await sleep(graceMs);
    });
    let written = 0;
    await dumpFlows(namespaceOf(lab.standbys[0]!), ({ status }) =>
      status & ConntrackStatus.sourceNat ? written++ : -1,
    );
    return { us: standbyUs / written, missing: flows - written };
  });
}

async function createFlows(namespace: string, flows: number, hasOneSource: boolean): Promise<void> {
  const writer = new KernelWriter(namespace);
  const entry = new ConntrackEntry();
  const startMs = performance.now();
  for (let created = 0; created < flows; await sleep(tickMs)) {
    const due = Math.min(flows, ((performance.now() - startMs) * flowsPerSecond) / 1_000);
    for (; created < due; created += 1) {
      fillRandomNatFlow(created, hasOneSource, entry);
      writer.create(entry);
    }
    writer.flush();
  }
  writer.close();
  if (writer.refused > 0) throw new Error(`The active kernel refused ${writer.refused} flows.`);
}
