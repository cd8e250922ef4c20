import type { Clock } from '../../base/ports.ts';
import { Alarm } from '../../base/tasks.ts';

const tickMs = 500;

/**
 * Detects that this thread has not run for a second or more. Kernel events have no timestamp, so those that are read after such a freeze
 * may be as old as the freeze.
 */
export class FreezeWatch {
  readonly alarm: Alarm;
  #ranAtMs: number;
  #frozenSinceMs: number | null = null;

  /** @param onThaw is called after a freeze. It must make the thread read the waiting events, and then call `end`. */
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
    // If a freeze begins now, the connections that open during it are dated back to `#ranAtMs`. The extra millisecond makes them count as
    // later than the connections that were seen just before the freeze.
    this.#ranAtMs = nowMs + 1;
    return nowMs - (this.#frozenSinceMs ?? nowMs);
  }

  /** Call it when all waiting events have been read. Later events are not from the freeze. */
  end(): void {
    this.#frozenSinceMs = null;
  }
}
