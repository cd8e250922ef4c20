import type { FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import type { ReplicatorCounters } from '../metrics.ts';
import type { RoomOptions } from '../options.ts';
import type { NodeKernel } from '../ports.ts';

const { assured } = ConntrackStatus;

/**
 * Rule K15: a kernel that is nearly full gets no more flows, since each create over its limit evicts another one. A node
 * that had to leave flows out is not fit to take over until a comparison has found room for all.
 */
export class Room {
  readonly #options: RoomOptions;
  readonly #kernel: NodeKernel;
  readonly #counters: ReplicatorCounters;
  /** Both are known, as of the present batch. */
  #isMeasured = false;
  #entries = 0;
  /** Places taken by creates that the kernel has not answered: its count may lack them. */
  #unanswered = 0;
  #entriesMax = Number.POSITIVE_INFINITY;
  #isShort = false;
  #refusedInRound = false;

  constructor(
    options: RoomOptions,
    dependencies: { readonly kernel: NodeKernel; readonly counters: ReplicatorCounters },
  ) {
    this.#options = options;
    this.#kernel = dependencies.kernel;
    this.#counters = dependencies.counters;
  }

  /** The effective limit; infinite if there is none. */
  get entriesMax(): number {
    return limitOf(this.#options, this.#kernel);
  }

  get capacity(): number {
    return capacityOf(this.#options, this.#kernel);
  }

  /** A batch begins: its first create looks how full the kernel is. */
  beginBatch(): void {
    this.#isMeasured = false;
  }

  /** Takes the place of one flow; false if there is none. */
  take(flow: FlowFields): boolean {
    if (!this.#isMeasured) this.#measure();
    const { createShare, assuredShare } = this.#options;
    const share = flow.status & assured ? assuredShare : createShare;
    if (this.#entries < Math.floor(this.#entriesMax * share)) {
      this.#entries += 1;
      this.#unanswered += 1;
      return true;
    }
    this.#counters.noRoom += 1;
    this.#isShort = true;
    this.#refusedInRound = true;
    return false;
  }

  /** The kernel has answered so many of the creates for which places were taken. */
  noteAnswered(creates: number): void {
    this.#unanswered -= creates;
  }

  /** Two files of /proc, which cost as much as a few flows. */
  #measure(): void {
    this.#isMeasured = true;
    this.#entries = this.#kernel.count() + this.#unanswered;
    this.#entriesMax = this.entriesMax;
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

type Counted = Pick<NodeKernel, 'count' | 'countMax'>;

/** How many more flows may be created now. */
export function capacityOf(options: RoomOptions, kernel: Counted): number {
  return Math.max(0, Math.floor(limitOf(options, kernel) * options.createShare) - kernel.count());
}

function limitOf({ entriesMax }: RoomOptions, kernel: Counted): number {
  return Math.min(kernel.countMax() || Number.POSITIVE_INFINITY, entriesMax ?? Infinity);
}
