import { type ExpectationFields, ExpectationRecord, expectationKey } from '@raftwall/flow-table';
import { isInactive, isPermanent } from '../../flows/expectation-difference.ts';
import { countBy, type ReplicatorCounters } from '../../metrics.ts';
import type { InjectionMode } from '../../ports.ts';
import { Errno, type KernelBatch, type NodeKernel } from '../../ports.ts';

export interface ExpectationInjectorDependencies {
  readonly kernel: NodeKernel;
  readonly counters: ReplicatorCounters;
  readonly errnoName: (errno: number) => string;
  readonly mode: () => InjectionMode;
}

/** Without a quorum nothing says for days that they are gone everywhere: of more, the oldest are forgotten. */
const endedHereMax = 10_000;

/** What one pass brings into the kernel. */
export interface ExpectationChanges {
  readonly made: readonly ExpectationRecord[];
  readonly gone: readonly ExpectationRecord[];
}

/**
 * Brings committed expectations into this node's kernel, in the turn that rule K11 gives them: behind the flows that expect.
 * One that the kernel does not take is left to the next comparison.
 */
export class ExpectationInjector {
  readonly #options: { readonly batchMessagesMax: number };
  readonly #dependencies: ExpectationInjectorDependencies;
  readonly #batch: KernelBatch;
  readonly #made = new Map<string, ExpectationRecord>();
  readonly #gone = new Map<string, ExpectationRecord>();
  /** Used up here while this node may have been carrying traffic: they are not made again (rule K8). */
  readonly #endedHere = new Set<string>();

  constructor(
    options: { readonly batchMessagesMax: number },
    dependencies: ExpectationInjectorDependencies,
  ) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#batch = dependencies.kernel.newRequests();
  }

  /** Expectations that wait for the kernel. */
  get count(): number {
    return this.#made.size + this.#gone.size;
  }

  made(expectation: ExpectationFields): void {
    const key = expectationKey(expectation);
    const mode = this.#dependencies.mode();
    if ((mode !== 'standby' && mode !== 'addOnly') || this.#endedHere.has(key)) return;
    this.#made.set(key, new ExpectationRecord().copyFrom(expectation));
  }

  gone(expectation: ExpectationFields): void {
    const key = expectationKey(expectation);
    this.#made.delete(key);
    this.#endedHere.delete(key);
    if (this.#dependencies.mode() !== 'standby') return;
    this.#gone.set(key, new ExpectationRecord().copyFrom(expectation));
  }

  /** This kernel had it and has it no more. */
  noteEnded(expectation: ExpectationFields): void {
    if (this.#dependencies.mode() !== 'addOnly') return;
    if (this.#endedHere.size >= endedHereMax) {
      const [oldest] = this.#endedHere;
      this.#endedHere.delete(oldest!);
    }
    this.#endedHere.add(expectationKey(expectation));
  }

  /** The mode has changed: what waits, and what was noted, belongs to the old one. */
  clear(): void {
    this.#made.clear();
    this.#gone.clear();
    this.#endedHere.clear();
  }

  /** Takes what waits now, for one pass. */
  take(): ExpectationChanges {
    const changes = { made: [...this.#made.values()], gone: [...this.#gone.values()] };
    this.#made.clear();
    this.#gone.clear();
    return changes;
  }

  /** One that is in both lists is replaced. */
  async send({ made, gone }: ExpectationChanges): Promise<void> {
    const { mode } = this.#dependencies;
    const { batchMessagesMax } = this.#options;
    for (const page of pages(gone, batchMessagesMax)) {
      if (mode() === 'standby') await this.#send(page, addDelete, Errno.enoent);
    }
    for (const page of pages(made, Math.max(1, Math.floor(batchMessagesMax / 3)))) {
      if (mode() === 'standby' || mode() === 'addOnly')
        await this.#send(page, addExpectation, Errno.eexist);
    }
  }

  async #send(
    page: readonly ExpectationRecord[],
    add: typeof addExpectation,
    harmlessErrno: number,
  ): Promise<void> {
    const { kernel, counters, errnoName } = this.#dependencies;
    this.#batch.reset();
    const positions = page.map((it) => add(this.#batch, it));
    const errnos = await kernel.request(this.#batch);
    for (const errno of positions.map((at) => errnos[at]!)) {
      if (errno === Errno.none) counters.expectationsInjected += 1;
      else if (errno !== harmlessErrno) countBy(counters.expectationFailures, errnoName(errno));
    }
  }
}

/**
 * Adds up to three messages. An inactive expectation leaves an existing one alone, because a packet may have activated that.
 *
 * @returns the position of the create
 */
export function addExpectation(batch: KernelBatch, expectation: ExpectationFields): number {
  const isActive = !isInactive(expectation);
  // The kernel may have its inactive form, and no request changes flags.
  if (isActive && isPermanent(expectation)) batch.unexpect(expectation);
  const position = batch.count;
  batch.expect(expectation);
  // A create gives it the whole timeout of its class.
  if (isActive) batch.limitExpectation(expectation);
  return position;
}

function addDelete(batch: KernelBatch, expectation: ExpectationFields): number {
  batch.unexpect(expectation);
  return batch.count - 1;
}

function* pages<T>(list: readonly T[], size: number): IterableIterator<readonly T[]> {
  for (let at = 0; at < list.length; at += size) yield list.slice(at, at + size);
}
