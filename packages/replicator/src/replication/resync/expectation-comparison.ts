import {
  type ExpectationFields,
  ExpectationRecord,
  expectationKey,
  FlowAttribute,
  type FlowKeyFields,
  FlowRecord,
} from '@raftwall/flow-table';
import { KernelEventKind } from '../../base/ports.ts';
import type { Capture } from '../capture/capture.ts';
import {
  type ExpectationDifference,
  expectationDifference,
  isInactive,
  mayHaveExpired,
} from '../flows/expectation-difference.ts';
import type { GroupContext } from '../group-context.ts';
import type { Applier } from '../inject/applier.ts';
import type { OwnerChanges } from '../relay/owner-changes.ts';
import type { DifferenceList } from './difference-list.ts';
import { ExpectationPoll } from './expectation-poll.ts';

interface Context
  extends Pick<
    GroupContext,
    'clock' | 'group' | 'kernel' | 'logger' | 'mayClean' | 'selectors' | 'state' | 'table'
  > {
  readonly applier: Applier;
  readonly capture: Capture;
  readonly ownerChanges: OwnerChanges;
}

/**
 * Limits the events that are remembered during one dump. An event beyond the limit may cause a wrong repair, which the next comparison
 * corrects.
 */
const touchedMax = 65_536;

/**
 * One expectation that differs between the table (`row`) and the kernel (`entry`). If one side lacks the expectation, both fields hold the
 * other side's.
 */
interface Finding {
  readonly difference: ExpectationDifference;
  readonly row: ExpectationRecord;
  readonly entry: ExpectationRecord;
}

/**
 * Compares the kernel's expectations with the table's, and repairs the side that is not authoritative. A *row* is a committed expectation
 * or flow. An expectation that has a commit or an event during the dump is skipped.
 */
export class ExpectationComparison {
  readonly poll: ExpectationPoll;
  readonly #context: Context;
  readonly #flow = new FlowRecord();
  /** When each row's timeout began to run. For a row that was loaded from a checkpoint, that is the time of its first comparison. */
  readonly #loggedAtMs = new WeakMap<ExpectationFields, number>();
  /** For each running dump, the keys that have had an event. */
  readonly #dumps = new Set<Set<string>>();

  constructor(context: Context) {
    this.#context = context;
    this.poll = new ExpectationPoll(context, () => this.#reportUnlogged());
  }

  /** A commit has added or changed the expectation. @param row the table's own object, because `#loggedAtMs` finds it by identity */
  onLogged(row: ExpectationFields): void {
    this.#loggedAtMs.set(row, this.#context.clock.nowMs());
    if (this.#isAwaited(row)) this.poll.request();
  }

  /**
   * The commit that creates a flow removes that flow's expectations from the table. But a flow is logged only at its first reply, and its
   * helper may have made expectations before then. A poll finds those in the kernel and logs them again.
   */
  onFlowCreated(slot: number): void {
    const { table } = this.#context;
    if ((table.attributes(slot) & FlowAttribute.helper) === 0) return;
    table.readKey(slot, this.#flow);
    if (this.#carries(this.#flow)) this.poll.request();
  }

  noteEvent(expectation: ExpectationFields): void {
    for (const keys of this.#dumps)
      if (keys.size < touchedMax) keys.add(expectationKey(expectation));
  }

  /**
   * @param truth the authoritative side when the resync began. If the authoritative side has changed by the end of the dump, nothing is
   * repaired.
   */
  async run(truth: 'kernel' | 'table'): Promise<void> {
    const { applier, capture } = this.#context;
    const findings = await this.#compare();
    if (applier.truth !== truth) return;
    for (const finding of findings) {
      if (truth === 'kernel') this.#report(finding);
      else this.#repairKernel(finding);
    }
    if (truth === 'kernel') capture.flush();
    if (this.#hasAwaited) this.poll.request();
  }

  /** Adds each expectation that differs to the list, as a difference of its master flow. */
  async inspect(list: DifferenceList): Promise<void> {
    const { truth } = this.#context.applier;
    if (truth === null) return;
    for (const { difference, row } of await this.#compare()) {
      // A helper changes timeouts without an event, and the next resync reports the new timeout. So such a difference is not listed.
      if (difference === 'longer' || (difference === 'shorter' && truth === 'kernel')) continue;
      if (difference === 'missing' && mayHaveExpired(row)) continue;
      if (this.#ownerOf(row.master) === 'own') list.addExpectation(this.#flow, expectationKey(row));
    }
  }

  async #compare(isWanted = (_row?: ExpectationFields): boolean => true): Promise<Finding[]> {
    const before = this.#rows();
    const entries = new Map<string, ExpectationRecord>();
    const touched = new Set<string>();
    this.#dumps.add(touched);
    await this.#context.kernel
      .dumpExpectations((it) => {
        const key = expectationKey(it);
        if (isWanted(before.get(key))) entries.set(key, new ExpectationRecord().copyFrom(it));
      })
      .finally(() => this.#dumps.delete(touched));
    const rows = this.#rows();
    return [...new Set([...rows.keys(), ...entries.keys()])].flatMap((key) => {
      const [logged, entry] = [rows.get(key), entries.get(key)];
      if (logged !== before.get(key) || touched.has(key) || !isWanted(logged)) return [];
      const row = logged && this.#aged(logged);
      const either = (row ?? entry)!;
      const owner = this.#ownerOf(either.master);
      if (owner === 'other' || (owner === null && row === undefined)) return [];
      const difference = expectationDifference(row, entry);
      return difference === null ? [] : { difference, row: either, entry: entry ?? either };
    });
  }

  async #reportUnlogged(): Promise<boolean> {
    const { capture } = this.#context;
    const findings = await this.#compare((row) => row === undefined || isInactive(row));
    for (const finding of findings) if (finding.difference !== 'missing') this.#report(finding);
    if (capture.running) capture.flush();
    return this.#hasAwaited;
  }

  #report({ difference, entry }: Finding): void {
    const { capture, ownerChanges } = this.#context;
    const kind = difference === 'missing' ? KernelEventKind.destroy : KernelEventKind.new;
    if (capture.running) capture.handleExpectation(kind, entry);
    else ownerChanges.reportExpectation(kind, entry);
  }

  #repairKernel({ difference, row, entry }: Finding): void {
    const { applier, mayClean, ownerChanges } = this.#context;
    const mayBeNewer = difference !== 'missing' && difference !== 'shorter';
    if (mayBeNewer && ownerChanges.reportExpectation(KernelEventKind.new, entry)) return;
    if (difference === 'different' || (difference === 'extra' && mayClean()))
      applier.expectationChanged(entry, 'gone');
    if (difference !== 'extra' && row.timeoutSeconds > 0)
      applier.expectationChanged(row, 'expected');
  }

  get #hasAwaited(): boolean {
    return [...this.#context.state.expectations.values()].some((it) => this.#isAwaited(it));
  }

  /** Whether a packet through this kernel may activate the row's expectation. */
  #isAwaited(row: ExpectationFields): boolean {
    return isInactive(row) && this.#ownerOf(row.master) === 'own' && this.#carries(row.master);
  }

  #carries(flow: FlowKeyFields): boolean {
    const { capture, ownerChanges } = this.#context;
    return capture.running || ownerChanges.carries(flow);
  }

  #rows(): ReadonlyMap<string, ExpectationRecord> {
    const { expectations } = this.#context.state;
    return new Map(Array.from(expectations.values(), (it) => [expectationKey(it), it]));
  }

  /** A copy of the row whose timeout is reduced by the time since its commit. */
  #aged(row: ExpectationRecord): ExpectationRecord {
    const nowMs = this.#context.clock.nowMs();
    if (!this.#loggedAtMs.has(row)) this.#loggedAtMs.set(row, nowMs);
    const ageSeconds = Math.floor((nowMs - this.#loggedAtMs.get(row)!) / 1_000);
    const timeoutSeconds = Math.max(0, row.timeoutSeconds - ageSeconds);
    return Object.assign(new ExpectationRecord().copyFrom(row), { timeoutSeconds });
  }

  /**
   * Whether the master flow is in this traffic group or another; null if the table lacks it. As a side effect, the flow's row is read into
   * `#flow`.
   */
  #ownerOf(master: FlowKeyFields): 'own' | 'other' | null {
    const { table, selectors, group } = this.#context;
    const slot = table.find(master);
    if (slot < 0) return null;
    table.read(slot, this.#flow);
    return selectors.isIn(group, this.#flow) ? 'own' : 'other';
  }
}
