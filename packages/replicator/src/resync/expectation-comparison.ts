import {
  ExpectationRecord,
  expectationKey,
  type FlowKeyFields,
  FlowRecord,
} from '@raftwall/flow-table';
import type { Capture } from '../capture/capture.ts';
import type { NodeDependencies } from '../dependencies.ts';
import type { GroupSelectors } from '../flows/group-selectors.ts';
import type { Applier } from '../inject/applier.ts';
import { KernelEventKind, type NodeKernel } from '../ports.ts';
import type { OwnerChanges } from '../relay/owner-changes.ts';

export interface ExpectationComparisonDependencies
  extends Pick<NodeDependencies, 'state' | 'table'> {
  readonly group: string;
  readonly kernel: NodeKernel;
  readonly selectors: GroupSelectors;
  readonly capture: Capture;
  readonly applier: Applier;
  readonly ownerChanges: OwnerChanges;
  /** Whether what the table lacks may leave this kernel (rule K10). */
  readonly mayClean: () => boolean;
}

/**
 * Compares the expectations of the kernel with those of the table and repairs the side that is not authoritative. Rule K9: gone is
 * only what the table had before the dump began and the dump does not show.
 */
export class ExpectationComparison {
  readonly #dependencies: ExpectationComparisonDependencies;
  readonly #flow = new FlowRecord();

  constructor(dependencies: ExpectationComparisonDependencies) {
    this.#dependencies = dependencies;
  }

  /** @param truth of the round that this comparison belongs to; nothing is repaired if it has changed meanwhile. */
  async run(truth: 'kernel' | 'table'): Promise<void> {
    const { kernel, state, applier } = this.#dependencies;
    const before = copiesOf(state.expectations.values());
    const found = new Map<string, ExpectationRecord>();
    await kernel.dumpExpectations((it) => {
      found.set(expectationKey(it), new ExpectationRecord().copyFrom(it));
    });
    if (applier.truth !== truth) return;
    if (truth === 'kernel') this.#mendTable(before, found);
    else this.#mendKernel(found);
  }

  #mendTable(
    before: ReadonlyMap<string, ExpectationRecord>,
    found: ReadonlyMap<string, ExpectationRecord>,
  ): void {
    const { capture, state } = this.#dependencies;
    const { expectations } = state;
    for (const expectation of found.values()) {
      if (!expectations.has(expectation) && this.#ownerOf(expectation.master) === 'own') {
        capture.handleExpectation(KernelEventKind.new, expectation);
      }
    }
    for (const [key, expectation] of before) {
      if (this.#ownerOf(expectation.master) === 'other') continue;
      if (!found.has(key) && expectations.has(expectation))
        capture.handleExpectation(KernelEventKind.destroy, expectation);
    }
    capture.flush();
  }

  #mendKernel(found: ReadonlyMap<string, ExpectationRecord>): void {
    const { applier, state, mayClean, ownerChanges } = this.#dependencies;
    const { expectations } = state;
    for (const expectation of expectations.values()) {
      if (this.#ownerOf(expectation.master) === 'other') continue;
      if (!found.has(expectationKey(expectation)))
        applier.expectationChanged(expectation, 'expected');
    }
    for (const expectation of found.values()) {
      if (expectations.has(expectation) || this.#ownerOf(expectation.master) !== 'own') continue;
      if (!ownerChanges.reportExpectation(KernelEventKind.new, expectation) && mayClean())
        applier.expectationChanged(expectation, 'gone');
    }
  }

  /** The group of the flow that expects; null if the table lacks it. */
  #ownerOf(master: FlowKeyFields): 'own' | 'other' | null {
    const { table, selectors, group } = this.#dependencies;
    const slot = table.find(master);
    if (slot < 0) return null;
    table.read(slot, this.#flow);
    return selectors.isIn(group, this.#flow) ? 'own' : 'other';
  }
}

function copiesOf(
  expectations: Iterable<ExpectationRecord>,
): ReadonlyMap<string, ExpectationRecord> {
  const copies = new Map<string, ExpectationRecord>();
  for (const it of expectations) {
    copies.set(expectationKey(it), new ExpectationRecord().copyFrom(it));
  }
  return copies;
}
