import { setTimeout as sleep } from 'node:timers/promises';
import { changeMembers, type Firewall, memberAddress, reniceThreads, waitFor } from '@raftwall/lab';
import { fullPauseMsPerEntry } from '@raftwall/replicator';
import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { fill } from '../lab/flows.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import { FlowTraffic } from '../load/flow-traffic.ts';
import { residentBytes } from '../load/process-memory.ts';
import { rest } from './idle.ts';

const tableFlows = 1_000_000;
const timeoutSeconds = 240;
const polling = { timeoutMs: 1000 * timeoutSeconds, intervalMs: 100 };

export const large: Benchmark = {
  name: 'large',
  title: 'A million flows',
  method: `The flows are idle, with timeouts of a day. Memory is read 20 s after the last one. CPU is the mean of slices of 12 s, plus a share of the full resync that comes every 500 s.
A standby restarts once, and its kernel keeps the flows. New members join under 1,000 flows/s. Both times end when the node is ready.`,
  rows: [
    { key: 'emptyMiB', title: 'memory without flows, MiB' },
    { key: 'activeMiB', title: 'memory of the active node, MiB' },
    { key: 'standbyMiB', title: 'memory of the larger standby, MiB' },
    { key: 'restActive', title: 'active node at rest, % of a core', isMean: true },
    { key: 'restStandby', title: 'standby at rest, % of a core', isMean: true },
    { key: 'script', title: 'liveness script in addition, % of a core', isMean: true },
    { key: 'restart', title: 'restart, s' },
    { key: 'join', title: 'join, s' },
    { key: 'missing', title: 'flows missing after the join, all runs', isTotal: true },
  ],
  sides: ['raftwall'],
  optionalSides: ['release'],
  settings: ['flows', 'rate', 'warm-up'],
  flows: tableFlows,
  measure: (side, options) => Lab.use(side, options, (lab) => measure(lab, options)),
};

async function measure(lab: Lab, options: Options): Promise<Sample[]> {
  const { runs, flows = tableFlows, rate = 1_000 } = options;
  const memory = (): number[] => lab.pids.map((pid) => residentBytes(pid) / 1024 ** 2);
  const emptyMiB = memory()[0]!;
  await lab.active.raftwall.command(['flows', 'limit', String(2 * flows)]);
  const table = await fill(lab, flows);
  await sleep(1000 * (options['warm-up'] ?? 20));
  const [activeMiB, ...standbys] = memory();
  const resync = await fullResyncShare(lab, flows);
  const samples = await rest(lab, runs);
  for (const [run, sample] of samples.entries()) {
    sample['restActive']! += resync.active;
    sample['restStandby']! += resync.standby;
    Object.assign(
      sample,
      await measureJoin(lab, table, rate, lab.traffic.next + run * rate * timeoutSeconds),
    );
    lab.assertNoFailover();
  }
  await lab.standbys[0]!.stopDaemon();
  const restart = await secondsOf(() => startUntilReady(lab.standbys[0]!));
  Object.assign(samples[0]!, { emptyMiB, activeMiB, standbyMiB: Math.max(...standbys), restart });
  return samples;
}

/** In % of a core. It is too rare to fall into the slices, so one is requested. */
async function fullResyncShare(
  lab: Lab,
  flows: number,
): Promise<{ active: number; standby: number }> {
  const { activeUs, standbyUs } = await lab.observe('resync', () =>
    Promise.all(lab.cluster.firewalls.map((it) => it.raftwall.command(['-R']))),
  );
  const pauseUs = 1_000 * fullPauseMsPerEntry * flows;
  return { active: (100 * activeUs) / pauseUs, standby: (100 * standbyUs) / pauseUs };
}

async function measureJoin(
  lab: Lab,
  table: FlowSet,
  flowsPerSecond: number,
  firstFlow: number,
): Promise<Sample> {
  const { cluster } = lab;
  const member = await cluster.addFirewall();

  const load = new FlowTraffic(namespaceOf(lab.active), firstFlow);
  const flows = flowsPerSecond * timeoutSeconds;
  // It is stopped before its last flow.
  load.create({ flowsPerSecond, flows, isClosing: true }).catch(() => undefined);
  const admit = (): Promise<unknown> =>
    Promise.all([
      startUntilReady(member),
      changeMembers(cluster, 'add', member.id, memberAddress(member)),
    ]);
  const { value: join } = await lab
    .observe('join', () => secondsOf(admit))
    .finally(() => load.end());
  const missing = table.missingIn(await repliedFlows(namespaceOf(member)));
  await member.powerLoss();
  await changeMembers(cluster, 'remove', member.id);
  // Its entries would slow the next run's dumps down.
  await member.namespace.exec('conntrack', ['-F']);
  return { join, missing };
}

async function startUntilReady(firewall: Firewall): Promise<void> {
  const { id, raftwall } = firewall;
  firewall.startRaftwall();
  await waitFor(`${id} answers`, () => raftwall.status(), polling);
  reniceThreads(firewall);
  await waitFor(`${id} is ready`, async () => (await raftwall.status()).ready || null, polling);
}

async function secondsOf(work: () => unknown): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1000;
}
