import { type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import type { Domain } from '../../flows/domain.ts';
import { KeyMemory } from '../../flows/key-memory.ts';
import type { ReplicatorCounters } from '../../metrics.ts';
import type { ReconcilerOptions } from '../../options.ts';
import type { PathClient } from '../../path/path-client.ts';
import type { Clock, Logger, NodeKernel } from '../../ports.ts';
import type { Turns } from '../../tasks.ts';
import type { Capture } from '../capture/capture.ts';
import type { Applier } from '../inject/applier.ts';
import type { ForwardedFlows } from '../relay/forwarded-flows.ts';
import type { UnseenPackets } from '../relay/unseen-packets.ts';
import { Comparison } from './comparison.ts';
import type { ComparedTable, DumpObserver } from './comparison-scope.ts';
import { DeadlineMemory } from './deadline-memory.ts';
import { DifferenceList } from './difference-list.ts';
import type { Holds, Truth } from './entry-check.ts';
import { resyncText } from './resync-text.ts';

export interface ReconcileResult {
  readonly reason: string;
  readonly truth: Truth;
  /** Flows that the side to be repaired lacked, had otherwise, and had too many. */
  readonly created: number;
  readonly updated: number;
  readonly deleted: number;
  /** Whether the next round has something to mend already. */
  readonly isUnfinished: boolean;
  /** Whether entries that the table lacks wait for the time when they may go. */
  readonly isUnclean: boolean;
  readonly durationMs: number;
  /** Whether the round was complete, and the injection mode has not changed since it began. */
  readonly isValid: () => boolean;
  /** Of a round that inspects: the same, the first of them by name. */
  readonly found?: DifferenceList;
}

/** How far the round that runs has come. */
export interface ReconcileProgress {
  readonly reason: string;
  /** Entries of the kernel compared, and how many it had when the round began. */
  readonly entries: number;
  readonly entriesExpected: number;
  /** Rows of the table compared, and how many it has. */
  readonly rows: number;
  readonly rowsExpected: number;
}

export interface ReconcilerDependencies {
  readonly kernel: NodeKernel;
  readonly table: ComparedTable;
  readonly domain: Domain;
  readonly capture: Capture;
  readonly applier: Applier;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly counters: ReplicatorCounters;
  readonly appliedIndex: () => number;
  /** Rounds of all traffic groups, of which one runs at a time: they mark the same rows. */
  readonly rounds: Turns;
  /** With one group, the kernel's digest must be the table's. */
  readonly selectors: { readonly isWhole: boolean };
  /** Whether what the table lacks may leave this kernel (rule K10). */
  readonly mayClean: () => boolean;
  readonly path: PathClient;
  readonly forwarded: ForwardedFlows;
  readonly unseen: UnseenPackets;
  /** Whether this standby forwards, or standbys do beside this active node. */
  readonly isShared: () => boolean;
  /** Called when a round begins. */
  readonly observe: (truth: Truth) => DumpObserver | null;
}

/**
 * What a round is for: `repair` mends the side that is not the truth; `inspect` mends nothing; `endHolds` ends the holds in
 * the kernel of a node that carries traffic without being the active one (rule K14).
 */
export type Purpose = 'repair' | 'inspect' | 'endHolds';

/** Flows that may change while a round runs before it is called off: the next one is due soon. */
const touchedMax = 1_000_000;
/** Differences that a round which inspects remembers by name. */
const foundMax = 4_000;
const countPollMs = 700;

/** Compares kernel and table, one round after the other. */
export class Reconciler {
  readonly #options: ReconcilerOptions;
  readonly #dependencies: ReconcilerDependencies;
  readonly #probe = new FlowKeyProbe();
  readonly #deadlines: DeadlineMemory;
  readonly #touched = new KeyMemory(touchedMax);
  /** Rounds that wait for the one that runs, at most one of each purpose. */
  readonly #waiting = new Map<Purpose, Promise<ReconcileResult | null>>();
  #running: { readonly reason: string; readonly comparison: Comparison } | null = null;
  #entriesExpected = 0;
  /** Those that no round has ended. */
  #holds: Holds = 'all';
  /** `Applier.enqueued` at the start of the last round. */
  #enqueued = 0;
  #last: ReconcileResult | null = null;
  #hasEvents = false;
  /** The kernel's count at the start of the last resync, if that found only established TCP connections. */
  #restingCount: number | null = null;
  #countedAtMs = 0;

  constructor(options: ReconcilerOptions, dependencies: ReconcilerDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#deadlines = new DeadlineMemory(options.deadlinesRemembered);
  }

  get running(): boolean {
    return this.#running !== null;
  }

  /** A flow that is written to the kernel now may be missing in the dump of the running round. */
  get isComparing(): boolean {
    return this.#running?.comparison.hasDumpBegun ?? false;
  }

  get last(): ReconcileResult | null {
    return this.#last;
  }

  /** Whether another resync of the active node would find nothing: no event came, and no timeout has to be watched. */
  get isAtRest(): boolean {
    if (this.#hasEvents || this.#restingCount === null) return false;
    const { clock, kernel } = this.#dependencies;
    if (clock.nowMs() - this.#countedAtMs < countPollMs) return true;
    // Entries may have been told to emit no events.
    if (this.#restingCount !== kernel.count()) return false;
    this.#countedAtMs = clock.nowMs();
    return true;
  }

  get progress(): ReconcileProgress | null {
    if (this.#running === null) return null;
    const { reason, comparison } = this.#running;
    return {
      reason,
      entries: comparison.entries,
      entriesExpected: this.#entriesExpected,
      rows: comparison.rows,
      rowsExpected: this.#dependencies.table.size,
    };
  }

  /** An event came for this flow while a dump runs: what the dump says of it may be older. */
  noteEvent(flow: FlowFields): void {
    this.#hasEvents = true;
    if (this.#running !== null && !this.#touched.isFull)
      this.#touched.remember(this.#probe.set(flow));
  }

  /**
   * Runs one round behind the one that runs; whoever asks before it has begun shares it.
   *
   * @returns what it found, or null if neither side may be repaired now.
   */
  run(reason: string, purpose: Purpose): Promise<ReconcileResult | null> {
    const waiting = this.#waiting.get(purpose);
    if (waiting !== undefined) return waiting;
    const round = this.#dependencies.rounds.take(async () => {
      this.#waiting.delete(purpose);
      const truth = purpose === 'repair' ? this.#dependencies.applier.truth : 'none';
      return truth === null ? null : await this.#round(reason, truth, purpose);
    });
    this.#waiting.set(purpose, round);
    return round;
  }

  async #round(reason: string, truth: Truth, purpose: Purpose): Promise<ReconcileResult> {
    const { clock, kernel, applier, path } = this.#dependencies;
    const startMs = clock.nowMs();
    applier.hold.follow(kernel.timeouts());
    if (truth === 'table' || applier.enqueued !== this.#enqueued) this.#holds = 'all';
    this.#enqueued = applier.enqueued;
    const found = purpose === 'inspect' ? new DifferenceList(foundMax) : null;
    const isSameMode = applier.watchMode();
    const isOver = (): boolean => this.#touched.isFull || (truth !== 'none' && !isSameMode());
    const comparison = this.#compare(truth, this.#holdsToEnd(truth, purpose), found, isOver);
    let isComplete = false;
    this.#entriesExpected = kernel.count();
    this.#running = { reason, comparison };
    if (truth !== 'none') [this.#hasEvents, this.#restingCount] = [false, null];
    try {
      if (applier.mode !== 'active') path.watch(true);
      await comparison.run();
      isComplete = !isOver();
      if (truth === 'kernel' && isComplete) {
        this.#holds = this.#holds === 'all' ? 'rest' : 'none';
        if (!comparison.hasTimedFlows) this.#restingCount = this.#entriesExpected;
      }
      if (this.#dependencies.selectors.isWhole) this.#noteDigest(comparison.isIdentical);
    } finally {
      this.#running = null;
      this.#touched.clear();
      path.watch(false);
    }
    const { created, updated, deleted, isUnfinished, isUnclean } = comparison;
    const durationMs = clock.nowMs() - startMs;
    const counts = { created, updated, deleted };
    const isValid = (): boolean => isComplete && isSameMode();
    const result = { reason, truth, ...counts, isUnfinished, isUnclean, durationMs, isValid };
    if (truth !== 'none') this.#note(result);
    return found === null ? result : { ...result, found };
  }

  #holdsToEnd(truth: Truth, purpose: Purpose): Holds {
    if (purpose === 'endHolds') return 'all';
    return truth === 'kernel' ? this.#holds : 'none';
  }

  #compare(
    truth: Truth,
    holds: Holds,
    found: DifferenceList | null,
    isOver: () => boolean,
  ): Comparison {
    const startIndex = this.#dependencies.appliedIndex();
    const observer = this.#dependencies.observe(truth);
    const isShared = this.#dependencies.isShared();
    if (isShared && truth === 'kernel') this.#dependencies.unseen.beginDump();
    const plan = { truth, holds, isShared, startIndex, found, observer };
    return new Comparison(plan, this.#options, {
      ...this.#dependencies,
      touched: this.#touched,
      deadlines: this.#deadlines,
      isOver,
    });
  }

  /** A difference that the comparison of flow by flow has not found. */
  #noteDigest(isIdentical: boolean | null): void {
    const { counters, logger } = this.#dependencies;
    if (isIdentical === null) return;
    counters.kernelDigestsCompared += 1;
    if (isIdentical) return;
    counters.kernelDigestsDifferent += 1;
    logger.warn({}, 'The kernel and the table have different digests after a resync');
  }

  #note(result: ReconcileResult): void {
    const { counters, logger } = this.#dependencies;
    this.#last = result;
    counters.reconciles += 1;
    counters.reconcileRepairs += result.created + result.updated + result.deleted;
    const { reason, created, updated, deleted } = result;
    if (created + updated + deleted === 0) return;
    const details = {
      reason,
      created,
      updated,
      deleted,
      durationMs: Math.round(result.durationMs),
    };
    logger.info(details, resyncText(result));
  }
}
