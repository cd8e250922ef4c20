import { changeMembers, type Firewall, memberAddress } from '@raftwall/lab';
import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import { FlowTraffic } from '../load/flow-traffic.ts';
import { reportFigures } from '../report/figures.ts';
import { CrowdedCluster, namespaceOf, readyMs } from './crowded-cluster.ts';
import { goalLoad, parseManyFlows } from './options.ts';

const secondsMax = 10;
const timeoutMs = 240_000;
/** More than any load before it has made. */
const firstFlowStep = 5_000_000;

/** What one member that joined showed. */
interface Joined {
  readonly seconds: number;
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
      joined.push(await joinUnderLoad(crowd, flowsPerSecond, (run + 1) * firstFlowStep));
      console.error(`run ${run + 1} of ${runs}: ${JSON.stringify(joined.at(-1))}`);
    }
  } finally {
    await crowd.remove();
  }
  const isGoalLoad = flows >= goalLoad.flows && flowsPerSecond >= goalLoad.flowsPerSecond;
  reportFigures({
    ...{ name: 'join', title: `Join with ${flows.toLocaleString('en')} flows`, machine },
    rows: [
      {
        ...{ what: 'started with nothing, ready', unit: 's' },
        ...(isGoalLoad ? { max: secondsMax } : {}),
        values: joined.map(({ seconds }) => seconds),
      },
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
  flowsPerSecond: number,
  firstFlow: number,
): Promise<Joined> {
  const newcomer = await crowd.cluster.addFirewall();
  const load = new FlowTraffic(namespaceOf(crowd.active), firstFlow);
  const flows = (flowsPerSecond * timeoutMs) / 1000;
  // It is ended in the midst of it.
  const running = load.create({ flowsPerSecond, flows, isClosing: true }).catch(() => undefined);
  try {
    newcomer.startRaftwall(true);
    const added = changeMembers(crowd.cluster, 'add', newcomer.id, memberAddress(newcomer));
    const [ms] = await Promise.all([readyMs(newcomer, timeoutMs), added]);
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
      ...{ seconds, missing, missingAtReady: atReady.missing, expected: expected.size },
      achievedPerSecond: (expected.last + 1 - firstFlow) / seconds,
    };
  } finally {
    await load.end();
    await dismiss(crowd, newcomer);
  }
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
