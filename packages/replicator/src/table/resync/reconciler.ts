import { type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { KeyMemory } from '../../flows/key-memory.ts';
import type { Role } from '../../path/plan-facts.ts';
import type { Turns } from '../../tasks.ts';
import type { CaptureParts } from '../capture/capture.ts';
import type { Forwarders } from '../relay/forwarders.ts';
import { UnseenPackets } from '../relay/unseen-packets.ts';
import { ActiveScan, type Holds } from './active-scan.ts';
import { DeadlineMemory } from './deadline-memory.ts';
import type { DifferenceList } from './difference-list.ts';
import { Inspection } from './inspection.ts';
import { resyncText } from './resync-text.ts';
import type { DumpObserver, Scan, Truth } from './scan.ts';
import { StandbyScan } from './standby-scan.ts';
import { TimeSlice } from './time-slice.ts';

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

interface Context extends CaptureParts {
  /** The scans of all traffic groups run one at a time, because they mark the same rows. */
  readonly rounds: Turns;
  readonly forwarders: Forwarders;
  /** Called when a scan begins. */
  readonly observe: (truth: Truth) => DumpObserver | null;
}

/**
 * What a round is for: `repair` mends the side that is not the truth; `inspect` mends nothing; `endHolds` ends the holds in
 * the kernel of a node that carries traffic without being the active one (rule K14).
 */
export type Purpose = 'repair' | 'inspect' | 'endHolds';

/** Flows that may change while a round runs before it is called off: the next one is due soon. */
const touchedMax = 1_000_000;
const countPollMs = 700;

/** Compares kernel and table, one round after the other. */
export class Reconciler {
  /** How often events were lost. The start counts. */
  losses = 1;
  /** As in `GroupSettings`. Until a resync has ended, the kernel may have flows that nothing else knows. */
  resyncedLosses = 0;
  wasMaster = false;
  readonly #context: Context;
  readonly #probe = new FlowKeyProbe();
  readonly #deadlines: DeadlineMemory;
  readonly #touched = new KeyMemory(touchedMax);
  /** Rounds that wait for the one that runs, at most one of each purpose. */
  readonly #waiting = new Map<Purpose, Promise<ReconcileResult | null>>();
  #running: { readonly reason: string; readonly scan: Scan } | null = null;
  #entriesExpected = 0;
  /** Those that no round has ended. */
  #holds: Holds = 'all';
  /** `Applier.enqueued` at the start of the last round. */
  #enqueued = 0;
  #last: ReconcileResult | null = null;
  #scannedLosses = 0;
  #hasEvents = false;
  /** The kernel's count at the start of the last resync, if that found only established TCP connections. */
  #restingCount: number | null = null;
  #countedAtMs = 0;

  constructor(context: Context) {
    this.#context = context;
    this.#deadlines = new DeadlineMemory(context.options.reconciler.deadlinesRemembered);
  }

  get running(): boolean {
    return this.#running !== null;
  }

  get last(): ReconcileResult | null {
    return this.#last;
  }

  /** Whether another resync of the active node would find nothing: no event came, and no timeout has to be watched. */
  get isAtRest(): boolean {
    if (this.#hasEvents || this.#restingCount === null) return false;
    const { clock, kernel } = this.#context;
    if (clock.nowMs() - this.#countedAtMs < countPollMs) return true;
    // Entries may have been told to emit no events.
    if (this.#restingCount !== kernel.count()) return false;
    this.#countedAtMs = clock.nowMs();
    return true;
  }

  get progress(): ReconcileProgress | null {
    if (this.#running === null) return null;
    const { reason, scan } = this.#running;
    return {
      reason,
      ...scan.progress,
      entriesExpected: this.#entriesExpected,
      rowsExpected: this.#context.table.size,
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
    const round = this.#context.rounds.take(async () => {
      this.#waiting.delete(purpose);
      const truth = purpose === 'repair' ? this.#context.applier.truth : 'none';
      return truth === null ? null : await this.#round(reason, truth, purpose);
    });
    this.#waiting.set(purpose, round);
    return round;
  }

  /** The repairs of a resync are done, so the flows that only this kernel had are on their way to the log. */
  confirm(result: ReconcileResult): void {
    const { truth, isValid } = result;
    const { applier, publish } = this.#context;
    if (!isValid() || result !== this.#last || (truth === 'table' && applier.ends.hasLeftovers))
      return;
    this.resyncedLosses = this.#scannedLosses;
    if (truth === 'table') this.wasMaster = false;
    publish();
  }

  async #round(reason: string, truth: Truth, purpose: Purpose): Promise<ReconcileResult> {
    const { clock, kernel, applier, path, observe, publish } = this.#context;
    const [startMs, losses] = [clock.nowMs(), this.losses];
    applier.hold.follow(kernel.timeouts());
    if (truth === 'table' || applier.enqueued !== this.#enqueued) this.#holds = 'all';
    this.#enqueued = applier.enqueued;
    const isSameMode = applier.watchMode();
    const isOver = (): boolean => this.#touched.isFull || (truth !== 'none' && !isSameMode());
    const [scan, observer] = [this.#makeScan(truth, purpose, isOver), observe(truth)];
    let isComplete = false;
    this.#entriesExpected = kernel.count();
    this.#running = { reason, scan };
    if (truth !== 'none') [this.#hasEvents, this.#restingCount] = [false, null];
    try {
      publish();
      if (applier.mode !== 'active') path.watch(true);
      // A row that is being written would look like a difference.
      await applier.drained();
      if (truth === 'table') Object.assign(applier.ends, { deletedExtras: 0, hasLeftovers: false });
      await scan.run(observer);
      isComplete = !isOver();
      if (truth === 'kernel' && isComplete) {
        this.#holds = this.#holds === 'all' ? 'rest' : 'none';
        if (!scan.hasTimedFlows) this.#restingCount = this.#entriesExpected;
      }
      if (this.#context.selectors.isWhole && isComplete) this.#noteDigest(scan.isIdentical);
    } finally {
      this.#running = null;
      this.#touched.clear();
      path.watch(false);
    }
    const { counts, isUnfinished, isUnclean } = scan;
    const durationMs = clock.nowMs() - startMs;
    const isValid = (): boolean => isComplete && isSameMode();
    const result = { reason, truth, ...counts, isUnfinished, isUnclean, durationMs, isValid };
    if (scan instanceof Inspection) return { ...result, found: scan.found };
    this.#note(result);
    this.#scannedLosses = losses;
    return result;
  }

  #makeScan(truth: Truth, purpose: Purpose, isOver: () => boolean): Scan {
    const { clock, applier, capture, forwarders, options, isForwarding } = this.#context;
    const slice = new TimeSlice(options.reconciler.sliceMs, clock);
    const isShared = capture.running ? forwarders.isShared : isForwarding();
    const shared = { ...this.#context, touched: this.#touched, slice, isOver, isShared };
    if (truth === 'none') return new Inspection({ ...shared, endsHolds: purpose === 'endHolds' });
    if (truth === 'kernel') {
      const unseen = isShared ? new UnseenPackets(shared, forwarders) : null;
      return new ActiveScan({ ...shared, unseen, deadlines: this.#deadlines, holds: this.#holds });
    }
    const role: Role = {
      mode: 'standby',
      epoch: 0,
      forwards: isShared,
      wasMaster: this.wasMaster,
      hold: applier.hold,
      isSteered: false,
      uptimeMs: 0,
      events: this.losses === this.resyncedLosses ? 'complete' : 'lost',
      isReplicated: () => true,
      isAdmitted: (flow) => capture.admission.isAdmitted(flow),
    };
    return new StandbyScan({ ...shared, role });
  }

  /** A difference that the comparison of flow by flow has not found. */
  #noteDigest(isIdentical: boolean | null): void {
    const { counters, logger } = this.#context;
    if (isIdentical === null) return;
    counters.kernelDigestsCompared += 1;
    if (isIdentical) return;
    counters.kernelDigestsDifferent += 1;
    logger.warn({}, 'The kernel and the table have different digests after a resync');
  }

  #note(result: ReconcileResult): void {
    const { counters, logger } = this.#context;
    this.#last = result;
    counters.reconciles += 1;
    const { reason, created, updated, deleted } = result;
    const details = {
      reason,
      created,
      updated,
      deleted,
      durationMs: Math.round(result.durationMs),
    };
    counters.reconcileRepairs += created + updated + deleted;
    if (created + updated + deleted > 0) logger.info(details, resyncText(result));
  }
}
