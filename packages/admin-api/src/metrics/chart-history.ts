import type { NodeStatus } from '@raftwall/replicator';
import type { Registry } from 'prom-client';
import type { ChartSample } from '../cluster-ports.ts';

const intervalMs = 5_000;
const samplesMax = 600_000 / intervalMs;
const charted = ['raftwall_capture_events_total', 'raftwall_raft_proposal_seconds'];

/** The last ten minutes of the dashboard's charts. */
export class ChartHistory {
  readonly #timer: NodeJS.Timeout;
  readonly #samples: (Omit<ChartSample, 'ageMs'> & { readonly atMs: number })[] = [];

  constructor(registry: Registry, status: () => NodeStatus | null) {
    this.#timer = setInterval(() => void this.#sample(registry, status()), intervalMs).unref();
  }

  samples(): readonly ChartSample[] {
    return this.#samples.map(({ atMs, ...it }) => ({
      ...it,
      ageMs: Math.round(performance.now() - atMs),
    }));
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async #sample(registry: Registry, status: NodeStatus | null): Promise<void> {
    if (status === null) return;
    const { flows, commitIndex, kernelIndex } = status;
    const texts = await Promise.all(charted.map((name) => registry.getSingleMetricAsString(name)));
    const sample = {
      atMs: performance.now(),
      metrics: texts.join('\n'),
      flows,
      commitIndex,
      kernelIndex,
    };
    if (this.#samples.push(sample) > samplesMax) this.#samples.shift();
  }
}
