import { changeMembers, type Firewall, memberAddress } from '@raftwall/lab';
import { ConntrackEntry, ConntrackStatus } from '@raftwall/netlink';
import { TcpState } from '@raftwall/netlink/constants';
import { fillFlow } from '../load/flow-plan.ts';
import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import { FlowTraffic, probeLatency } from '../load/flow-traffic.ts';
import { KernelWriter } from '../load/kernel-writer.ts';
import type { LatencySummary } from '../load/latency.ts';
import { reportFigures } from '../report/figures.ts';
import { CrowdedCluster, namespaceOf, readyMs } from './crowded-cluster.ts';
import { goalLoad, type ManyFlowsOptions, parseManyFlows } from './options.ts';

/** Of a join to a bare loop of the same creates. */
const ratioMax = 2;
/** Of the latency probe, from the start of the new member. */
const probedMs = 15_000;
const timeoutMs = 240_000;
/** More than any load before it has made. */
const firstFlowStep = 5_000_000;

/** What one member that joined showed. */
interface Joined {
  readonly seconds: number;
  /** Of a loop that only creates the same flows in its kernel. */
  readonly bareSeconds: number;
  /** From the active kernel to that of an old standby meanwhile. */
  readonly latency: LatencySummary;
  /** Flows a second that were created meanwhile. */
  readonly achievedPerSecond: number;
  /** Replied flows of the active kernel when the load had stopped. */
  readonly expected: number;
  /** Those that its own kernel lacked as it said ready. */
  readonly missingAtReady: number;
  /** The same when it had had time for what was on its way. */
  readonly missing: number;
}

/** Time until a member with an empty disk and an empty kernel is ready, under load. */
export async function benchJoin(args: readonly string[]): Promise<void> {
  const { runs, flows, flowsPerSecond } = parseManyFlows('join', args);
  const joined: Joined[] = [];
  const crowd = await CrowdedCluster.start(flows);
  const { machine } = crowd;
  try {
    await crowd.fill(flows);
    for (let run = 0; run < runs; run += 1) {
      joined.push(await joinUnderLoad(crowd, { flows, flowsPerSecond }, (run + 1) * firstFlowStep));
      console.error(`run ${run + 1} of ${runs}: ${JSON.stringify(joined.at(-1))}`);
    }
  } finally {
    await crowd.remove();
  }
  reportFigures({
    ...{ name: 'join', title: `Join with ${flows.toLocaleString('en')} flows`, machine },
    rows: [
      {
        ...{ what: 'join, until ready', unit: 's' },
        values: joined.map(({ seconds }) => seconds),
      },
      {
        ...{ what: 'a bare loop of the same creates', unit: 's' },
        values: joined.map(({ bareSeconds }) => bareSeconds),
      },
      {
        ...{ what: 'join / bare loop', unit: 'ratio' },
        ...(flows === goalLoad.flows ? { max: ratioMax } : {}),
        values: joined.map(({ seconds, bareSeconds }) => seconds / bareSeconds),
      },
      ...(['p50Ms', 'p99Ms'] as const).map((share) => ({
        ...{ what: `kernel to kernel meanwhile, ${share.slice(0, 3)}`, unit: 'ms' },
        values: joined.map(({ latency }) => latency[share]),
      })),
      {
        ...{ what: 'created meanwhile', unit: 'flows/s' },
        values: joined.map(({ achievedPerSecond }) => achievedPerSecond),
      },
      {
        ...{ what: 'flows that its kernel is to have', unit: 'flows' },
        values: joined.map(({ expected }) => expected),
      },
      {
        ...{ what: 'missing as it says ready', unit: 'flows' },
        values: joined.map(({ missingAtReady }) => missingAtReady),
      },
      {
        ...{ what: 'missing afterwards', unit: 'flows', max: 0 },
        values: joined.map(({ missing }) => missing),
      },
    ],
    notes: [
      `From the start of the process until its status says ready, while ${flowsPerSecond.toLocaleString('en')} flows/s are asked of the active node; four daemons share the machine's cores with the load.`,
      'Missing: replied flows of the active kernel that its kernel lacks. The load is stopped when it says ready: what is on its way at that moment is missing, too.',
    ],
  });
}

async function joinUnderLoad(
  crowd: CrowdedCluster,
  { flows: standing, flowsPerSecond }: Omit<ManyFlowsOptions, 'runs'>,
  firstFlow: number,
): Promise<Joined> {
  const newcomer = await crowd.cluster.addFirewall();
  const bareSeconds = await createBare(newcomer, standing);
  const load = new FlowTraffic(namespaceOf(crowd.active), firstFlow);
  const flows = (flowsPerSecond * timeoutMs) / 1000;
  // It is ended in the midst of it.
  const running = load.create({ flowsPerSecond, flows, isClosing: true }).catch(() => undefined);
  try {
    newcomer.startRaftwall(true);
    const added = changeMembers(crowd.cluster, 'add', newcomer.id, memberAddress(newcomer));
    const paths = { active: namespaceOf(crowd.active), standby: namespaceOf(crowd.standbys[0]!) };
    const probed = probeLatency(paths, probedMs);
    const [ms, latency] = await Promise.all([readyMs(newcomer, timeoutMs), probed, added]);
    await load.end();
    const atReady = await compare(crowd, newcomer);
    // Not before: each refusal costs the start of a command line, which together take a core.
    await Promise.all([changeMembers(crowd.cluster, 'promote', newcomer.id), running]);
    await crowd.waitWhole(newcomer, timeoutMs).catch(() => undefined);
    const { expected, missing } = await compare(crowd, newcomer);
    await crowd.assertActiveStayed();
    if (expected.last < firstFlow) throw new Error('the load did not last');
    const seconds = ms / 1000;
    return {
      ...{
        seconds,
        bareSeconds,
        latency,
        missing,
        missingAtReady: atReady.missing,
        expected: expected.size,
      },
      achievedPerSecond: (expected.last + 1 - firstFlow) / seconds,
    };
  } finally {
    await load.end();
    await dismiss(crowd, newcomer);
  }
}

/** @returns the seconds that the creates have taken; the kernel is empty again */
async function createBare(firewall: Firewall, flows: number): Promise<number> {
  const writer = new KernelWriter(namespaceOf(firewall));
  const entry = new ConntrackEntry();
  const startMs = performance.now();
  for (let number = 0; number < flows; number += 1) {
    fillFlow(number, entry);
    entry.status = ConntrackStatus.confirmed | ConntrackStatus.seenReply | ConntrackStatus.assured;
    entry.tcpState = TcpState.established;
    writer.create(entry);
  }
  writer.flush();
  const seconds = (performance.now() - startMs) / 1000;
  writer.close();
  await firewall.namespace.exec('conntrack', ['-F']);
  return seconds;
}

/** Its kernel is read first: what arrives meanwhile is missing. */
async function compare(
  { active }: CrowdedCluster,
  newcomer: Firewall,
): Promise<{ readonly expected: FlowSet; readonly missing: number }> {
  const found = await repliedFlows(namespaceOf(newcomer));
  const expected = await repliedFlows(namespaceOf(active));
  return { expected, missing: expected.missingIn(found) };
}

/** Its kernel is emptied as well: the conntrack table of the machine is shared. */
async function dismiss({ cluster }: CrowdedCluster, newcomer: Firewall): Promise<void> {
  await newcomer.powerLoss();
  await changeMembers(cluster, 'remove', newcomer.id);
  await newcomer.namespace.exec('conntrack', ['-F']);
}
