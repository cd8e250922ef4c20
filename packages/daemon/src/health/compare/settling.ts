import { isDeepStrictEqual } from 'node:util';
import type { Profiles } from './profile.ts';

/** The members learn of a new address, interface or `comparison.ignore` one after the other. Their digests differ meanwhile. */
const learningMs = 4_000;
/** The same change of the rules is listed later on a firewall whose reload takes longer. */
const changingMs = 6_000;
const slowMsMax = 60_000;

/**
 * - `settled`: the profiles count as they are.
 * - `settling`: a newer one is about to follow.
 * - `slow`: a firewall is still working on its rules, so only the rest counts.
 */
type Stage = 'settled' | 'settling' | 'slow';

/** Profiles from different moments can differ although the firewalls are equal. */
export class Settling {
  #start: { readonly atMs: number; readonly profiles: Profiles } | null = null;

  /** @param isComparable all digests were made in the same way */
  advance(profiles: Profiles, isComparable: boolean): Stage {
    const isChanging = [...profiles.values()].some((it) => it.isChanging || it.isListing);
    if (isComparable && !isChanging) {
      this.#start = null;
      return 'settled';
    }
    this.#start ??= { atMs: performance.now(), profiles };
    const { atMs, profiles: before } = this.#start;
    const waitedMs = performance.now() - atMs;
    if (waitedMs < (isChanging ? changingMs : learningMs)) return 'settling';
    // Rules that never stop changing count after each listing.
    const awaitsListing = [...profiles].some(
      ([id, it]) => it.isChanging && isDeepStrictEqual(it.tables, before.get(id)?.tables),
    );
    return (awaitsListing || !isComparable) && waitedMs < slowMsMax ? 'slow' : 'settled';
  }
}
