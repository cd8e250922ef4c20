import { type FlowFields, FlowKeyProbe, FlowRecord, PROBE_WORDS_MAX } from '@raftwall/flow-table';
import { KeyQueue } from '../flows/key-queue.ts';

/** The keys of the flows that a resync has collected, up to a limit. Flows that do not fit are left to the next resync. */
export class FlowKeyList {
  readonly #flowsMax: number;
  readonly #queue: KeyQueue;
  readonly #probe = new FlowKeyProbe();
  /** A flow was left out because the list was full. */
  wasCut = false;

  constructor(flowsMax: number) {
    this.#flowsMax = flowsMax;
    this.#queue = new KeyQueue(flowsMax * PROBE_WORDS_MAX * Uint32Array.BYTES_PER_ELEMENT);
  }

  get count(): number {
    return this.#queue.count;
  }

  /** @returns false if the list is full */
  add(flow: FlowFields): boolean {
    const isIn = this.count < this.#flowsMax && this.#queue.push(this.#probe.set(flow));
    if (!isIn) this.wasCut = true;
    return isIn;
  }

  /** Removes and returns the oldest flows, as many as fit into one netlink batch. Only their keys are set. */
  takePage(): FlowRecord[] {
    return Array.from({ length: Math.min(250, this.count) }, () => {
      const flow = new FlowRecord();
      this.#queue.shift(this.#probe);
      this.#probe.unpack(flow);
      return flow;
    });
  }
}
