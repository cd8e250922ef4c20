import { AskedProcess } from './asked-process.ts';
import type { FlowPace } from './flow-schedule.ts';
import type { LatencySummary } from './latency.ts';
import type {
  ProbeAnswer,
  ProbeRequest,
  TrafficAnswer,
  TrafficRequest,
  TrafficResult,
} from './traffic-messages.ts';

/** Flows of a load in one kernel, made by a process of their own. */
export class FlowTraffic {
  readonly #process: AskedProcess<TrafficRequest, TrafficAnswer>;
  #next: number;

  /**
   * @param namespace Path of the network namespace whose kernel carries the flows.
   * @param firstFlow Number of its first flow, even: two loads in one kernel must not have the same flows.
   */
  constructor(namespace: string, firstFlow = 0) {
    this.#next = firstFlow;
    this.#process = new AskedProcess('traffic-process.js', [namespace]);
  }

  get pid(): number {
    return this.#process.pid;
  }

  /** Number of the flow that it creates next. */
  get next(): number {
    return this.#next;
  }

  /** Creates flows that were never there before, for so long; those that are due to close meanwhile are closed. */
  async create(load: Omit<FlowPace, 'first'>): Promise<TrafficResult> {
    const pace = { ...load, first: this.#next };
    this.#next += pace.flows + (pace.flows % 2);
    return (await this.#process.ask<'create'>({ kind: 'create', pace })).result;
  }

  /** Closes the flows that are open. */
  async finish(): Promise<void> {
    await this.#process.ask<'finish'>({ kind: 'finish' });
  }

  end(): Promise<void> {
    return this.#process.end();
  }
}

/** How long single flows took from the active kernel into that of a standby; one that did not come counts as a second. */
export async function probeLatency(
  paths: { readonly active: string; readonly standby: string },
  durationMs: number,
  load?: () => Promise<unknown>,
): Promise<LatencySummary> {
  const process = new AskedProcess<ProbeRequest, ProbeAnswer>('probe-process.js', [
    paths.active,
    paths.standby,
  ]);
  try {
    await process.ask({ kind: 'probe', durationMs: 0 });
    const [{ latency }] = await Promise.all([
      process.ask<'probe'>({ kind: 'probe', durationMs }),
      load?.(),
    ]);
    return latency;
  } finally {
    await process.end();
  }
}
