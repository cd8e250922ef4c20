import type { Clock } from '../ports.ts';
import { Alarm } from '../tasks.ts';
import type { GenerationClock } from './generation-clock.ts';
import type { Pending } from './pending-records.ts';

const tickMs = 500;
const frozenMsMin = 2 * tickMs;

/**
 * Detects that this thread was frozen. An event has no time, so those that wait then may be as old as the freeze. Another firewall may
 * have the tuple's next connection by now. So theirs gets a generation from the start of the freeze, or from its last packet if it is open.
 */
export class LateEvents {
  readonly #clock: Clock;
  readonly #generations: GenerationClock;
  readonly #alarm: Alarm;
  readonly #backdated = new Map<Pending, number>();
  #tickedAtMs: number;
  #frozenSinceMs: number | null = null;

  /** @param onThaw starts a round, which calls `end` */
  constructor(clock: Clock, generations: GenerationClock, onThaw: () => void) {
    this.#clock = clock;
    this.#generations = generations;
    this.#tickedAtMs = clock.nowMs();
    this.#alarm = new Alarm(clock, () => {
      if (this.isLate()) onThaw();
      this.#tickedAtMs = clock.nowMs();
      this.#alarm.set(this.#tickedAtMs + tickMs);
    });
    this.#alarm.set(this.#tickedAtMs + tickMs);
  }

  /** An event has opened the record. @returns whether it is late */
  onOpen(record: Pending, earlier: Pending | undefined, nowMs: number): boolean {
    if (!this.isLate(nowMs)) return false;
    const floor = earlier && (this.#backdated.get(earlier) ?? earlier.generation);
    this.#backdated.set(record, this.#generations.next(floor, nowMs - this.#frozenSinceMs!));
    return true;
  }

  /** @returns undefined if its events were in time */
  generationOf(record: Pending, idleMs: number): number | undefined {
    const earliest = this.#backdated.get(record);
    return earliest && Math.max(earliest, this.#generations.next(0, idleMs));
  }

  /** All events so far are read, and their records are complete. */
  end(): void {
    if (this.#frozenSinceMs === null) return;
    this.#frozenSinceMs = null;
    this.#backdated.clear();
  }

  stop(): void {
    this.#alarm.stop();
  }

  isLate(nowMs: number = this.#clock.nowMs()): boolean {
    if (nowMs - this.#tickedAtMs >= frozenMsMin) this.#frozenSinceMs ??= this.#tickedAtMs;
    // A freeze begins after the generations of this round.
    else this.#tickedAtMs = Math.max(this.#tickedAtMs, nowMs + 1);
    return this.#frozenSinceMs !== null;
  }
}
