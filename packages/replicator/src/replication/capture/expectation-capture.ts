import {
  type ExpectationFields,
  ExpectationRecord,
  expectationKey,
  type FlowKeyFields,
  FlowKeyProbe,
  type OperationWriter,
} from '@raftwall/flow-table';
import type { GroupContext } from '../group-context.ts';

interface Pending {
  readonly record: ExpectationRecord;
  readonly isGone: boolean;
}

type Context = Pick<GroupContext, 'counters' | 'options'>;

/**
 * Keeps the changes of the active node's conntrack expectations until the next batch, where they are written after the flows. An
 * expectation whose master flow is not replicated yet waits here until that flow is replicated, or until the expectation is gone.
 */
export class ExpectationCapture {
  readonly #context: Context;
  readonly #isKnown: (master: FlowKeyFields) => boolean;
  readonly #probe = new FlowKeyProbe();
  /** The changes for the next batch, by the expectation's key. */
  readonly #ready = new Map<string, Pending>();
  /** The expectations whose master flow is not replicated yet, by that flow's key. */
  readonly #waiting = new Map<string, Map<string, Pending>>();
  /** The number of expectations in `#waiting`. */
  waiting = 0;

  /** @param isKnown whether the flow is in the table, or on its way there */
  constructor(context: Context, isKnown: (master: FlowKeyFields) => boolean) {
    this.#isKnown = isKnown;
    this.#context = context;
  }

  /** The number of changes for the next batch. */
  get ready(): number {
    return this.#ready.size;
  }

  /** Whether this flow is not replicated yet and has an expectation. */
  isAwaited(flowKey: string): boolean {
    return this.#waiting.has(flowKey);
  }

  /** A helper has created the expectation. */
  made(expectation: ExpectationFields): void {
    const key = expectationKey(expectation);
    const isKnown = this.#isKnown(expectation.master);
    if (
      !this.#ready.has(key) &&
      this.ready + this.waiting >= this.#context.options.capture.expectationsMax
    ) {
      this.#context.counters.expectationsDropped += 1;
      return;
    }
    const pending = { record: new ExpectationRecord().copyFrom(expectation), isGone: false };
    if (isKnown) this.#ready.set(key, pending);
    else this.#wait(key, pending);
  }

  /** The kernel has removed the expectation: the expected flow has come, or it has expired or was deleted. */
  gone(expectation: ExpectationFields): void {
    const key = expectationKey(expectation);
    this.#waitNoMore(key, expectation.master);
    // The table keeps no expectation without its master flow, so there is nothing to delete in the log.
    if (!this.#isKnown(expectation.master)) this.#ready.delete(key);
    else {
      const record = new ExpectationRecord().copyFrom(expectation);
      this.#ready.set(key, { record, isGone: true });
    }
  }

  /** This flow is on its way into the table, so its waiting expectations can be proposed. */
  admit(flowKey: string): void {
    const pending = this.#waiting.get(flowKey);
    if (pending === undefined) return;
    this.#waiting.delete(flowKey);
    this.waiting -= pending.size;
    for (const [key, it] of pending) this.#ready.set(key, it);
  }

  /**
   * Moves the ready changes into the batch. An expectation whose master flow was deleted meanwhile is skipped, because the delete of a flow
   * also deletes its expectations.
   */
  writeTo(writer: OperationWriter): void {
    for (const { record, isGone } of this.#ready.values()) {
      if (!this.#isKnown(record.master)) continue;
      if (isGone) writer.unexpect(record);
      else writer.expect(record);
      this.#context.counters.expectationsProposed += 1;
    }
    this.#ready.clear();
  }

  clear(): void {
    this.#ready.clear();
    this.#waiting.clear();
    this.waiting = 0;
  }

  #wait(key: string, pending: Pending): void {
    const flowKey = this.#probe.set(pending.record.master).text();
    const siblings = this.#waiting.get(flowKey) ?? new Map<string, Pending>();
    if (!siblings.has(key)) this.waiting += 1;
    siblings.set(key, pending);
    this.#waiting.set(flowKey, siblings);
  }

  #waitNoMore(key: string, master: FlowKeyFields): void {
    if (this.waiting === 0) return;
    const flowKey = this.#probe.set(master).text();
    const siblings = this.#waiting.get(flowKey);
    if (siblings?.delete(key) !== true) return;
    this.waiting -= 1;
    if (siblings.size === 0) this.#waiting.delete(flowKey);
  }
}
