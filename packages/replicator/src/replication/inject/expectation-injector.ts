import { type ExpectationFields, ExpectationRecord, expectationKey } from '@raftwall/flow-table';
import { countBy } from '../../base/metrics.ts';
import { Errno } from '../../base/ports.ts';
import { DataEvent } from '../data-thread/messages/channel.ts';
import type { InjectContext } from './row-queues.ts';

/**
 * Limits `#endedHere`. Only commits remove its keys, and without a quorum there may be no commit for days. Beyond the limit, the oldest
 * keys are dropped.
 */
const endedHereMax = 10_000;

/**
 * Writes committed expectations into this node's kernel. The applier sends them after the flows, because the kernel needs an expectation's
 * master flow first (rule K11). An expectation that the kernel refuses is left to the next resync.
 */
export class ExpectationInjector {
  readonly #context: InjectContext;
  readonly #made = new Map<string, ExpectationRecord>();
  readonly #gone = new Map<string, ExpectationRecord>();
  /**
   * The expectations that have left this kernel while the node was MASTER but not active. Packets may have used them up, so they are not
   * created again (rule K8).
   */
  readonly #endedHere = new Set<string>();

  constructor(context: InjectContext) {
    this.#context = context;
  }

  /** The number of expectations that wait to be written or deleted. */
  get count(): number {
    return this.#made.size + this.#gone.size;
  }

  made(expectation: ExpectationFields): void {
    const key = expectationKey(expectation);
    const mode = this.#context.mode();
    if ((mode !== 'standby' && mode !== 'addOnly') || this.#endedHere.has(key)) return;
    this.#made.set(key, new ExpectationRecord().copyFrom(expectation));
  }

  gone(expectation: ExpectationFields): void {
    const key = expectationKey(expectation);
    this.#made.delete(key);
    this.#endedHere.delete(key);
    if (this.#context.mode() !== 'standby') return;
    this.#gone.set(key, new ExpectationRecord().copyFrom(expectation));
  }

  /** The kernel has removed the expectation. */
  noteEnded(expectation: ExpectationFields): void {
    if (this.#context.mode() !== 'addOnly') return;
    if (this.#endedHere.size >= endedHereMax)
      this.#endedHere.delete(this.#endedHere.values().next().value!);
    this.#endedHere.add(expectationKey(expectation));
  }

  /** Call it when the injection mode changes. The queued changes and `#endedHere` apply only to the old mode. */
  clear(): void {
    this.#made.clear();
    this.#gone.clear();
    this.#endedHere.clear();
  }

  /** Takes the changes that are queued now. @returns the function that sends them */
  take(): () => Promise<void> {
    const [made, gone] = [[...this.#made.values()], [...this.#gone.values()]];
    this.#made.clear();
    this.#gone.clear();
    return () => this.#sendAll(made, gone);
  }

  /** Deletes go first, so an expectation that is in both lists is replaced. */
  async #sendAll(made: ExpectationRecord[], gone: ExpectationRecord[]): Promise<void> {
    const { mode } = this.#context;
    // Each expectation takes up to three netlink messages.
    const size = Math.max(1, Math.floor(this.#context.options.applier.batchMessagesMax / 3));
    while (gone.length > 0 && mode() === 'standby')
      await this.#send(DataEvent.unexpected, gone.splice(0, size), Errno.enoent);
    while (made.length > 0 && (mode() === 'standby' || mode() === 'addOnly'))
      await this.#send(DataEvent.expected, made.splice(0, size), Errno.eexist);
  }

  async #send(event: number, page: ExpectationRecord[], harmlessErrno: number): Promise<void> {
    const { dataThread, counters, errnoName } = this.#context;
    for (const errno of await dataThread.expect(event, page)) {
      if (errno === Errno.none) counters.expectationsInjected += 1;
      else if (errno !== harmlessErrno) countBy(counters.expectationFailures, errnoName(errno));
    }
  }
}
