import type { Clock } from '../../base/ports.ts';
import type { Input } from '../../cluster/role/state.ts';
import { Census } from '../../health/coverage/census.ts';
import {
  type PathResults,
  type UntestedOnPath,
  UntestedPaths,
} from '../../health/coverage/untested-paths.ts';
import type { DumpObserver, Truth } from '../../replication/resync/scan.ts';
import type { GroupParts } from './group-parts.ts';

interface Group {
  readonly gap: number;
  readonly parts: GroupParts;
  readonly pathChecks: PathResults | null;
  dispatch(input: Input): void;
  settle(): Promise<boolean>;
}

/** What the active node learns from the dumps of its kernel, apart from the flows. */
export class ActiveDumps {
  /** The newest `FlowCounts` of this epoch as JSON. */
  coverage = '';
  readonly #group: Group;
  readonly #clock: Clock;
  readonly #onCounted: () => void;
  #outdatedUntilMs = Number.NEGATIVE_INFINITY;
  #untested: UntestedPaths | null = null;

  constructor(group: Group, clock: Clock, onCounted: () => void) {
    this.#group = group;
    this.#clock = clock;
    this.#onCounted = onCounted;
  }

  /** An epoch begins. */
  restart(): void {
    const { pathChecks } = this.#group;
    this.coverage = '';
    this.#untested = pathChecks && new UntestedPaths(pathChecks);
  }

  /** Has the flows counted again when a standby's path has become untested, or is proven. */
  checkPaths(): void {
    const { state, options, schedule } = this.#group.parts;
    const others = state.members().flatMap(({ id }) => (id === options.node ? [] : id));
    if (this.#untested?.check(others, this.#clock.nowMs())) schedule.requestSoon('paths');
  }

  untestedOnPath(): UntestedOnPath {
    return this.#untested?.onPath() ?? (() => []);
  }

  /** The changes that were captured until now may be outdated, for example by events that were lost. */
  outdate(): void {
    this.#outdatedUntilMs = this.#clock.nowMs();
  }

  /**
   * Each dump gives new counts for the heartbeat. One that reports to the log also closes the gap under which it began, unless an outdated
   * change is still on its way: that would overwrite a row after it was compared.
   */
  observe(truth: Truth): DumpObserver {
    const group = this.#group;
    const census = new Census(group.parts.census);
    const isCurrent = group.parts.capture.isCommittedUntil(this.#outdatedUntilMs);
    const gap = truth === 'kernel' && isCurrent ? group.gap : 0;
    const closeGap = async (): Promise<void> => {
      while (group.gap === gap) if (await group.settle()) group.dispatch({ kind: 'resynced', gap });
    };
    return {
      onEntry: (entry, isInTable) => census.count(entry, isInTable),
      onEnd: () => {
        this.coverage = JSON.stringify(census.counts());
        this.#onCounted();
        if (truth === 'kernel') this.outdate();
        if (gap !== 0) void closeGap();
      },
    };
  }
}
