import {
  type Conclusion,
  type Findings,
  hasAllResumed,
  judgeStay,
  type Stay,
  verdictAfterReturn,
  verdictWithoutReturn,
} from './rule.ts';
import type { SessionCounts } from './session-history.ts';
import { conclusionOf, type Mover, type Scene, untested } from './traffic-report.ts';
import { type LiveSession, pauseRounds, roundMs, WatchedSession } from './watched-session.ts';

/** Where the traffic of a move is. `over`: the move has failed, or the target has lost the traffic again. */
export type Whereabouts = 'pending' | 'moved' | 'over';

export interface StayResult {
  readonly stops: 'nothing' | 'some' | 'all';
  /** It holds if the traffic stays on the target. */
  readonly conclusion: Conclusion;
}

/** Follows the live sessions through one try of a move. No method rejects. */
export interface TrafficWatch {
  /** Call it as the move begins. */
  untilMoved(): Promise<void>;
  /** Resolves as soon as a group of sessions has stopped, or when a longer stay would show nothing more. */
  judge(): Promise<StayResult>;
  /** Call it when the traffic is back on the origin, or has failed to come back. */
  afterReturn(hasReturned: boolean): Promise<Conclusion>;
  close(): Promise<void>;
}

/** One firewall's counters at one time. */
export interface Reading {
  /** In the order of the sessions. */
  readonly counts: readonly SessionCounts[];
  /** It still waits for an interface or a route that comes with the role. */
  readonly isArriving: boolean;
  /** The longest time that such a path has needed in its earlier takeovers. */
  readonly arrivalMs?: number | undefined;
}

type Firewall = 'origin' | 'target';

export interface SessionWatchOptions {
  readonly scene: Scene;
  readonly findings: Findings;
  /** There will be no second try, so sessions that stop and resume count against the target at once. */
  readonly isOnlyTry?: boolean;
  /** The operator's `--wait`. */
  readonly waitMs?: number | undefined;
  /** How long VRRP needs to move the VIPs. */
  readonly takeoverMs: number;
}

export interface SessionWatchDependencies {
  /** Rejects with the reason why that firewall does not count. @param announces whether it should repeat its gratuitous ARP */
  readonly read: (firewall: Firewall, announces: boolean) => Promise<Reading>;
  readonly whereabouts: () => Whereabouts;
  readonly isHookRunning: () => boolean;
  /** What the path checks have found on the target. */
  readonly pathFailure: () => string | undefined;
  readonly nowMs: () => number;
  readonly sleep: (ms: number) => Promise<void>;
  readonly close: () => Promise<void>;
}

const roundsOf = (ms: number): number => Math.ceil(ms / roundMs);
/** On a short path, Windows sends its last retransmission after about 9 s. */
const outageMsMax = 8_000;
/** Beside VRRP's own time, a return needs the last round and a few commits. */
const returnMs = 600;
/** The wait for the next packets of sparse sessions. */
export const sparseMs = 6_000;
const busyMs = 3_000;
/** Twice the longest timeout of a hook. */
const settleMsMax = 120_000;
/** How long the neighbors may go on sending to the origin, which forwards their packets meanwhile. */
const followMs: Readonly<Record<Mover, number>> = {
  vrrp: 3_000,
  scripts: 35_000,
  hook: 35_000,
  routes: 35_000,
  free: Number.POSITIVE_INFINITY,
};

/** Reads the counters of both firewalls round by round, and applies the rule. */
export class SessionWatch implements TrafficWatch {
  readonly #options: SessionWatchOptions;
  readonly #dependencies: SessionWatchDependencies;
  readonly #sessions: readonly WatchedSession[];
  readonly #readings = new Map<Firewall, Reading>();
  /** Why the counts cannot be trusted any more. Counters that have stopped would look like sessions that have. */
  #failure: string | null = null;
  #round = 0;
  #movedAtMs = 0;
  /** From this round on, the target has had all that comes with the role. */
  #settledRound = 0;
  #stay: Stay | null = null;
  #result: StayResult | null = null;

  constructor(
    sessions: readonly LiveSession[],
    options: SessionWatchOptions,
    dependencies: SessionWatchDependencies,
  ) {
    this.#sessions = sessions.map((it) => new WatchedSession(it));
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Shows which sessions are busy, however fast the move is. */
  async takeBaseline(): Promise<void> {
    while (this.#round < roundsOf(1_000)) await this.#nextRound(['origin', 'target']);
  }

  async untilMoved(): Promise<void> {
    while (this.#dependencies.whereabouts() === 'pending')
      await this.#nextRound(['origin', 'target']);
    for (const session of this.#sessions) session.noteMove(this.#round);
    this.#settledRound = this.#round;
    this.#movedAtMs = this.#dependencies.nowMs();
  }

  async judge(): Promise<StayResult> {
    this.#result = await this.#watchStay();
    return this.#result;
  }

  async afterReturn(hasReturned: boolean): Promise<Conclusion> {
    const stay = this.#stay;
    if (stay === null || !hasReturned) return this.#result!.conclusion;
    const { scene, isOnlyTry } = this.#options;
    const allSuspect = { suspects: stay.stops.map(({ group }) => group), cleared: [] };
    const findings = isOnlyTry ? allSuspect : this.#options.findings;
    const returnRound = this.#round + 1;
    // TCP doubles its wait with each retransmission, and the origin's own lease or routes may have to come back.
    const endRound = returnRound + roundsOf(2 * this.#stayMs + 1_000);
    const isAwaited = (): boolean => this.#round < endRound || this.#isArriving('origin');
    while (isAwaited() && !hasAllResumed(stay, returnRound)) {
      await this.#nextRound(['origin']);
      if (this.#failure !== null) break;
    }
    return conclusionOf(stay, verdictAfterReturn(stay, findings, returnRound), scene, {
      hasReturned: true,
      advice: this.#waitAdvice,
    });
  }

  close(): Promise<void> {
    this.#failure ??= 'raftwalld has stopped.';
    return this.#dependencies.close();
  }

  async #watchStay(): Promise<StayResult> {
    const { scene, findings } = this.#options;
    let [wasSettling, announces] = [false, false];
    for (;;) {
      await this.#nextRound(['origin', 'target'], announces);
      if (this.#dependencies.whereabouts() !== 'moved') return this.#leftEarly();
      if (this.#failure !== null)
        return { stops: 'nothing', conclusion: untested(scene.target, this.#failure) };
      const isSettling = this.#isSettling;
      if (wasSettling && !isSettling) this.#noteSettled();
      wasSettling = isSettling;

      const followRound = this.#settledRound + roundsOf(followMs[scene.mover]);
      const dueRound = isSettling ? Number.POSITIVE_INFINITY : followRound;
      const states = this.#sessions.map((it) => [it, it.stateAt(this.#round, dueRound)] as const);
      const stay = judgeStay(new Map(states), findings);
      const awaitsNeighbors =
        scene.mover !== 'free' &&
        this.#round <= dueRound + pauseRounds &&
        this.#sessions.some((it) => it.hasJustPassedOrigin(this.#round));
      announces = awaitsNeighbors && (this.#round - this.#settledRound) % 3 === 2;
      // The sessions of one fault do not all stop in the same round.
      const isDecided = states.every(([, state]) => state !== 'pending');
      const isOver =
        stay.stops.length > 0
          ? isDecided && this.#stayMs >= this.#patienceMs
          : !awaitsNeighbors && this.#isComplete(stay);
      if (isOver) return this.#resultOf(stay);
    }
  }

  #resultOf(stay: Stay): StayResult {
    const { scene, findings } = this.#options;
    const verdict = verdictWithoutReturn(stay, findings);
    const circumstances = { hasReturned: false, advice: this.#waitAdvice };
    const conclusion = conclusionOf(stay, verdict, scene, circumstances);
    if (stay.stops.length === 0) return { stops: 'nothing', conclusion };
    this.#stay = stay;
    const goesOn = [...stay.states.values()].some(
      (it) => it === 'goes-on' || it.endsWith('behind'),
    );
    return { stops: goesOn ? 'some' : 'all', conclusion };
  }

  #leftEarly(): StayResult {
    const { target } = this.#options.scene;
    const pathFailure = this.#dependencies.pathFailure();
    const left = `The traffic left ${target} before it could be judged. \`raftwall failovers\` shows the cause.`;
    if (pathFailure === undefined) return { stops: 'nothing', conclusion: untested(target, left) };
    const message = `${target} handed the traffic on by itself: ${pathFailure}.`;
    const traffic = { result: 'failed', message, interfaces: [] } as const;
    return { stops: 'nothing', conclusion: { target, traffic, blame: 'most', hasStopped: false } };
  }

  #noteSettled(): void {
    this.#settledRound = this.#round;
    for (const session of this.#sessions) session.noteSettled(this.#round);
  }

  /** Whether a longer stay on the target would show nothing more. */
  #isComplete({ states, working }: Stay): boolean {
    if (this.#sessions.every((it) => it.hasLasted)) return true;
    const worksEverywhere = [...states.keys()].every(({ live }) => working.includes(live.group));
    return this.#round - this.#settledRound >= roundsOf(worksEverywhere ? busyMs : sparseMs);
  }

  get #stayMs(): number {
    return this.#dependencies.nowMs() - this.#movedAtMs;
  }

  /** A hook, a lease or a routing daemon is still at work. */
  get #isSettling(): boolean {
    const isAtWork = this.#isArriving('target') || this.#dependencies.isHookRunning();
    return isAtWork && this.#stayMs < settleMsMax;
  }

  /** Whether the target may yet get something that the sessions need. */
  get #mayBeLate(): boolean {
    return this.#isSettling || this.#options.scene.mover !== 'vrrp';
  }

  /** How long after the move the traffic may stay on a target on which a group has stopped. */
  get #patienceMs(): number {
    const { waitMs, takeoverMs } = this.#options;
    if (waitMs !== undefined) return waitMs;
    if (!this.#mayBeLate) return 0;
    const earlierMs = this.#isSettling ? (this.#readings.get('target')?.arrivalMs ?? 0) : 0;
    return Math.max(outageMsMax - takeoverMs - returnMs, 2 * earlierMs);
  }

  get #waitAdvice(): string {
    if (!this.#mayBeLate) return '';
    return 'If a lease, a script or a route only needs more time there, move the traffic with --wait, such as --wait 30s.';
  }

  #isArriving(firewall: Firewall): boolean {
    return this.#readings.get(firewall)?.isArriving === true;
  }

  async #nextRound(firewalls: readonly Firewall[], announces = false): Promise<void> {
    await this.#dependencies.sleep(roundMs);
    this.#round += 1;
    if (this.#failure === null) await Promise.all(firewalls.map((it) => this.#read(it, announces)));
  }

  async #read(firewall: Firewall, announces: boolean): Promise<void> {
    try {
      const reading = await this.#dependencies.read(firewall, announces);
      this.#readings.set(firewall, reading);
      for (const [at, session] of this.#sessions.entries())
        session[firewall].note(this.#round, reading.counts[at]!);
    } catch (error) {
      this.#failure ??= countingFailure(this.#options.scene[firewall], error);
    }
  }
}

export function countingFailure(node: string, error: unknown): string {
  return `${node} could not count the traffic: ${reasonOf(error)}.`;
}

export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
