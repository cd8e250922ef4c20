import type { CaptureGap } from '../capture/capture-gap.ts';
import type { DumpObserver, Truth } from '../reconcile/comparison.ts';
import { Census, type CensusDependencies } from './census.ts';

export interface GroupCensusDependencies extends CensusDependencies {
  readonly gap: CaptureGap;
  /** There are new counts. */
  readonly onCounts: () => void;
}

/** Follows the dumps of one traffic group's active node: each gives new counts, and one that reports to the log closes the capture gap. */
export class GroupCensus {
  readonly dependencies: GroupCensusDependencies;
  /** The newest `FlowCounts` of this epoch as JSON; empty before the first. */
  json = '';

  constructor(dependencies: GroupCensusDependencies) {
    this.dependencies = dependencies;
  }

  observer(truth: Truth): DumpObserver {
    const { gap, onCounts } = this.dependencies;
    const census = new Census(this.dependencies);
    const closeGap = truth === 'kernel' ? gap.beginResync() : null;
    return {
      onEntry: (entry, isInTable) => census.count(entry, isInTable),
      onEnd: () => {
        this.json = JSON.stringify(census.counts());
        onCounts();
        closeGap?.();
      },
    };
  }
}
