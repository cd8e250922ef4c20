import { setTimeout as sleep } from 'node:timers/promises';
import { plan } from '../address-plan.ts';
import { Cluster } from '../cluster.ts';
import { conntrackView } from '../conntrack-view.ts';
import { LabError } from '../errors.ts';
import type { Firewall } from '../firewall.ts';
import { seedFlows } from '../flow-seeder.ts';
import { mustLoseNothing } from '../matrix/cell.ts';
import { CellTraffic } from '../matrix/cell-traffic.ts';
import { WriterWatch } from '../matrix/writers.ts';
import type { VrrpMode } from '../raftwall-daemon.ts';
import { tableDifferences } from '../table-agreement.ts';
import { Timeline } from '../timeline.ts';
import type { VisitsReport } from '../traffic/protocol.ts';
import { waitFor } from '../wait.ts';
import { type Round, schedule, soakCluster } from './schedule.ts';

/** How long a soak lasts, and what it does. */
export interface SoakOptions {
  /** No round begins after so many minutes. */
  readonly minutes: number;
  /** Decides which faults come, at whom and when; 32 bits. */
  readonly seed: number;
  readonly mode: VrrpMode;
  /** TCP sessions that live from the beginning to the end. Default 50. */
  readonly sessions?: number;
  /** Default: a new one, silent. */
  readonly timeline?: Timeline;
}

/** What a soak has gone through. */
export interface SoakReport {
  readonly rounds: number;
  /** Flows that had begun before some fault. */
  readonly flows: number;
  /** Those of them that a fault took before any other firewall knew them. */
  readonly youngFlowsLost: number;
  /** Short sessions that began while a fault lasted or the cluster recovered. */
  readonly visits: number;
  /** Those of them that found a way and got an answer. */
  readonly visitsServed: number;
}

const SESSIONS = 50;
const VISITS_PER_SECOND = 10;
const SETTLE_MS = 30_000;
const READY_SECONDS = 60;
/** Source of the flows that come and go. */
const SEEDED_SOURCE = '10.50.0.1';

/**
 * Fault after fault for one cluster, with sessions that last and others that come and go. Throughout, every number of a lasting session comes
 * back once and in order, and no epoch has two holders. After each round no flow is lost that a second firewall knew before the fault, none
 * that had ended is back, and all kernels and tables are equal. New connections are judged as in the matrix of faults.
 * @throws {Error} At the first round after which that does not hold; its message names seed and round.
 */
export function soak(options: SoakOptions): Promise<SoakReport> {
  const { mode, timeline = new Timeline() } = options;
  return Cluster.use({ ...soakCluster, mode, timeline }, (cluster) => {
    const writers = new WriterWatch(cluster);
    return runRounds(cluster, writers, options).finally(() => writers.stop());
  });
}

async function runRounds(
  cluster: Cluster,
  writers: WriterWatch,
  options: SoakOptions,
): Promise<SoakReport> {
  const { seed, mode, minutes, sessions = SESSIONS } = options;
  let report: SoakReport = { rounds: 0, flows: 0, youngFlowsLost: 0, visits: 0, visitsServed: 0 };
  await cluster.start();
  const course = new Course(cluster, await CellTraffic.open(cluster, { sessions }), writers);
  // All firewalls know the sessions: what is younger than a capture window may be lost with the first of them.
  await course.checkInvariants();
  const endMs = performance.now() + minutes * 60_000;
  for (const next of schedule(seed)) {
    if (performance.now() > endMs) break;
    report = { ...report, rounds: report.rounds + 1 };
    cluster.timeline.note(`seed ${seed}, round ${report.rounds}`);
    report = sum(report, await course.run(next, mode));
  }
  return report;
}

type RoundReport = Omit<SoakReport, 'rounds'>;

function sum(total: SoakReport, round: RoundReport): SoakReport {
  return {
    rounds: total.rounds,
    flows: total.flows + round.flows,
    youngFlowsLost: total.youngFlowsLost + round.youngFlowsLost,
    visits: total.visits + round.visits,
    visitsServed: total.visitsServed + round.visitsServed,
  };
}

/** What the cluster goes through, round after round. */
class Course {
  readonly #cluster: Cluster;
  readonly #traffic: CellTraffic;
  readonly #writers: WriterWatch;

  constructor(cluster: Cluster, traffic: CellTraffic, writers: WriterWatch) {
    this.#cluster = cluster;
    this.#traffic = traffic;
    this.#writers = writers;
  }

  async run(round: Round, mode: VrrpMode): Promise<RoundReport> {
    const cluster = this.#cluster;
    const holder = await cluster.waitActive();
    const standbys = cluster.firewalls.filter((firewall) => firewall !== holder);
    const victim = round.role === 'active' ? holder : standbys[round.standby % standbys.length]!;
    await seedFlows(holder.namespace, { count: round.flows, directory: cluster.directory });
    await sleep(round.pauseMs);
    const before = await Promise.all([holder, ...standbys].map(seededFlows));
    const { made, served } = await this.#suffer(round, victim, mode);
    const active = await cluster.waitActive();
    const after = await seededFlows(active);
    const youngFlowsLost = countLostFlows(before, after);
    if (after.length > 0) await active.namespace.exec('conntrack', ['-D', '-s', SEEDED_SOURCE]);
    const price = youngFlowsLost === 0 ? '' : `; ${youngFlowsLost} flows were too young to be kept`;
    cluster.timeline.note(`all sessions go on, all tables are equal, one writer${price}`, 'good');
    return { flows: round.flows, youngFlowsLost, visits: made, visitsServed: served };
  }

  /** Injects and repairs the fault while connections keep opening. */
  async #suffer(
    { fault, role, outageMs }: Round,
    victim: Firewall,
    mode: VrrpMode,
  ): Promise<VisitsReport> {
    const [cluster, traffic] = [this.#cluster, this.#traffic];
    await traffic.keepOpening(false);
    await traffic.sessions.visit(VISITS_PER_SECOND);
    cluster.timeline.note(`${victim.id} (${role}) ${fault.title}`, 'fault');
    const repair = await traffic.suffer(() => fault.inject({ cluster, victim, outageMs }));
    await repair();
    await cluster.waitReady(READY_SECONDS);
    await cluster.waitActive();
    await traffic.settle();
    const visits = await traffic.sessions.leave();

    const isLossless = mustLoseNothing({ fault, mode });
    const violations = [...(await traffic.result(isLossless)).newConnections.violations];
    if (visits.served < (isLossless ? visits.made : 1))
      violations.push(`${visits.served} of ${visits.made} short sessions were served`);
    if (violations.length > 0) throw new LabError('LAB_SESSIONS_LOST', violations.join('; '));
    await this.checkInvariants();

    await traffic.closeNewConnections();
    const { namespace } = await cluster.waitActive();
    await namespace.exec('conntrack', ['-D', '-p', 'tcp', '--dport', `${plan.arrivalsPort}`]);
    return visits;
  }

  async checkInvariants(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.waitActive();
    await this.#traffic.sessions.assertSurvival(SETTLE_MS);
    await waitFor(
      'the kernels agree, and raftwall verify says equal',
      async () => {
        const found = withoutUnreplied(await tableDifferences(cluster));
        found.push(...(await tableDifferences(cluster, SEEDED_SOURCE)));
        if (found.length > 0) throw new Error(found.slice(0, 6).join('\n'));
        return cluster.firewalls[0]!.raftwall.command(['verify']);
      },
      { intervalMs: 250 },
    );
    const [conflict] = await this.#writers.conflicts();
    if (conflict !== undefined) throw new LabError('LAB_COMMAND_FAILED', conflict);
  }
}

/** What nobody has answered is not replicated, and expires in the kernel that saw it (rules K1, K4). */
function withoutUnreplied(differences: readonly string[]): string[] {
  return differences.filter((line) => !line.includes('[UNREPLIED]'));
}

const seededFlows = ({ namespace }: Firewall): Promise<string[]> =>
  conntrackView(namespace, { source: SEEDED_SOURCE });

/**
 * Standbys apply what is committed, so no fault may take a flow that a second kernel had.
 * @param before flows of each kernel, the active one's first
 * @throws {LabError} If such a flow is lost, or one is back that no kernel had any more.
 */
function countLostFlows(before: readonly (readonly string[])[], after: readonly string[]): number {
  const [active, ...standbys] = before;
  const committed = new Set(standbys.flat());
  const known = new Set(before.flat());
  const left = new Set(after);
  const lost = active!.filter((flow) => !left.has(flow));
  const wrong = [
    ...lost.filter((flow) => committed.has(flow)).map((flow) => `committed, and lost: ${flow}`),
    ...after.filter((flow) => !known.has(flow)).map((flow) => `had ended, and is back: ${flow}`),
  ];
  if (wrong.length === 0) return lost.length;
  throw new LabError('LAB_COMMAND_FAILED', `${wrong.length} flows; the first ${wrong[0]}`);
}
