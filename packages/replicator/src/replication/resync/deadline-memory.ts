import type { FlowKeyProbe } from '@raftwall/flow-table';

/**
 * If a flow's time of expiry, its deadline, moves by less than this, that does not prove a packet. The cause may be rounding, or a page of
 * a dump that waited for the event loop.
 */
const movedSecondsMin = 3;

/**
 * Remembers when flows that are not replicated yet were going to expire, as of an earlier dump or event. A later deadline shows a further
 * packet. That distinguishes a one-way stream, which is replicated, from the single packets of a flood (rule K4). Each hash has one slot,
 * and a colliding flow overwrites the slot. So a flood takes no extra memory. A stream whose slot was overwritten is noted again at the
 * next dump.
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
   * Whether the flow now expires later than its remembered deadline. The remembered deadline is replaced only once it has passed, or the
   * flow's deadline is `movedSecondsMin` later. Otherwise frequent dumps would each see only a small move, and never detect the packets.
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
