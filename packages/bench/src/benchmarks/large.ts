import { setTimeout as sleep } from 'node:timers/promises';
import { changeMembers, type Firewall, memberAddress, waitFor } from '@raftwall/lab';
import { ConntrackEntry, ConntrackStatus } from '@raftwall/netlink';
import { TcpState } from '@raftwall/netlink/constants';
import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { fill } from '../lab/flows.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { reniceMainThread } from '../lab/launcher.ts';
import { fillFlow } from '../load/flow-plan.ts';
import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import { FlowTraffic } from '../load/flow-traffic.ts';
import { KernelWriter } from '../load/kernel-writer.ts';
import { residentBytes } from '../load/process-memory.ts';

const tableFlows = 1_000_000;
const timeoutSeconds = 240;
const polling = { timeoutMs: 1000 * timeoutSeconds, intervalMs: 100 };

export const large: Benchmark = {
  name: 'large',
  title: 'A million flows',
  method: `The runs share one cluster. Resident memory is read once, 20 s after the last flow. Times are from the start of the process until it is ready.
A standby restarts after SIGTERM, and its kernel keeps the flows. A new member joins under 1,000 flows/s.
The firewalls share one hash table, so a dump walks the entries of all.`,
  rows: [
    { key: 'emptyMiB', title: 'memory without flows, MiB' },
    { key: 'activeMiB', title: 'memory of the active node, MiB', goal: { max: 350 } },
    { key: 'standbyMiB', title: 'memory of the larger standby, MiB', goal: { max: 350 } },
    { key: 'restart', title: 'restart, s' },
    { key: 'restartRatio', title: 'restart / a bare dump', goal: { max: 1.5 } },
    { key: 'join', title: 'join, s' },
    { key: 'joinRatio', title: 'join / a bare loop of the same creates', goal: { max: 2 } },
    {
      key: 'missing',
      title: 'flows missing after the join, all runs',
      isTotal: true,
      goal: { max: 0 },
    },
  ],
  sides: ['raftwall'],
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
  const samples: Sample[] = [
    { emptyMiB, activeMiB: activeMiB!, standbyMiB: Math.max(...standbys) },
  ];
  for (let run = 0; run < runs; run += 1) {
    const firstFlow = lab.traffic.next + run * rate * timeoutSeconds;
    samples[run] = {
      ...samples[run],
      ...(await measureRestart(lab.standbys[0]!)),
      ...(await measureJoin(lab, table, rate, firstFlow)),
    };
    lab.assertNoFailover();
  }
  return samples;
}

async function measureRestart(standby: Firewall): Promise<Sample> {
  await standby.stopDaemon();
  const dump = await secondsOf(() => repliedFlows(namespaceOf(standby)));
  const restart = await secondsOf(() => startUntilReady(standby));
  return { restart, restartRatio: restart / dump };
}

async function measureJoin(
  lab: Lab,
  table: FlowSet,
  flowsPerSecond: number,
  firstFlow: number,
): Promise<Sample> {
  const { cluster } = lab;
  const member = await cluster.addFirewall();
  const loop = await secondsOf(() => createBare(member, table.size));
  await member.namespace.exec('conntrack', ['-F']);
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
  return { join, joinRatio: join / loop, missing };
}

async function startUntilReady(firewall: Firewall): Promise<void> {
  const { id, raftwall } = firewall;
  firewall.startRaftwall();
  await waitFor(`${id} answers`, () => raftwall.status(), polling);
  reniceMainThread(raftwall.pid);
  await waitFor(`${id} is ready`, async () => (await raftwall.status()).ready || null, polling);
}

function createBare(firewall: Firewall, flows: number): void {
  const writer = new KernelWriter(namespaceOf(firewall));
  const entry = new ConntrackEntry();
  for (let number = 0; number < flows; number += 1) {
    fillFlow(number, entry);
    entry.status = ConntrackStatus.confirmed | ConntrackStatus.seenReply | ConntrackStatus.assured;
    entry.tcpState = TcpState.established;
    writer.create(entry);
  }
  writer.flush();
  writer.close();
}

async function secondsOf(work: () => unknown): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1000;
}
