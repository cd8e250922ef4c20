import type { FlowFields } from '@raftwall/flow-table';
import { copyOfFlow } from '../../flows/packed-flows.ts';
import type { Clock } from '../../ports.ts';
import { Alarm } from '../../tasks.ts';

const waitMs = 1_000;
/** The kernel's queue holds no more packets. */
const flowsMax = 4_096;

/**
 * Flows whose event shows a reply that the queue has not delivered. Events and packets come through different sockets, in any order,
 * so the kernel may still hold that reply.
 */
export class ExpectedReplies {
  readonly #clock: Clock;
  readonly #onPassed: (flow: FlowFields) => void;
  readonly #alarm: Alarm;
  /** By tuple, oldest first. */
  readonly #flows = new Map<string, { readonly flow: FlowFields; readonly untilMs: number }>();

  /** @param onPassed Gets each flow whose reply was not held. */
  constructor(clock: Clock, onPassed: (flow: FlowFields) => void) {
    this.#clock = clock;
    this.#onPassed = onPassed;
    this.#alarm = new Alarm(clock, () => this.#expire());
  }

  get isEmpty(): boolean {
    return this.#flows.size === 0;
  }

  add(name: string, flow: FlowFields): void {
    if (this.#flows.has(name)) return;
    if (this.#flows.size >= flowsMax) {
      this.#onPassed(flow);
      return;
    }
    const untilMs = this.#clock.nowMs() + waitMs;
    this.#flows.set(name, { flow: copyOfFlow(flow), untilMs });
    this.#alarm.set(untilMs);
  }

  onHeld(name: string): void {
    this.#flows.delete(name);
  }

  giveUp(name: string): void {
    const expected = this.#flows.get(name);
    this.#flows.delete(name);
    if (expected !== undefined) this.#onPassed(expected.flow);
  }

  stop(): void {
    this.#alarm.stop();
  }

  #expire(): void {
    for (const [name, { untilMs }] of this.#flows) {
      if (untilMs > this.#clock.nowMs()) {
        this.#alarm.set(untilMs);
        return;
      }
      this.giveUp(name);
    }
  }
}
