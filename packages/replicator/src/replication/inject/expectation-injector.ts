import { type ExpectationFields, ExpectationRecord, expectationKey } from '@raftwall/flow-table';
import { countBy } from '../../base/metrics.ts';
import { Errno } from '../../base/ports.ts';
import { DataEvent } from '../data-thread/messages/channel.ts';
import type { InjectContext } from './row-queues.ts';

/** Without a quorum nothing says for days that they are gone everywhere: of more, the oldest are forgotten. */
const endedHereMax = 10_000;

/**
 * Brings committed expectations into this node's kernel, in the turn that rule K11 gives them: behind the flows that expect.
 * One that the kernel does not take is left to the next comparison.
 */
export class ExpectationInjector {
  readonly #context: InjectContext;
  readonly #made = new Map<string, ExpectationRecord>();
  readonly #gone = new Map<string, ExpectationRecord>();
  /** Used up here while this node may have been carrying traffic: they are not made again (rule K8). */
  readonly #endedHere = new Set<string>();

  constructor(context: InjectContext) {
    this.#context = context;
  }

  /** Expectations that wait for the kernel. */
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

  /** This kernel had it and has it no more. */
  noteEnded(expectation: ExpectationFields): void {
    if (this.#context.mode() !== 'addOnly') return;
    if (this.#endedHere.size >= endedHereMax)
      this.#endedHere.delete(this.#endedHere.values().next().value!);
    this.#endedHere.add(expectationKey(expectation));
  }

  /** The mode has changed: what waits, and what was noted, belongs to the old one. */
  clear(): void {
    this.#made.clear();
    this.#gone.clear();
    this.#endedHere.clear();
  }

  /** Takes what waits now. @returns the function that sends it */
  take(): () => Promise<void> {
    const [made, gone] = [[...this.#made.values()], [...this.#gone.values()]];
    this.#made.clear();
    this.#gone.clear();
    return () => this.#sendAll(made, gone);
  }

  /** One that is in both lists is replaced. */
  async #sendAll(made: ExpectationRecord[], gone: ExpectationRecord[]): Promise<void> {
    const { mode } = this.#context;
    // Each takes up to three messages.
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
