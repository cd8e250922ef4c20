import { setTimeout as sleep } from 'node:timers/promises';
import type { VrrpInstance } from '@raftwall/keepalived/conf';
import { advertCounts, type Direction } from './advert-counters.ts';

/** An instance that is MASTER or BACKUP on this firewall. */
export interface RunningInstance {
  readonly instance: VrrpInstance;
  readonly isMaster: boolean;
}

const pollMs = 25;
/** A BACKUP takes over after three intervals, and the rules should be back before that. */
const silentIntervals = 2.2;
const silenceMs = { min: 1_000, max: 10_000 } as const;
const directions: readonly Direction[] = ['received', 'sent'];

/**
 * Call it just after a load. It waits for the next advert of each instance, and ends at the first that is blocked.
 * @param running in the order of `startCounting`
 */
export async function advertFailures(running: readonly RunningInstance[]): Promise<string[]> {
  let waiting = running.map((it, at) => new AdvertWatch(it, at));
  while (waiting.length > 0) {
    await sleep(pollMs);
    const results = waiting.map((it) => it.check());
    const failures = results.flatMap((it) => it?.failure ?? []);
    if (failures.length > 0) return failures;
    waiting = waiting.filter((_, at) => results[at] === null);
  }
  return [];
}

class AdvertWatch {
  readonly #running: RunningInstance;
  readonly #at: number;
  readonly #startMs = performance.now();
  readonly #passed: Record<Direction, number>;
  readonly #seen: Record<Direction, number>;
  /** At the last check, an advert had entered the rules and not left them. It may have been under way. */
  #suspect: Direction | undefined;

  constructor(running: RunningInstance, at: number) {
    this.#running = running;
    this.#at = at;
    // In this order, an advert between both readings cannot seem to be dropped.
    this.#passed = advertCounts(at, 'after');
    this.#seen = advertCounts(at, 'before');
  }

  /** @returns null while there is no result */
  check(): { readonly failure: string | null } | null {
    const { instance, isMaster } = this.#running;
    const waitedMs = performance.now() - this.#startMs;
    const seen = advertCounts(this.#at, 'before');
    const passed = advertCounts(this.#at, 'after');
    const hasPassed = (it: Direction): boolean => passed[it] > this.#passed[it];
    const dropped = directions.find((it) => seen[it] > this.#seen[it] && !hasPassed(it));
    const isRepeated = dropped === this.#suspect;
    this.#suspect = dropped;
    if (dropped !== undefined) return isRepeated ? this.#failure(dropped) : null;
    if (hasPassed(isMaster ? 'sent' : 'received')) return { failure: null };
    // A rule on the ingress hook drops an advert before it is counted.
    if (waitedMs >= Math.max(silenceMs.min, silentIntervals * instance.advertIntervalMs))
      return isMaster ? { failure: null } : this.#failure('received');
    return waitedMs < silenceMs.max ? null : { failure: null };
  }

  #failure(direction: Direction): { readonly failure: string } {
    const { name, device } = this.#running.instance;
    const what = direction === 'sent' ? 'can no longer be sent' : 'no longer arrive';
    return { failure: `the VRRP adverts of ${name} ${what}${device ? ` on ${device}` : ''}` };
  }
}
