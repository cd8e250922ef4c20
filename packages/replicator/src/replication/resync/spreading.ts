import type { Clock } from '../../base/ports.ts';
import { pause } from '../../base/tasks.ts';

/** The pause after each slice of work, which takes about 2 ms. */
const restMs = 20;
/** Limits the sum of one resync's pauses. The remaining work is then done without any. */
const restedMsMax = 3_000;

/**
 * Spreads a periodic resync over a few seconds. In one piece it would take a whole core, and on a small machine the replication of new
 * flows would be delayed.
 */
export class Spreading {
  restedMs = 0;
  readonly #clock: Clock;
  readonly #mayRest: () => boolean;

  /** @param mayRest whether nothing waits for the resync */
  constructor(clock: Clock, mayRest: () => boolean) {
    this.#clock = clock;
    this.#mayRest = mayRest;
  }

  /** Call it between two slices. @returns the pause, unless the work should go on at once */
  readonly rest = (): Promise<void> | undefined => {
    if (this.restedMs >= restedMsMax || !this.#mayRest()) return undefined;
    this.restedMs += restMs;
    return pause(this.#clock, restMs);
  };
}
