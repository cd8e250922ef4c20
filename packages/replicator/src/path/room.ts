import type { RoomOptions } from '../options.ts';
import type { KernelView } from '../ports.ts';

/**
 * Rule K15: a kernel that is nearly full gets no more flows, since each create over its limit evicts another one. A node
 * that had to leave flows out is not fit to take over until a comparison has found room for all.
 */
export class Room {
  readonly #options: RoomOptions;
  readonly #kernel: Counted;
  #isShort = false;
  #refusedInRound = false;

  constructor(options: RoomOptions, kernel: Counted) {
    this.#options = options;
    this.#kernel = kernel;
  }

  /** The effective limit; infinite if there is none. */
  get entriesMax(): number {
    return limitOf(this.#options, this.#kernel);
  }

  get capacity(): number {
    return Math.max(
      0,
      Math.floor(this.entriesMax * this.#options.createShare) - this.#kernel.count(),
    );
  }

  noteRefused(): void {
    this.#isShort = this.#refusedInRound = true;
  }

  /** A comparison of kernel and table begins: what it finds missing is created if there is room. */
  beginRound(): void {
    this.#refusedInRound = false;
  }

  /** What the comparison found missing has been created or refused. */
  endRound(): void {
    if (!this.#refusedInRound) this.#isShort = false;
  }

  /** Flows were left out, and some of them would have room now. */
  get hasRoomAgain(): boolean {
    return this.#isShort && this.capacity > 0;
  }

  /** What is wrong, in words, or null. */
  get shortage(): string | null {
    if (!this.#isShort) return null;
    const { entriesMax } = this.#options;
    const limit = this.entriesMax;
    const name = entriesMax === limit ? 'kernel.maxEntries' : 'nf_conntrack_max';
    return (
      `the kernel has no room for all flows: ${this.#kernel.count()} entries, ` +
      `${name} is ${limit}, and flows are created up to ${this.#options.createShare * 100} % of it`
    );
  }
}

type Counted = Pick<KernelView, 'count' | 'countMax'>;

export function limitOf({ entriesMax }: RoomOptions, kernel: Counted): number {
  return Math.min(kernel.countMax() || Number.POSITIVE_INFINITY, entriesMax ?? Infinity);
}
