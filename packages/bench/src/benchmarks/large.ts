import { setTimeout as sleep } from 'node:timers/promises';
import { changeMembers, type Firewall, memberAddress, reniceThreads, waitFor } from '@raftwall/lab';
import { fullPauseMsPerEntry } from '@raftwall/replicator';
import type { Benchmark, Options, Sample, Side } from '../benchmark.ts';
import { fill } from '../lab/flows.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import { FlowTraffic } from '../load/flow-traffic.ts';
import { residentBytes } from '../load/process-memory.ts';
import { secondsOf } from '../load/stopwatch.ts';
import { rest } from './idle.ts';

const tableFlows = 1_000_000;
const timeoutSeconds = 240;
/** While nothing changes, full resyncs are so many pauses apart, up to a limit. Release 0.6.0 waits for one. */
const pausesAtRest = 6;
const restPauseMsMax = 600_000;
const polling = { timeoutMs: 1000 * timeoutSeconds, intervalMs: 100 };

export const large: Benchmark = {
  name: 'large',
  title: 'A million flows',
  method: `The flows are idle, with timeouts of a day. Memory is read 20 s after the last one. CPU is the mean of slices of 12 s, plus a share of the full resync that comes every ${restPauseMsMax / 1_000} s.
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
  cases: ['rest', 'join', 'restart'],
  settings: ['flows', 'rate', 'warm-up'],
  runs: 3,
  flows: tableFlows,
  measure: (side, options) => Lab.use(side, options, (lab) => measure(lab, side, options)),
};

async function measure(lab: Lab, side: Side, options: Options): Promise<Sample[]> {
  const { runs, cases, flows = tableFlows, rate = 1_000 } = options;
  const emptyMiB = memoryOf(lab)[0]!;
  await lab.active.raftwall.command(['flows', 'limit', String(2 * flows)]);
  const table = await fill(lab, flows);
  const samples = cases.includes('rest')
    ? await measureRest(lab, fullResyncPauseMs(side, flows), options)
    : Array.from({ length: runs }, (): Sample => ({}));
  samples[0]!['emptyMiB'] = emptyMiB;
  for (const [run, sample] of cases.includes('join') ? samples.entries() : []) {
    const firstFlow = lab.traffic.next + run * rate * timeoutSeconds;
    Object.assign(sample, await measureJoin(lab, table, rate, firstFlow));
    lab.assertNoFailover();
  }
  if (cases.includes('restart')) {
    await lab.standbys[0]!.stopDaemon();
    samples[0]!['restart'] = await secondsOf(() => startUntilReady(lab.standbys[0]!));
  }
  return samples;
}

function memoryOf(lab: Lab): number[] {
  return lab.pids.map((pid) => residentBytes(pid) / 1024 ** 2);
}

function fullResyncPauseMs(side: Side, flows: number): number {
  const pauses = side === 'release' ? 1 : pausesAtRest;
  return Math.min(restPauseMsMax, pauses * fullPauseMsPerEntry * flows);
}

async function measureRest(lab: Lab, pauseMs: number, options: Options): Promise<Sample[]> {
  await sleep(1000 * (options['warm-up'] ?? 20));
  const [activeMiB, ...standbys] = memoryOf(lab);
  const resync = await fullResyncShare(lab, pauseMs);
  const samples = await rest(lab, options.runs);
  for (const sample of samples) {
    sample['restActive']! += resync.active;
    sample['restStandby']! += resync.standby;
  }
  Object.assign(samples[0]!, { activeMiB, standbyMiB: Math.max(...standbys) });
  return samples;
}

/** In % of a core. It is too rare to fall into the slices, so one is requested. */
async function fullResyncShare(
  lab: Lab,
  pauseMs: number,
): Promise<{ active: number; standby: number }> {
  const { activeUs, standbyUs } = await lab.observe('resync', () =>
    Promise.all(lab.cluster.firewalls.map((it) => it.raftwall.command(['-R']))),
  );
  const pauseUs = 1_000 * pauseMs;
  return { active: (100 * activeUs) / pauseUs, standby: (100 * standbyUs) / pauseUs };
}

async function measureJoin(
  lab: Lab,
  table: FlowSet,
  flowsPerSecond: number,
  firstFlow: number,
): Promise<Sample> {
  const { cluster } = lab;
  const member = await lab.addFirewall();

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
