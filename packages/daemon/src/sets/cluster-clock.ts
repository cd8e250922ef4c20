import { formats, type PeerCalls, topic } from '@raftwall/replicator';

/** A member's `nowMs`. */
export const setClock = topic<void, number | 'unset'>('set-clock', formats.none, {
  encode: String,
  decode: (text) => (text === 'unset' ? text : Number(text)),
});

const intervalMs = 10_000;
/** A correction makes the node check the expiry of every element. */
const stepMsMin = 150;

interface BatchTimes {
  readonly atMs: number;
  readonly wallMs: number;
}

/** The cluster's clock minus `performance.now()`, as far as this machine alone can tell. */
export function offsetByWallClock(last: BatchTimes): number {
  return last.atMs + Math.max(0, Date.now() - last.wallMs) - performance.now();
}

/**
 * The time by which elements expire. It runs with the monotonic clocks, so wall clocks may differ and jump. Each node follows the one that
 * is furthest ahead. Only if no member has kept it running does the wall clock show how long they were down.
 */
export class ClusterClock {
  /** From `performance.now()`; null until it is set. */
  offsetMs: number | null = null;
  readonly #calls: PeerCalls;
  #dueMs = 0;

  constructor(calls: PeerCalls) {
    this.#calls = calls;
    calls.serve(setClock, () => this.nowMs ?? 'unset');
  }

  get nowMs(): number | null {
    return this.offsetMs === null ? null : performance.now() + this.offsetMs;
  }

  /** @param last the times of the newest batch in the log @returns whether the clock has changed */
  async synchronize(peers: readonly string[], last: BatchTimes): Promise<boolean> {
    const isBehind = last.atMs > (this.nowMs ?? 0) + stepMsMin;
    if (performance.now() < this.#dueMs && !isBehind) return false;
    const answers = await Promise.all(
      peers.map(async (id) => {
        const nowMs = await this.#calls.ask(id, setClock, undefined);
        return typeof nowMs === 'number' ? nowMs - performance.now() : nowMs;
      }),
    );
    const offsets = [this.offsetMs, ...answers].filter((it): it is number => Number.isFinite(it));
    if (offsets.length === 0 && answers.includes(null)) return false;
    const offsetMs =
      offsets.length === 0
        ? offsetByWallClock(last)
        : Math.max(...offsets, last.atMs - performance.now());
    // Members that start together have each taken their own wall clock.
    this.#dueMs = offsets.length === 0 ? 0 : performance.now() + intervalMs;
    if (this.offsetMs !== null && offsetMs - this.offsetMs < stepMsMin) return false;
    this.offsetMs = offsetMs;
    return true;
  }
}
