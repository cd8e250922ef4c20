import { type ConntrackEntry, ConntrackStatus, Dumper } from '@raftwall/netlink';
import { flowNumber } from './flow-plan.ts';

/** Numbers of flows of the load, as bits. */
export class FlowSet {
  #bits = new Uint8Array(1 << 16);
  #size = 0;
  #last = -1;

  get size(): number {
    return this.#size;
  }

  /** The highest number, -1 if there is none. */
  get last(): number {
    return this.#last;
  }

  add(number: number): void {
    const at = number >>> 3;
    if (at >= this.#bits.length) this.#grow(at + 1);
    const bit = 1 << (number & 7);
    if ((this.#bits[at]! & bit) !== 0) return;
    this.#bits[at]! |= bit;
    this.#size += 1;
    this.#last = Math.max(this.#last, number);
  }

  has(number: number): boolean {
    return ((this.#bits[number >>> 3] ?? 0) & (1 << (number & 7))) !== 0;
  }

  /** How many of these the other one lacks, below the number `end`. */
  missingIn(other: FlowSet, end: number = this.#last + 1): number {
    let missing = 0;
    for (let number = 0; number < end; number += 1) {
      if (this.has(number) && !other.has(number)) missing += 1;
    }
    return missing;
  }

  #grow(bytes: number): void {
    const grown = new Uint8Array(Math.max(bytes, 2 * this.#bits.length));
    grown.set(this.#bits);
    this.#bits = grown;
  }
}

/** The flows of the load that a kernel has and that have seen a reply: others need not be replicated. */
export function repliedFlows(namespace: string): Promise<FlowSet> {
  return dumpFlows(namespace, (entry) =>
    isReplied(entry) ? flowNumber(entry.originalSource, entry.originalL4 >>> 16) : -1,
  );
}

function isReplied({ status }: ConntrackEntry): boolean {
  return (status & ConntrackStatus.seenReply) !== 0;
}

/** The entries of a kernel by their numbers. A negative number leaves the entry out. */
export async function dumpFlows(
  namespace: string,
  numberOf: (entry: ConntrackEntry) => number,
): Promise<FlowSet> {
  const found = new FlowSet();
  const dumper = new Dumper({ namespace }, { metrics: null });
  try {
    await dumper.dump({}, (cursor) => {
      while (cursor.next()) {
        const number = numberOf(cursor.entry);
        if (number >= 0) found.add(number);
      }
    });
  } finally {
    await dumper.stop();
  }
  return found;
}
