import type { NodeStatus } from '@raftwall/admin-api/client';
import { quantileBetween, type Scrape } from './metrics-text.ts';

/** What the charts show of one moment; null where nothing is known. */
export interface Sample {
  /** Wall clock, in seconds: what the charts want. */
  readonly atSeconds: number;
  readonly eventsPerSecond: number | null;
  readonly latencyMsP50: number | null;
  readonly latencyMsP99: number | null;
  readonly flows: number | null;
  readonly lagEntries: number | null;
}

/** A look at the metrics. */
export interface Look {
  readonly atMs: number;
  readonly scrape: Scrape;
}

/** Longer than some looks: the page was hidden, or the node was away. */
export const GAP_MS = 10_000;
const WINDOW_SECONDS = 600;
const EVENTS = 'raftwall_capture_events_total';
const LATENCY = 'raftwall_raft_proposal_seconds';

/** @param before the look before, null at the first one and after a gap */
export function sampleOf(
  status: Pick<NodeStatus, 'flows' | 'commitIndex' | 'kernelIndex'>,
  now: Look,
  before: Look | null,
): Sample {
  const quantileMs = (quantile: number) => {
    if (before === null) return null;
    const [earlier, later] = [before, now].map(({ scrape }) => scrape.buckets(LATENCY));
    const seconds = quantileBetween(earlier ?? [], later ?? [], quantile);
    return seconds === null ? null : seconds * 1000;
  };
  return {
    atSeconds: now.atMs / 1000,
    eventsPerSecond: before === null ? null : rate(before, now, EVENTS),
    latencyMsP50: quantileMs(0.5),
    latencyMsP99: quantileMs(0.99),
    flows: status.flows,
    lagEntries: Math.max(0, status.commitIndex - status.kernelIndex),
  };
}

/** Per second; null after a restart of the daemon, when counters begin anew. */
function rate(before: Look, now: Look, name: string): number | null {
  const earlier = before.scrape.sum(name);
  const later = now.scrape.sum(name);
  const seconds = (now.atMs - before.atMs) / 1000;
  if (earlier === null || later === null || later < earlier || seconds <= 0) return null;
  return (later - earlier) / seconds;
}

/** The newest samples, so many at most. */
export class SampleWindow {
  readonly #length: number;
  #samples: readonly Sample[] = [];

  constructor(length: number) {
    this.#length = length;
  }

  add(sample: Sample): void {
    this.#samples = [
      ...this.#samples.filter(({ atSeconds }) => atSeconds >= sample.atSeconds - WINDOW_SECONDS),
      sample,
    ].slice(-this.#length);
  }

  /** One column of the window, oldest first. */
  column(key: keyof Sample): (number | null)[] {
    return this.#samples.map((sample) => sample[key]);
  }

  get latest(): Sample | null {
    return this.#samples.at(-1) ?? null;
  }
}
