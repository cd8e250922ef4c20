import { waitFor } from '@raftwall/lab';
import { costedMs, type FlowCost, meterFlowCost } from '../load/flow-cost.ts';
import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import { FlowTraffic, probeLatency } from '../load/flow-traffic.ts';
import type { LatencySummary } from '../load/latency.ts';
import { cpuUsOfAll } from '../load/process-cpu.ts';
import { residentBytes } from '../load/process-memory.ts';
import type { TrafficResult } from '../load/traffic-messages.ts';
import type { Side, SideNode } from './side.ts';

/** What is measured on each side. */
export interface MeasuredLoad {
  /** Flows a second at which cost and latency are measured. */
  readonly rates: readonly number[];
  /** Under the highest rate, once a side: a daemon that runs for months has long compiled what it runs. */
  readonly warmUpMs: number;
  /** Flows that are open while memory is measured. */
  readonly standingFlows: number;
  /** Flows a second when the active firewall fails. */
  readonly crashRate: number;
}

/** What one rate brought about. */
export interface RateResult extends FlowCost, TrafficResult {
  readonly flowsPerSecond: number;
  /** Flows that the worst standby had too many when all had ended. */
  readonly left: number;
  readonly latency: LatencySummary | null;
  /** CPU of the load's process, which only writes the same flows to a kernel. */
  readonly bareCpuUsPerFlow?: number;
}

/** One of the rising rates. */
export interface RampStep extends TrafficResult {
  readonly flowsPerSecond: number;
  /** Replied flows that the worst standby lacked when the load paused. */
  readonly missing: number;
}

/** What one side showed in one run. */
export interface SideResult {
  readonly rates: readonly RateResult[];
  /** Ends with the first rate that was not kept. */
  readonly ramp: readonly RampStep[];
  /** What resident memory has grown by since the daemon was started and empty: buffers that have filled once are in it. */
  readonly activeBytesPerFlow: number;
  readonly standbyBytesPerFlow: number;
  /** Replied flows of the dead firewall's kernel that the worst kernel left lacks. */
  readonly lostAtCrash: number;
  /** Flows a second that were created until then: less than asked for where the machine has no time left. */
  readonly crashAchievedPerSecond: number;
  readonly remarks: readonly string[];
}

const rampFlowsPerSecond = 5_000;
const rampStepMs = 3_000;
/** The probe's process takes a while to start, and is to end before the load. */
const probedMs = costedMs - 2_000;
const settleMs = 10_000;
/** The load runs so long before the active firewall fails. */
const beforeCrashMs = 2500;

/** Runs all stages on a side that is ready, and leaves it without its active firewall. */
export async function measureSide(side: Side, load: MeasuredLoad): Promise<SideResult> {
  const grown = growthOf([side.active, ...side.standbys]);
  const traffic = new FlowTraffic(side.active.namespace);
  try {
    await warmUp(side, traffic, Math.max(...load.rates), load.warmUpMs);
    const rates: RateResult[] = [];
    for (const flowsPerSecond of load.rates) {
      rates.push(await measureRate(side, traffic, flowsPerSecond));
      console.error(`    ${flowsPerSecond} flows/s done`);
    }
    const standing = await measureStanding(side, traffic, load.standingFlows, grown);
    const ramp = await rampUp(side, traffic);
    const remarks = await side.remarks();
    return { rates, ramp, ...standing, remarks, ...(await crash(side, traffic, load.crashRate)) };
  } finally {
    await traffic.end();
  }
}

/** A load with timed flows in it, and its cost until the end of its last flow has arrived everywhere. */
export async function measureRate(
  side: Side,
  traffic: FlowTraffic,
  flowsPerSecond: number,
): Promise<RateResult> {
  const costOf = meterFlowCost(side.active, side.standbys);
  const bareStartUs = cpuUsOfAll([traffic.pid]);
  const flows = flowsIn(flowsPerSecond, costedMs);
  const load = traffic.create({ flowsPerSecond, flows, isClosing: true });
  const [result, latency] = await Promise.all([load, probed(side)]);
  await traffic.finish();
  const left = await ended(side);
  const bareCpuUsPerFlow = (cpuUsOfAll([traffic.pid]) - bareStartUs) / flows;
  return { flowsPerSecond, left, latency, bareCpuUsPerFlow, ...result, ...costOf(flows) };
}

/** Whether a load came as fast as it was asked to. */
export function isKept(achievedPerSecond: number, flowsPerSecond: number): boolean {
  return achievedPerSecond >= 0.95 * flowsPerSecond;
}

/** Apart from the loads whose cost counts: a look into its cache is work for conntrackd. */
async function rampUp(side: Side, traffic: FlowTraffic): Promise<readonly RampStep[]> {
  const steps: RampStep[] = [];
  for (let flowsPerSecond = rampFlowsPerSecond; ; flowsPerSecond += rampFlowsPerSecond) {
    const flows = flowsIn(flowsPerSecond, rampStepMs);
    const result = await traffic.create({ flowsPerSecond, flows, isClosing: true });
    steps.push({ flowsPerSecond, ...result, missing: await missingFlows(side) });
    await traffic.finish();
    await ended(side);
    if (!isKept(result.achievedPerSecond, flowsPerSecond)) return steps;
  }
}

/** A load that nobody looks at, until its last flow has ended everywhere. */
export async function warmUp(
  side: Side,
  traffic: FlowTraffic,
  flowsPerSecond: number,
  ms: number,
): Promise<void> {
  await traffic.create({ flowsPerSecond, flows: flowsIn(flowsPerSecond, ms), isClosing: true });
  await traffic.finish();
  await ended(side);
}

/** An even number. */
function flowsIn(flowsPerSecond: number, ms: number): number {
  return 2 * Math.round((flowsPerSecond * ms) / 2000);
}

/** Single flows timed on their way into the first standby's kernel, if that is where they go. */
async function probed(side: Side): Promise<LatencySummary | null> {
  if (!side.isKernelFollowing) return null;
  const paths = { active: side.active.namespace, standby: side.standbys[0]!.namespace };
  return probeLatency(paths, probedMs);
}

/** Replied flows that the worst standby lacks, once it has nothing more on its way. */
async function missingFlows(side: Side): Promise<number> {
  const expected = await repliedFlows(side.active.namespace);
  return worstOf(side, (found) => expected.missingIn(found));
}

/** Flows that the worst standby still has when all have ended. */
function ended(side: Side): Promise<number> {
  return worstOf(side, (found) => found.size);
}

/**
 * Looks until nothing is wrong anywhere, or the time is over.
 *
 * @returns the worst count of the last look
 * @throws {TimedOutError} If no look succeeded.
 */
export async function worstOf(
  side: Pick<Side, 'standbys' | 'replicated'>,
  wrongIn: (found: FlowSet) => number,
  timeoutMs = settleMs,
): Promise<number> {
  let worst = 0;
  const look = async (): Promise<true | null> => {
    const counts = side.standbys.map(async (one) => wrongIn(await side.replicated(one)));
    worst = Math.max(...(await Promise.all(counts)));
    return worst === 0 ? true : null;
  };
  await waitFor('no difference', look, { timeoutMs }).catch((error) => {
    if (worst === 0) throw error;
  });
  return worst;
}

async function measureStanding(
  side: Side,
  traffic: FlowTraffic,
  flows: number,
  grown: () => readonly number[],
): Promise<Omit<SideResult, 'rates' | 'ramp' | 'remarks' | keyof Crash>> {
  await traffic.create({ flowsPerSecond: 20_000, flows, isClosing: false });
  const missing = await missingFlows(side);
  const [active, ...standbys] = grown().map((bytes) => bytes / (flows - missing));
  await traffic.clear();
  await ended(side);
  return { activeBytesPerFlow: active!, standbyBytesPerFlow: Math.max(...standbys) };
}

/** @returns what has come to each process' memory since */
function growthOf(nodes: readonly SideNode[]): () => readonly number[] {
  const before = nodes.map(({ pid }) => residentBytes(pid));
  return () => nodes.map(({ pid }, index) => residentBytes(pid) - before[index]!);
}

export interface Crash extends Pick<SideResult, 'lostAtCrash' | 'crashAchievedPerSecond'> {
  /** Of the active daemon, until it was killed. */
  readonly crashCpuUsPerFlow: number;
}

/** Kills the active daemon after `ms` of this load. */
export async function crash(
  side: Side,
  traffic: FlowTraffic,
  flowsPerSecond: number,
  ms = beforeCrashMs,
): Promise<Crash> {
  const load = { flowsPerSecond, flows: flowsPerSecond * 60, isClosing: true };
  const first = traffic.next;
  const startMs = performance.now();
  const startUs = cpuUsOfAll([side.active.pid]);
  const running = traffic.create(load).catch(() => undefined);
  await new Promise((resolve) => setTimeout(resolve, ms));
  const seconds = (performance.now() - startMs) / 1000;
  const cpuUs = cpuUsOfAll([side.active.pid]) - startUs;
  process.kill(side.active.pid, 'SIGKILL');
  process.kill(traffic.pid, 'SIGKILL');
  await running;
  const expected = await repliedFlows(side.active.namespace);
  await side.fail();
  await side.takeOver();
  const kernels = await Promise.all(side.standbys.map(({ namespace }) => repliedFlows(namespace)));
  // Nobody is left to say how many there were, but they are numbered.
  const flows = expected.last + 1 - first;
  return {
    lostAtCrash: Math.max(...kernels.map((found) => expected.missingIn(found))),
    crashAchievedPerSecond: flows / seconds,
    crashCpuUsPerFlow: cpuUs / flows,
  };
}
