import type { Clock } from '../../base/ports.ts';
import { Alarm } from '../../base/tasks.ts';

const tickMs = 500;

/** Detects that this thread was frozen. An event has no time, so those that wait then may be as old as the freeze. */
export class FreezeWatch {
  readonly alarm: Alarm;
  #ranAtMs: number;
  #frozenSinceMs: number | null = null;

  /** @param onThaw starts a round, which calls `end` */
  constructor(clock: Clock, onThaw: () => void) {
    this.#ranAtMs = clock.nowMs();
    this.alarm = new Alarm(clock, () => {
      if (this.eventAgeMs(clock.nowMs()) > 0) onThaw();
      this.alarm.set(clock.nowMs() + tickMs);
    });
    this.alarm.set(this.#ranAtMs + tickMs);
  }

  /** How old an event may be that is read now; 0 without a freeze. */
  eventAgeMs(nowMs: number): number {
    if (nowMs - this.#ranAtMs >= 2 * tickMs) this.#frozenSinceMs ??= this.#ranAtMs;
    // A freeze begins after the generations of this round.
    this.#ranAtMs = nowMs + 1;
    return nowMs - (this.#frozenSinceMs ?? nowMs);
  }

  /** All events so far are read. */
  end(): void {
    this.#frozenSinceMs = null;
  }
}
