import { bucketCount } from '../../cluster/log/steering-map.ts';

/** Its owner, the home firewall, gets all traffic that has no outside host. */
export const homeBucket = 0;

/** A hello is a little old when it is read. Without this margin, two nodes would prolong each other's ties forever. */
const marginMs = 2_000;

/**
 * Where NAT changes the outside host's address, the two directions of a flow have different buckets. Both are then tied: the home firewall
 * owns them, whatever the map says. Ties spread in the hellos, so they need no quorum and outlast the firewall that found them.
 */
export class Ties {
  readonly #untilMs: number[] = Array(bucketCount).fill(Number.NEGATIVE_INFINITY);

  /** @param seconds by bucket */
  extend(seconds: readonly number[], nowMs: number): void {
    for (const [bucket, left] of seconds.entries()) {
      const untilMs = nowMs + 1000 * left;
      if (untilMs > Math.max(nowMs, this.#untilMs[bucket]!) + marginMs)
        this.#untilMs[bucket] = untilMs;
    }
  }

  secondsLeft(nowMs: number): readonly number[] {
    return this.#untilMs.map((it) => Math.max(0, Math.floor((it - nowMs) / 1000)));
  }

  count(nowMs: number): number {
    return this.#untilMs.filter((it) => it > nowMs).length;
  }

  applyTo(owners: readonly number[], nowMs: number): readonly number[] {
    return owners.map((slot, at) => (this.#untilMs[at]! > nowMs ? owners[homeBucket]! : slot));
  }
}
