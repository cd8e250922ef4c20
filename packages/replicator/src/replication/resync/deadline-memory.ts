import type { FlowKeyProbe } from '@raftwall/flow-table';

/** Less than this may come from rounding, and from pages of a dump that waited for the loop. */
const movedSecondsMin = 3;

/**
 * When flows that are not replicated were going to end, as an earlier dump showed it. A deadline that has moved forward
 * tells of a later packet: of such flows there are two, of a flood's flows one (rule K4). One place for each hash: under a
 * flood the memory stays as it is, and a lasting flow has a new chance in every dump.
 */
export class DeadlineMemory {
  readonly #mask: number;
  readonly #hashes: Int32Array;
  readonly #deadlines: Float64Array;

  /** @param capacity Places, a power of two. */
  constructor(capacity: number) {
    this.#mask = capacity - 1;
    this.#hashes = new Int32Array(capacity);
    this.#deadlines = new Float64Array(capacity);
  }

  /**
   * Whether the flow is going to end later than what was noted of it. What was noted stays until then, or
   * until it has passed: a deadline that moves with every packet moves little from one dump to the next where dumps come often.
   */
  hasMoved(probe: FlowKeyProbe, nowMs: number, timeoutSeconds: number): boolean {
    const place = probe.hash & this.#mask;
    const deadline = nowMs / 1000 + timeoutSeconds;
    const moved = deadline - this.#deadlines[place]!;
    // A deadline that has passed was another flow's.
    const isKnown = this.#hashes[place] === probe.hash && moved <= timeoutSeconds;
    if (isKnown && moved < movedSecondsMin) return false;
    this.note(probe, nowMs, timeoutSeconds);
    return isKnown;
  }

  /** An event has shown the flow's timeout. */
  note({ hash }: FlowKeyProbe, nowMs: number, timeoutSeconds: number): void {
    this.#hashes[hash & this.#mask] = hash;
    this.#deadlines[hash & this.#mask] = nowMs / 1000 + timeoutSeconds;
  }
}
