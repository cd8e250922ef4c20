import type { RaftState } from '../core/state.ts';
import type { Clock } from '../ports.ts';

export interface TickerOptions {
  readonly tickMs: number;
  /** A tick counted later than this may follow a stall of the loop, so silence of others proves nothing (rule L5). */
  readonly lateMsMax: number;
}

export interface TickerDependencies {
  readonly clock: Clock;
  /** `ticks` have passed; `delayMs` is how late the timer was, or null if it was not due yet. */
  readonly onTick: (ticks: number, isLate: boolean, delayMs: number | null) => void;
  /** Ticks until the next one at which something is due; 1 when absent. */
  readonly ticksToSleep?: () => number;
}

/**
 * Turns time into ticks of the core. It sleeps through ticks at which nothing is due and counts them afterwards.
 * After a stall the lost time is not counted: no message could be received in it.
 */
export class Ticker {
  readonly #fullPace: TickerOptions;
  #options: TickerOptions;
  readonly #dependencies: TickerDependencies;
  /** Time of the last tick that was counted. */
  #lastMs = 0;
  /** Ticks from then until the timer is due. */
  #dueTicks = 0;
  #isRunning = false;
  #cancel: (() => void) | null = null;
  readonly #onTimer = (): void => {
    this.#cancel = null;
    // A timer may fire a fraction of a millisecond early.
    this.#count(this.#dueTicks);
  };

  constructor(options: TickerOptions, dependencies: TickerDependencies) {
    this.#fullPace = this.#options = options;
    this.#dependencies = dependencies;
  }

  start(): void {
    this.#lastMs = this.#dependencies.clock.nowMs();
    this.#isRunning = true;
    this.plan();
  }

  stop(): void {
    this.#isRunning = false;
    this.#disarm();
  }

  /**
   * Counts the ticks that have passed. Call it before each input to the core: a promise that a message starts would end
   * too soon if earlier ticks were counted after it.
   */
  catchUp(): void {
    if (this.#isRunning) this.#count(0);
  }

  /** Brings the timer forward if something is due sooner now. Call it after each input to the core. */
  plan(): void {
    if (!this.#isRunning) return;
    const { clock, ticksToSleep } = this.#dependencies;
    const ticks = ticksToSleep?.() ?? 1;
    if (this.#cancel !== null && this.#dueTicks <= ticks) return;
    this.#disarm();
    this.#dueTicks = ticks;
    const dueMs = this.#lastMs + ticks * this.#options.tickMs;
    this.#cancel = clock.setTimer(Math.max(0, dueMs - clock.nowMs()), this.#onTimer);
  }

  /** From now on a tick lasts so many times as long. */
  slowDown(factor: number): void {
    const { tickMs, lateMsMax } = this.#fullPace;
    if (factor * tickMs === this.#options.tickMs) return;
    this.#options = { tickMs: factor * tickMs, lateMsMax: factor * lateMsMax };
    this.#lastMs = this.#dependencies.clock.nowMs();
    this.#disarm();
    this.plan();
  }

  #disarm(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  #count(ticksMin: number): void {
    const { tickMs, lateMsMax } = this.#options;
    const nowMs = this.#dependencies.clock.nowMs();
    const elapsedMs = nowMs - this.#lastMs;
    const passed = Math.max(ticksMin, Math.floor(elapsedMs / tickMs));
    if (passed === 0) return;
    // A stall may have begun at any time during the sleep, so it is measured from the first tick that was not counted.
    const isLate = elapsedMs - tickMs > lateMsMax;
    const isDue = passed >= this.#dueTicks;
    const delayMs = isDue ? Math.max(0, elapsedMs - this.#dueTicks * tickMs) : null;
    this.#lastMs = isLate ? nowMs : this.#lastMs + passed * tickMs;
    this.#dueTicks -= passed;
    if (isDue) this.#disarm();
    this.#dependencies.onTick(isLate ? 1 : passed, isLate, delayMs);
    this.plan();
  }
}

/**
 * Ticks until the first one that can have an effect. It is 1 during an election or a transfer, and while a heartbeat is overdue.
 * It is at most one more than a heartbeat has, which is below `lateMsMax`: a sleep never counts as a stall.
 */
export function ticksUntilDue(state: Readonly<RaftState>): number {
  const { heartbeatTicks, electionTicksMin } = state.options;
  if (state.leader === null || state.transferTarget !== null) return 1;
  if (state.role !== 'leader') return Math.max(1, heartbeatTicks + 1 - state.electionElapsed);
  let ticks = heartbeatTicks - state.heartbeatElapsed;
  for (const [id, peer] of state.progress) {
    // The tick at which a member becomes unreachable may also end the quorum.
    const untilSilent = peer.lastActiveTick + electionTicksMin + 1 - state.now;
    if (untilSilent > 0 && id !== state.id) ticks = Math.min(ticks, untilSilent);
  }
  return ticks;
}
