import type { DrillTraffic } from '../../views/admin-port.ts';
import { Judgement } from './judgement.ts';
import type { SessionCounts } from './session-history.ts';
import { type DrillScene, trafficReport, untested } from './traffic-report.ts';
import { type LiveSession, roundMs, WatchedSession } from './watched-session.ts';

/** `over`: the move has failed, or the target has lost the traffic again. */
export type MoveState = 'pending' | 'moved' | 'over';

/** Follows the live sessions through one drill. No method rejects. */
export interface TrafficWatch {
  /** Call it as the move begins. Resolves when the traffic may return; with true if it must. */
  follow(state: () => MoveState): Promise<boolean>;
  conclude(hasReturned: boolean): Promise<DrillTraffic>;
  close(): Promise<void>;
}

type Firewall = 'origin' | 'target';

export interface SessionWatchDependencies {
  /** In the order of the sessions. Rejects with the reason why that firewall does not count. */
  readonly read: (firewall: Firewall) => Promise<readonly SessionCounts[]>;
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

/** Reads the counters of both firewalls round by round, until they allow a judgement. */
export class SessionWatch implements TrafficWatch {
  readonly #scene: DrillScene;
  readonly #dependencies: SessionWatchDependencies;
  readonly #sessions: readonly WatchedSession[];
  /** Why a firewall does not count. It is not asked again. */
  readonly #failures = new Map<Firewall, string>();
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
    const movedRound = this.#round;
    const failuresBefore = this.#failures.has('target') ? 1 : 0;
    for (const session of this.#sessions) session.noteMove(movedRound);
    for (let settledRound = movedRound; ; ) {
      await this.#nextRound('origin', 'target');
      this.#hasLeftEarly = state() !== 'moved';
      // Counters that have stopped would look like sessions that have.
      if (this.#hasLeftEarly || this.#failures.size > failuresBefore) return false;
      const round = this.#round;
      const isSettling = this.#dependencies.isHookRunning() && round - movedRound < hookRoundsMax;
      if (isSettling) settledRound = round;
      const judgement = new Judgement(this.#sessions, this.#scene.mover, settledRound, round);
      this.#judgement = judgement;
      if (this.#isInDoubt || judgement.hasFailed) return true;
      if (judgement.isComplete && !isSettling) return false;
      const isBlindWatchOver = failuresBefore > 0 && round - settledRound >= blindRounds;
      if (isBlindWatchOver && !judgement.isWaitingForStrays) return false;
    }
  }

  async conclude(hasReturned: boolean): Promise<DrillTraffic> {
    const lastRound = this.#round + (hasReturned ? resumeRounds : 0);
    while (this.#isInDoubt && this.#round < lastRound) await this.#nextRound('origin');
    const pathFailure = this.#hasLeftEarly ? this.#dependencies.pathFailure() : undefined;
    if (pathFailure !== undefined) {
      const message = `${this.#scene.target} handed the traffic on by itself: ${pathFailure}.`;
      return { result: 'failed', message, interfaces: [] };
    }
    const left = `The traffic left ${this.#scene.target} before it could be judged. \`raftwall failovers\` shows the cause.`;
    const [failure = null] = this.#failures.values();
    if (this.#judgement === null) return untested(failure ?? left);
    const obstacle = this.#hasLeftEarly ? left : failure;
    return trafficReport(this.#judgement.findings, this.#scene, obstacle);
  }

  close(): Promise<void> {
    return this.#dependencies.close();
  }

  get #isInDoubt(): boolean {
    const judgement = this.#judgement;
    return this.#failures.size === 0 && judgement?.hasSilence === true && !judgement.hasFailed;
  }

  async #nextRound(...firewalls: readonly Firewall[]): Promise<void> {
    await this.#dependencies.sleep(roundMs);
    this.#round += 1;
    await Promise.all(firewalls.map((it) => this.#read(it)));
  }

  async #read(firewall: Firewall): Promise<void> {
    if (this.#failures.has(firewall)) return;
    try {
      const counts = await this.#dependencies.read(firewall);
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
