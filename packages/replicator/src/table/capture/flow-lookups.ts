import { type FlowFields, type FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import type { ReplicatorCounters } from '../../metrics.ts';
import type { Clock, KernelView } from '../../ports.ts';

export interface FlowLookupsDependencies {
  readonly kernel: KernelView;
  readonly clock: Clock;
  readonly counters: ReplicatorCounters;
  /** The kernel has the flow, and nothing was said of its end since it was asked for. */
  readonly onFound: (entry: FlowFields) => void;
  /** A batch of look-ups is done: more may be asked for. */
  readonly onDone: () => void;
  /** A look-up was dropped or has failed. */
  readonly onLostEvents: () => void;
}

/** Flows that are read from the kernel in batches, because their events do not say enough (rules K3, K4). */
export class FlowLookups {
  readonly #flowsMax: number;
  readonly #dependencies: FlowLookupsDependencies;
  #waiting = new Map<string, FlowRecord>();
  #running = false;
  #hasDropped = false;
  /** None that wait have waited for longer. */
  #sinceMs = 0;

  /** @param options `flowsMax`: flows that may wait; reconcile finds the others. */
  constructor(options: { readonly flowsMax: number }, dependencies: FlowLookupsDependencies) {
    this.#flowsMax = options.flowsMax;
    this.#dependencies = dependencies;
  }

  /** For how long flows wait that were not looked up yet; 0: there are none. */
  get oldestMs(): number {
    return this.#waiting.size === 0 ? 0 : this.#dependencies.clock.nowMs() - this.#sinceMs;
  }

  add(probe: FlowKeyProbe, flow: FlowFields): void {
    if (this.#waiting.size >= this.#flowsMax) {
      this.#dependencies.counters.lookupsDropped += 1;
      this.#hasDropped = true;
      return;
    }
    if (this.#waiting.size === 0) this.#sinceMs = this.#dependencies.clock.nowMs();
    const record = new FlowRecord();
    record.copyFrom(flow);
    this.#waiting.set(probe.text(), record);
  }

  /** The flow has ended: what the look-up that is under way finds is older. */
  forget(probe: FlowKeyProbe): void {
    if (this.#waiting.size > 0) this.#waiting.delete(probe.text());
  }

  /** Forgets everything, look-ups under way too. */
  clear(): void {
    this.#waiting = new Map();
  }

  /** Asks the kernel for what waits. */
  run(): void {
    if (this.#hasDropped) {
      this.#hasDropped = false;
      this.#dependencies.onLostEvents();
    }
    if (this.#running || this.#waiting.size === 0) return;
    this.#running = true;
    const { kernel, clock, counters, onFound } = this.#dependencies;
    const askedAtMs = clock.nowMs();
    const all = this.#waiting;
    const asked = [...all];
    counters.lookups += asked.length;
    const flows = asked.map(([, flow]) => flow);
    void kernel
      .lookup(flows, 'original', (position, entry) => {
        const [key, flow] = asked[position]!;
        // A DESTROY that came meanwhile has taken the flow out; a later life of the tuple asks for itself.
        if (this.#waiting === all && all.get(key) === flow) onFound(entry);
      })
      .catch(this.#dependencies.onLostEvents)
      .then(() => this.#onAnswered(all, asked, askedAtMs));
  }

  #onAnswered(
    all: Map<string, FlowRecord>,
    asked: readonly (readonly [string, FlowRecord])[],
    askedAtMs: number,
  ): void {
    this.#running = false;
    // What is left came behind the question.
    if (this.#waiting === all) this.#sinceMs = askedAtMs;
    for (const [key, flow] of asked) if (all.get(key) === flow) all.delete(key);
    this.#dependencies.onDone();
  }
}
