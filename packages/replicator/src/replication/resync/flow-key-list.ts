import { type FlowFields, FlowKeyProbe, FlowRecord, PROBE_WORDS_MAX } from '@raftwall/flow-table';
import { KeyQueue } from '../flows/key-queue.ts';

/** Flows that a round has found, by key, up to a number: the next round finds the others. */
export class FlowKeyList {
  readonly #flowsMax: number;
  readonly #queue: KeyQueue;
  readonly #probe = new FlowKeyProbe();
  /** There were more than it has room for. */
  wasCut = false;

  constructor(flowsMax: number) {
    this.#flowsMax = flowsMax;
    this.#queue = new KeyQueue(flowsMax * PROBE_WORDS_MAX * Uint32Array.BYTES_PER_ELEMENT);
  }

  get count(): number {
    return this.#queue.count;
  }

  /** Whether there was room. */
  add(flow: FlowFields): boolean {
    const isIn = this.count < this.#flowsMax && this.#queue.push(this.#probe.set(flow));
    if (!isIn) this.wasCut = true;
    return isIn;
  }

  /** Takes the oldest out, as many as fit one send. Only their keys are set. */
  takePage(): FlowRecord[] {
    return Array.from({ length: Math.min(250, this.count) }, () => {
      const flow = new FlowRecord();
      this.#queue.shift(this.#probe);
      this.#probe.unpack(flow);
      return flow;
    });
  }
}
