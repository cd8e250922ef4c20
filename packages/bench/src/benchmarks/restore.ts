import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '@raftwall/lab';
import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { fill } from '../lab/flows.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { repliedFlows } from '../load/flow-set.ts';

const tableFlows = 100_000;

export const restore: Benchmark = {
  name: 'restore',
  title: 'Restore after a power loss',
  method: `Both firewalls of a pair lose power, and the standby boots alone. The time is from the start of the process until it is up, when systemd would start keepalived.
It includes the second in which the node waits for an answer from the other firewall. The files are in the page cache.`,
  rows: [
    { key: 'plain', title: 'start without flows, beside a running firewall, s' },
    { key: 'added', title: 'added by a restore of 100,000 flows, s' },
    { key: 'missing', title: 'flows missing by then, all runs', isTotal: true },
  ],
  sides: ['raftwall'],
  settings: ['flows'],
  flows: tableFlows,
  measure: (side, options) =>
    Lab.use(side, { ...options, cluster: { firewalls: 2 } }, (lab) => measure(lab, options)),
};

async function measure(lab: Lab, { flows = tableFlows }: Options): Promise<Sample> {
  const standby = lab.standbys[0]!;
  const secondsToBoot = async (): Promise<number> => {
    await standby.powerOn();
    const startMs = performance.now();
    standby.startRaftwall();
    await waitFor('the node is up', () => standby.raftwall.status(), { intervalMs: 20 });
    return (performance.now() - startMs) / 1_000;
  };
  await standby.powerLoss();
  const plain = await secondsToBoot();
  await lab.cluster.waitReady();
  const table = await fill(lab, flows);
  await sleep(2_000);
  await Promise.all([lab.active.powerLoss(), standby.powerLoss()]);
  const added = (await secondsToBoot()) - plain;
  return { plain, added, missing: table.missingIn(await repliedFlows(namespaceOf(standby))) };
}
