import type { DrillTraffic } from '../../views/admin-port.ts';
import { Judgement, sparseMs } from './judgement.ts';
import type { Endpoint } from './port.ts';
import type { SessionCounts } from './session-history.ts';
import type { MovePlan } from './supervisor-topic.ts';
import { type DrillScene, trafficReport, untested } from './traffic-report.ts';
import { type LiveSession, roundMs, WatchedSession } from './watched-session.ts';

/** `over`: the move has failed, or the target has lost the traffic again. */
export type MoveState = 'pending' | 'moved' | 'over';

/** Follows the live sessions through one move. No method rejects. */
export interface TrafficWatch {
  /** Call it as the move begins. Resolves when the traffic may return; with true if it must. */
  follow(state: () => MoveState): Promise<boolean>;
  conclude(hasReturned: boolean): Promise<DrillTraffic>;
  close(): Promise<void>;
}

export interface WatchedMove {
  readonly plan: MovePlan;
  /** It is known for certain only after the move. */
  readonly target: string;
}

/** One firewall's counters at one time. */
export interface Reading {
  /** In the order of the sessions. */
  readonly counts: readonly SessionCounts[];
  /** It still waits for an interface or a route that comes with the role. */
  readonly isArriving: boolean;
}

type Firewall = 'origin' | 'target';

export interface SessionWatchDependencies {
  /** Rejects with the reason why that firewall does not count. */
  readonly read: (firewall: Firewall) => Promise<Reading>;
  /** Whether the host answers the origin. */
  readonly isAlive: (host: Endpoint) => Promise<boolean>;
  readonly isHookRunning: () => boolean;
  /** What the path checks have found on the target. */
  readonly pathFailure: () => string | undefined;
  readonly sleep: (ms: number) => Promise<void>;
  readonly close: () => Promise<void>;
}

const baselineRounds = 1_000 / roundMs;
/** TCP doubles its wait with each retransmission. */
const resumeRounds = 10_000 / roundMs;
/** Twice the longest timeout of a hook. */
const hookRoundsMax = 120_000 / roundMs;
/** Without the target's counters, only traffic that stays on the origin can be found. */
const blindRounds = 2_500 / roundMs;
const probedHostsMax = 8;

/** Reads the counters of both firewalls round by round, until they allow a judgement. */
export class SessionWatch implements TrafficWatch {
  readonly #scene: DrillScene;
  readonly #dependencies: SessionWatchDependencies;
  readonly #sessions: readonly WatchedSession[];
  /** Why a firewall does not count. It is not asked again. */
  readonly #failures = new Map<Firewall, string>();
  /** Each host is probed once. */
  readonly #probedHosts = new Set<string>();
  readonly #aliveHosts = new Set<string>();
  #isArriving = false;
  #round = 0;
  #judgement: Judgement | null = null;
  #hasLeftEarly = false;

  constructor(
    scene: DrillScene,
    sessions: readonly LiveSession[],
    dependencies: SessionWatchDependencies,
  ) {
    this.#scene = scene;
    this.#sessions = sessions.map((it) => new WatchedSession(it));
    this.#dependencies = dependencies;
  }

  /** Shows which sessions are busy, however fast the move is. */
  async takeBaseline(): Promise<void> {
    while (this.#round < baselineRounds) await this.#nextRound('origin', 'target');
  }

  async follow(state: () => MoveState): Promise<boolean> {
    while (state() === 'pending') await this.#nextRound('origin', 'target');
    // A move that has failed leaves nothing to judge.
    this.#hasLeftEarly = state() === 'over';
    if (this.#hasLeftEarly) return false;
    const { undo = 'any-loss' } = this.#scene;
    const movedRound = this.#round;
    const failuresBefore = this.#failures.has('target') ? 1 : 0;
    for (const session of this.#sessions) session.noteMove(movedRound);
    for (let settledRound = movedRound; ; ) {
      await this.#nextRound('origin', 'target');
      this.#hasLeftEarly = state() !== 'moved';
      // Counters that have stopped would look like sessions that have.
      if (this.#hasLeftEarly || this.#failures.size > failuresBefore) return false;
      const round = this.#round;
      const isSettling = this.#isSettling(round - movedRound);
      if (isSettling) {
        settledRound = round;
        for (const session of this.#sessions) session.noteSettling(round);
      }
      const judgement = await this.#judge(settledRound);
      const isSuspect = undo !== 'never' && this.#isUndecided && judgement.isSuspect;
      if (judgement.hasFailed || isSuspect)
        return undo === 'any-loss' || (undo === 'total-loss' && judgement.isTotalLoss);
      if (judgement.isComplete && !isSettling) return false;
      if (this.#isArriving && this.#isQuiet(round - movedRound)) return false;
      const isBlindWatchOver = failuresBefore > 0 && round - settledRound >= blindRounds;
      if (isBlindWatchOver && !judgement.awaitsRedirection) return false;
    }
  }

  async conclude(hasReturned: boolean): Promise<DrillTraffic> {
    const lastRound = this.#round + (hasReturned ? resumeRounds : 0);
    while (this.#isUndecided && this.#round < lastRound) await this.#nextRound('origin');
    const pathFailure = this.#hasLeftEarly ? this.#dependencies.pathFailure() : undefined;
    if (pathFailure !== undefined) {
      const message = `${this.#scene.target} handed the traffic on by itself: ${pathFailure}.`;
      return { result: 'failed', message, interfaces: [] };
    }
    const left = `The traffic left ${this.#scene.target} before it could be judged. \`raftwall failovers\` shows the cause.`;
    const [failure = null] = this.#failures.values();
    if (this.#judgement === null) return untested(failure ?? left);
    const obstacle = this.#hasLeftEarly ? left : failure;
    const hasStayed = this.#scene.undo === 'never' && obstacle === null;
    const { findings, findingsWithoutReturn } = this.#judgement;
    return trafficReport(hasStayed ? findingsWithoutReturn : findings, this.#scene, obstacle);
  }

  close(): Promise<void> {
    return this.#dependencies.close();
  }

  get #isUndecided(): boolean {
    const judgement = this.#judgement;
    return this.#failures.size === 0 && judgement?.hasSilence === true && !judgement.hasFailed;
  }

  #isSettling(rounds: number): boolean {
    return this.#isArriving || (this.#dependencies.isHookRunning() && rounds < hookRoundsMax);
  }

  /** Whatever the target may still lack, no session waits for it. */
  #isQuiet(rounds: number): boolean {
    if (this.#sessions.every((it) => it.hasContinued)) return true;
    return rounds * roundMs >= sparseMs && !this.#sessions.some((it) => it.isWaiting);
  }

  /** Before the target is blamed, the origin checks that the hosts of stopped sessions still work. */
  async #judge(settledRound: number): Promise<Judgement> {
    const { mover } = this.#scene;
    const inputs = { mover, settledRound, round: this.#round, aliveHosts: this.#aliveHosts };
    const first = new Judgement(this.#sessions, inputs);
    const probes: Promise<unknown>[] = [];
    for (const host of first.suspectHosts) {
      if (this.#probedHosts.has(host.address) || this.#probedHosts.size >= probedHostsMax) continue;
      this.#probedHosts.add(host.address);
      const note = (isAlive: boolean): unknown => isAlive && this.#aliveHosts.add(host.address);
      probes.push(this.#dependencies.isAlive(host).then(note));
    }
    await Promise.all(probes);
    this.#judgement = probes.length === 0 ? first : new Judgement(this.#sessions, inputs);
    return this.#judgement;
  }

  async #nextRound(...firewalls: readonly Firewall[]): Promise<void> {
    await this.#dependencies.sleep(roundMs);
    this.#round += 1;
    await Promise.all(firewalls.map((it) => this.#read(it)));
  }

  async #read(firewall: Firewall): Promise<void> {
    if (this.#failures.has(firewall)) return;
    try {
      const { counts, isArriving } = await this.#dependencies.read(firewall);
      if (firewall === 'target') this.#isArriving = isArriving;
      for (const [at, session] of this.#sessions.entries())
        session[firewall].note(this.#round, counts[at]!);
    } catch (error) {
      this.#failures.set(firewall, countingFailure(this.#scene[firewall], error));
    }
  }
}

export function countingFailure(node: string, error: unknown): string {
  return `${node} could not count the traffic: ${reasonOf(error)}.`;
}

export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
