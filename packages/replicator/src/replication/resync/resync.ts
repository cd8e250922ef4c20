import { type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import type { ProxySockets } from '../../base/ports.ts';
import { readEvents, type Turns } from '../../base/tasks.ts';
import { TimeSlice } from '../../base/time-slice.ts';
import type { Capture } from '../capture/capture.ts';
import type { Role } from '../data-thread/planner/plan-facts.ts';
import { KeyMemory } from '../flows/key-memory.ts';
import { isClosedTcp } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import type { Applier } from '../inject/applier.ts';
import type { Forwarders } from '../relay/forwarders.ts';
import { UnseenPackets } from '../relay/unseen-packets.ts';
import { ActiveScan, type Extensions } from './active-scan.ts';
import { DeadlineMemory } from './deadline-memory.ts';
import type { DifferenceList } from './difference-list.ts';
import type { ExpectationComparison } from './expectation-comparison.ts';
import { FullPace } from './full-pace.ts';
import { Inspection } from './inspection.ts';
import { type ResyncCounts, reportResync } from './resync-report.ts';
import type { DumpObserver, Scan, Truth } from './scan.ts';
import { Spreading } from './spreading.ts';
import { StandbyScan } from './standby-scan.ts';
import { UnansweredFlows } from './unanswered-flows.ts';

export interface ResyncResult extends ResyncCounts {
  readonly truth: Truth;
  /** Whether repairs are left for the next resync. */
  readonly isUnfinished: boolean;
  /** Whether the kernel has entries that may not be deleted yet, although they have no row (no committed flow in the table). */
  readonly isUnclean: boolean;
  /** Only from an `Inspection`: the differences that it has found. */
  readonly found?: DifferenceList;
}

interface Context
  extends Pick<
    GroupContext,
    | 'admission'
    | 'appliedIndex'
    | 'clock'
    | 'consensus'
    | 'counters'
    | 'dataThread'
    | 'dispatch'
    | 'domain'
    | 'events'
    | 'group'
    | 'hasGap'
    | 'hasLostTraffic'
    | 'isForwarding'
    | 'isReady'
    | 'kernel'
    | 'logger'
    | 'mayClean'
    | 'options'
    | 'publish'
    | 'revoked'
    | 'room'
    | 'selectors'
    | 'state'
    | 'table'
    | 'tenure'
  > {
  readonly applier: Applier;
  readonly capture: Capture;
  /** The scans of all traffic groups run one at a time, because each walks the whole table and changes the same flags of its rows. */
  readonly rounds: Turns;
  readonly expectations: ExpectationComparison;
  readonly forwarders: Forwarders;
  readonly proxySockets?: ProxySockets | undefined;
  /** Called when a scan begins. */
  readonly observe: (truth: Truth) => DumpObserver;
}

/**
 * `repair` is a resync with a full dump, and `partial` one that only looks up some flows. The others run an `Inspection`: `inspect` only
 * notes the differences, and `endExtensions` also gives normal timeouts to the copies. A copy is an entry that raftwall has created, and on
 * a standby it has an extended timeout.
 */
export type Purpose = 'repair' | 'partial' | 'inspect' | 'endExtensions';

/** A scan is abandoned when this many flows have had an event since it began. */
const touchedMax = 1_000_000;
const countPollMs = 700;

/**
 * Compares the kernel with the table, and repairs the side that is not authoritative. One such comparison is a *round*, and rounds run one
 * at a time. Each uses a `Scan` that fits the node's role.
 */
export class Resync {
  /** How often kernel events were lost. The daemon's start counts as one loss. */
  losses = 1;
  /**
   * How many of the `losses` a complete resync has made up for. While this is below `losses`, the kernel may have flows that raftwall does
   * not know.
   */
  resyncedLosses = 0;
  wasMaster = false;
  /**
   * Whether the rows' flags (`RowFlag`) show which flows the kernel has. A full scan changes `stale` to `scanning` when it begins, and
   * `scanning` to `current` when it is complete. So flags that are declared `stale` during a scan stay `stale`.
   */
  flags: 'stale' | 'scanning' | 'current' = 'stale';
  last: ResyncResult | null = null;
  /**
   * Whether the last resync had to leave copies in the kernel that have no row and that no packet has used. It was not yet allowed to
   * delete them.
   */
  hasCopiesLeft = false;
  /** The progress of the running scan, until its repairs are done; null while none runs. */
  progress: (Scan['progress'] & { readonly reason: string }) | null = null;
  /** When the last resync ended, minus the time for which `Spreading` paused it. */
  endedAtMs = 0;
  readonly pace: FullPace;
  readonly #context: Context;
  readonly #probe = new FlowKeyProbe();
  readonly #deadlines: DeadlineMemory;
  readonly #closedDeadlines: DeadlineMemory;
  readonly #unanswered = new UnansweredFlows();
  readonly #touched = new KeyMemory(touchedMax);
  /** Rounds that wait for the one that runs, at most one of each purpose. */
  readonly #waiting = new Map<Purpose, Promise<ResyncResult | null>>();
  /** Only the periodic schedule has asked for the round, so it may be spread over a few seconds. */
  #isPeriodic = false;
  /** Which extended timeouts, left from this node's time as a standby, its resyncs as the active node still have to reset. */
  #extensions: Extensions = 'all';
  /** `Applier.enqueued` at the start of the last round. */
  #enqueued = 0;
  #hasEvents = false;
  /**
   * The number of kernel entries at the start of the last resync, for `isAtRest`. null if that resync found an entry without a row or a row
   * near its expiry, or was not the active node's.
   */
  #restingCount: number | null = null;
  #countedAtMs = 0;

  constructor(context: Context) {
    this.#context = context;
    this.#deadlines = new DeadlineMemory(context.options.resync.deadlinesRemembered);
    this.#closedDeadlines = new DeadlineMemory(context.options.resync.deadlinesRemembered);
    this.pace = new FullPace(context);
  }

  /**
   * Whether the next periodic resync needs a full dump, and not only look-ups. One case is that packets pass several firewalls: only a dump
   * then shows which connections pass this firewall.
   */
  get needsDump(): boolean {
    const { applier, forwarders, isForwarding, hasGap } = this.#context;
    if (this.pace.isDue || this.last?.isUnfinished || this.losses !== this.resyncedLosses)
      return true;
    if (applier.mode === 'active' && !this.#unanswered.isComplete) return true;
    if (applier.mode === 'active')
      return this.#extensions !== 'none' || forwarders.isShared || hasGap();
    return applier.isBehind || applier.ends.hasLeftovers || isForwarding();
  }

  /** Whether another resync of the active node would find nothing: no event came, and no timeout has to be watched. */
  get isAtRest(): boolean {
    if (this.#hasEvents || this.#restingCount === null) return false;
    const { clock, kernel } = this.#context;
    if (clock.nowMs() - this.#countedAtMs < countPollMs) return true;
    // A firewall rule may have switched off the events of some entries, so the number of entries is checked too.
    if (this.#restingCount !== kernel.count()) return false;
    this.#countedAtMs = clock.nowMs();
    return true;
  }

  /**
   * Call this when a snapshot arrives. A standby's first resync after a start normally reports the entries without a row to the active
   * node. But a snapshot does not show which flows were closed or deleted while raftwalld was down, so the report could bring those flows
   * back. It is therefore left out.
   */
  forgoHandOver(): void {
    if (this.resyncedLosses > 0) return;
    this.resyncedLosses = 1;
    this.wasMaster = false;
    this.#context.publish();
  }

  /** The kernel has made an entry. */
  noteNew(entry: FlowFields): void {
    if (this.#context.applier.mode === 'active') this.#unanswered.note(entry);
  }

  /** Notes an event of the flow. A running dump may show an older state of it, so the scan does not trust the dump for this flow. */
  noteEvent(flow: FlowFields): void {
    this.#hasEvents = true;
    if (isClosedTcp(flow) && flow.timeoutSeconds > 0)
      this.#closedDeadlines.note(
        this.#probe.set(flow),
        this.#context.clock.nowMs(),
        flow.timeoutSeconds,
      );
    if (this.progress !== null && !this.#touched.isFull)
      this.#touched.remember(this.#probe.set(flow));
  }

  /**
   * Runs a round after the running one. If a round of the same purpose is already waiting to begin, the caller gets that round's result.
   *
   * @returns the round's result, or null if neither side may be repaired now
   */
  run(reason: string, purpose: Purpose, isPeriodic = false): Promise<ResyncResult | null> {
    this.#isPeriodic = isPeriodic && this.#waiting.size === 0;
    const waiting = this.#waiting.get(purpose);
    if (waiting !== undefined) return waiting;
    const round = this.#context.rounds.take(async () => {
      this.#waiting.delete(purpose);
      const truth =
        purpose === 'repair' || purpose === 'partial' ? this.#context.applier.truth : 'none';
      return truth === null ? null : await this.#round(reason, truth, purpose);
    });
    this.#waiting.set(purpose, round);
    return round;
  }

  async #round(reason: string, truth: Truth, purpose: Purpose): Promise<ResyncResult> {
    const { clock, kernel, applier, room, dataThread, observe, publish, dispatch } = this.#context;
    const { capture, proxySockets } = this.#context;
    const [startMs, losses, refused] = [clock.nowMs(), this.losses, room.refused];
    applier.timeouts.ofKernel = kernel.timeouts();
    if (truth === 'table' || applier.enqueued !== this.#enqueued) this.#extensions = 'all';
    this.#enqueued = applier.enqueued;
    const isSameMode = applier.watchMode();
    const isOver = (): boolean => this.#touched.isFull || (truth !== 'none' && !isSameMode());
    const isPartial = purpose === 'partial';
    const spreading = new Spreading(clock, () => this.#mayRest && !isOver());
    const [scan, observer] = [
      this.#makeScan(truth, purpose, isOver, spreading),
      isPartial ? null : observe(truth),
    ];
    if (purpose === 'repair') this.pace.begin();
    this.progress = Object.assign(scan.progress, { reason });
    if (truth !== 'none') {
      [this.#hasEvents, this.#restingCount] = [false, null];
      if (this.flags === 'stale' && !isPartial) this.flags = 'scanning';
    }
    try {
      publish();
      if (applier.mode !== 'active') dataThread.watch(true);
      if (observer !== null && capture.running && proxySockets) await proxySockets.refresh();
      // The data thread may still hold back the events of connections that are new or have just closed.
      await readEvents(kernel, clock);
      // A row that is being written would look like a difference.
      await applier.drained();
      await scan.run(observer);
      const durationMs = clock.nowMs() - startMs - spreading.restedMs;
      await scan.finishRepairs();
      const { counts, isUnfinished, isUnclean } = scan;
      const result = { reason, truth, ...counts, isUnfinished, isUnclean, durationMs };
      if (truth === 'none') return { ...result, found: (scan as Inspection).found };
      this.last = result;
      this.hasCopiesLeft = scan.hasCopiesLeft;
      reportResync(this.#context, result);
      // Expectations are compared after the flows, because an entry that the scan has created again has lost its expectations.
      await this.#context.expectations.run(truth);
      await applier.drained();
      if (truth === 'kernel' && !isOver() && scan.extras + scan.nearRows === 0)
        this.#restingCount = scan.progress.entriesExpected;
      if (isPartial) return result;
      if (room.refused === refused) room.refused = 0;
      if (!isOver()) this.#confirm(scan, truth, losses);
      return result;
    } finally {
      this.progress = null;
      this.#touched.clear();
      dataThread.watch(false);
      if (truth !== 'none') this.endedAtMs = clock.nowMs() - spreading.restedMs;
      dispatch({ kind: 'poll' });
    }
  }

  /** Whether the running round may pause between its slices: it is periodic, nothing waits for it, and no difference is known. */
  get #mayRest(): boolean {
    const { rounds, applier, hasGap } = this.#context;
    if (!this.#isPeriodic || rounds.waiting > 0 || this.last?.isUnfinished) return false;
    return this.losses === this.resyncedLosses && !applier.isBehind && !hasGap();
  }

  /** Records that a full resync has ended without a change of role. The flows that only this kernel had are on their way to the log. */
  #confirm(scan: Scan, truth: Truth, losses: number): void {
    const { applier, publish } = this.#context;
    if (this.flags === 'scanning') this.flags = 'current';
    if (truth === 'table') applier.confirmInSync();
    else this.#extensions = this.#extensions === 'all' ? 'rest' : 'none';
    this.pace.plan(scan, truth);
    if (truth === 'table' && applier.ends.hasLeftovers) return;
    this.resyncedLosses = losses;
    this.wasMaster &&= applier.mode !== 'standby';
    publish();
  }

  #makeScan(truth: Truth, purpose: Purpose, isOver: () => boolean, { rest }: Spreading): Scan {
    const { clock, applier, capture, forwarders, options, isForwarding } = this.#context;
    const slice = new TimeSlice(options.resync.sliceMs, clock, rest);
    const isShared = capture.running ? forwarders.isShared : isForwarding();
    const shared = {
      ...this.#context,
      touched: this.#touched,
      slice,
      isOver,
      isShared,
      isPartial: purpose === 'partial',
    };
    if (truth === 'none')
      return new Inspection({ ...shared, endsExtensions: purpose === 'endExtensions' });
    if (truth === 'kernel') {
      const unseen = isShared ? new UnseenPackets(shared, forwarders) : null;
      return new ActiveScan({
        ...shared,
        unseen,
        deadlines: this.#deadlines,
        closedDeadlines: this.#closedDeadlines,
        extensions: this.#extensions,
        unanswered: this.#unanswered,
      });
    }
    const role: Role = {
      mode: 'standby',
      epoch: 0,
      forwards: isShared,
      wasMaster: this.wasMaster,
      timeouts: applier.timeouts,
      isSteered: false,
      uptimeMs: Infinity,
      events: this.losses === this.resyncedLosses ? 'complete' : 'lost',
      isReplicated: () => true,
      isAdmitted: (flow) => capture.admission.isAdmitted(flow),
    };
    return new StandbyScan({ ...shared, role });
  }
}
