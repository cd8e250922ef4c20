import type { FlowKeyProbe } from '@raftwall/flow-table';

/** A deadline that moves by less than this shows no packet. The cause may be rounding, or a page of a dump that waited for the event loop. */
const movedSecondsMin = 3;

/**
 * Remembers when flows without a row were going to expire, as of an earlier dump or event. A later deadline shows a further packet. That
 * distinguishes a one-way stream, which is replicated, from the single packets of a flood (rule K4). Each hash has one slot, and a
 * collision overwrites it. So a flood takes no extra memory, and a lasting flow gets a new chance in every dump.
 */
export class DeadlineMemory {
  readonly #mask: number;
  readonly #hashes: Int32Array;
  readonly #deadlines: Float64Array;

  /** @param capacity The number of slots, a power of two. */
  constructor(capacity: number) {
    this.#mask = capacity - 1;
    this.#hashes = new Int32Array(capacity);
    this.#deadlines = new Float64Array(capacity);
  }

  /**
   * Whether the flow now expires later than its remembered deadline. That deadline is kept until it has moved by `movedSecondsMin` or has
   * passed. Otherwise frequent dumps would each see only a small move, and never detect the packets.
   */
  hasMoved(probe: FlowKeyProbe, nowMs: number, timeoutSeconds: number): boolean {
    const place = probe.hash & this.#mask;
    const deadline = nowMs / 1000 + timeoutSeconds;
    const moved = deadline - this.#deadlines[place]!;
    // A remembered deadline that has passed belongs to an earlier flow.
    const isKnown = this.#hashes[place] === probe.hash && moved <= timeoutSeconds;
    if (isKnown && moved < movedSecondsMin) return false;
    this.note(probe, nowMs, timeoutSeconds);
    return isKnown;
  }

  /** Remembers the deadline that an event or a dump has shown. */
  note({ hash }: FlowKeyProbe, nowMs: number, timeoutSeconds: number): void {
    this.#hashes[hash & this.#mask] = hash;
    this.#deadlines[hash & this.#mask] = nowMs / 1000 + timeoutSeconds;
  }
}
