import type { RoomOptions } from '../../base/options.ts';
import type { KernelView } from '../../base/ports.ts';

type Counted = Pick<KernelView, 'count' | 'countMax'>;

const countAgeMs = 100;

/**
 * Tracks the capacity of the kernel's conntrack table. In a full table, each new entry evicts another, so raftwall creates no replicated
 * flows in a kernel that is nearly full (rule K15). A node that had to leave flows out is not ready until a resync has written them all.
 */
export class Room {
  /** How many flows were not written for lack of capacity. A resync that leaves no flow out resets this to 0. */
  refused = 0;
  countedAtMs = Number.NEGATIVE_INFINITY;
  readonly #options: RoomOptions;
  readonly #kernel: Counted;
  #entries = 0;
  #limit = 0;

  constructor(options: RoomOptions, kernel: Counted) {
    this.#options = options;
    this.#kernel = kernel;
  }

  /** The effective limit; infinite if there is none. */
  get entriesMax(): number {
    return Math.min(this.#kernel.countMax() || Infinity, this.#options.entriesMax ?? Infinity);
  }

  get capacity(): number {
    return Math.max(
      0,
      Math.floor(this.entriesMax * this.#options.createShare) - this.#kernel.count(),
    );
  }

  /**
   * Reserves capacity for one flow; false if there is none. Counting the entries reads two files in /proc, so a count is reused for a
   * while.
   */
  take(isPreferred: boolean, nowMs: number): boolean {
    if (nowMs - this.countedAtMs >= countAgeMs) {
      [this.#entries, this.#limit] = [this.#kernel.count(), this.entriesMax];
      this.countedAtMs = nowMs;
    }
    const share = isPreferred ? this.#options.assuredShare : this.#options.createShare;
    const isFree = this.#entries < Math.floor(this.#limit * share);
    if (isFree) this.#entries += 1;
    return isFree;
  }

  /** The not-ready reason for an operator if flows were left out, or null. */
  get shortage(): string | null {
    if (this.refused === 0) return null;
    const { entriesMax } = this.#options;
    const limit = this.entriesMax;
    const name = entriesMax === limit ? 'kernel.maxEntries' : 'nf_conntrack_max';
    return (
      `the kernel has no room for all flows: ${this.#kernel.count()} entries, ` +
      `${name} is ${limit}, and flows are created up to ${this.#options.createShare * 100} % of it`
    );
  }
}
