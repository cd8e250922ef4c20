import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { TimeSlice } from '../../base/time-slice.ts';
import type { Capture } from '../capture/capture.ts';
import { noteLiberal, noteRestoring, RowFlag } from '../flows/row-flags.ts';
import type { GroupContext } from '../group-context.ts';
import type { Applier } from '../inject/applier.ts';
import type { Resync } from './resync.ts';

interface Context
  extends Pick<
    GroupContext,
    | 'appliedIndex'
    | 'clock'
    | 'hasGap'
    | 'isMaster'
    | 'isOwnRow'
    | 'logger'
    | 'replayedUntil'
    | 'room'
    | 'state'
    | 'table'
    | 'tenure'
  > {
  readonly applier: Applier;
  readonly capture: Capture;
  readonly resync: Resync;
}

/** How long a walk of the table may run in one turn of the event loop. Heartbeats and timers wait meanwhile. */
const sliceMs = 5;

/**
 * Prepares a new MASTER's kernel to become authoritative. The kernel first gets every row (committed flow of the table) that it has not had
 * yet (rule K8). Otherwise this node's first resync as the active node could delete those rows. The filled kernel begins a *tenure*: until
 * the traffic leaves, a flow that the kernel had and now lacks counts as ended (see `Tenure`).
 */
export class Promotion {
  readonly #context: Context;
  readonly #flow = new FlowRecord();
  #isFilling = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * A snapshot is about to replace the table, and does not show which rows the log has deleted. The entries of those rows have to leave the
   * kernel too, so every old row is passed to `onRemoved`. The applier checks each delete against the new table before it sends it.
   */
  forgetTable(onRemoved: (row: FlowFields) => void): Promise<void> {
    this.forget();
    return this.#visitRows((slot) => {
      this.#context.table.read(slot, this.#flow);
      onRemoved(this.#flow);
    });
  }

  /**
   * The traffic has left this node, so the TCP windows of its entries go stale, and packets that return here would be INVALID. The entries
   * therefore get `be_liberal`.
   */
  onDemoted(): Promise<void> {
    const { table, applier } = this.#context;
    return this.#visitRows((slot) => {
      const checksWindows = table.localFlags(slot) & RowFlag.checksWindows;
      if (!checksWindows || applier.mode === 'active' || !this.#context.isOwnRow(slot)) return;
      noteLiberal(table, slot);
      applier.note('movedAway', slot);
    });
  }

  /** The rows' flags (`RowFlag`) no longer show which flows the kernel has. The next promotion needs a dump. */
  forget(): void {
    this.#context.resync.flags = 'stale';
  }

  /** Writes the missing rows to the kernel. The log has made this node the active node, and capture starts afterwards. */
  async run(): Promise<void> {
    const { applier, tenure } = this.#context;
    const isSameMode = applier.watchMode();
    const index = this.#context.appliedIndex();
    await this.#fill(true, applier.isBehind && !tenure.isUnrivaled);
    if (isSameMode()) this.#advance(index);
  }

  /**
   * Writes the missing rows on a MASTER that cannot become active, and still needs the flows. Call this only after a heartbeat of another
   * active node has confirmed the table. An outdated table could bring back flows that no kernel has any more.
   */
  async fill(): Promise<void> {
    const { applier, tenure, logger, appliedIndex, replayedUntil, isMaster } = this.#context;
    const isFilled = !applier.isBehind && (tenure.isRunning || !isMaster());
    const isDue = applier.mode === 'addOnly' && !isFilled && !this.#isFilling;
    if (!isDue || appliedIndex() < replayedUntil()) return;
    const isSameMode = applier.watchMode();
    this.#isFilling = true;
    try {
      await this.#fill(false, applier.isBehind);
      if (isSameMode()) applier.confirmInSync();
    } catch (error) {
      logger.warn({ err: error }, 'this kernel lacks flows; it is tried again');
    }
    this.#isFilling = false;
  }

  /** Keeps the tenure in step with the kernel. Call this after each step of the role's state machine. */
  check(): void {
    const { applier, capture, tenure, hasGap, isMaster } = this.#context;
    if (applier.mode === 'standby') tenure.end();
    else if (applier.mode === 'addOnly') this.#advance(applier.kernelIndex);
    else if (applier.mode === 'active' && !hasGap() && !capture.destroys.lostAddresses.hasVip) {
      // Another node was active during this tenure, but that split brain is over, and the resync has repaired its differences. The tenure
      // ends here, and the next statement begins one in which no other node has been active.
      if (tenure.isOwnEpoch && !tenure.isUnrivaled && isMaster()) tenure.end();
      // A tenure also begins again here if the loss of one of several VIPs has ended it, and the traffic has stayed.
      if (!tenure.isRunning && isMaster()) tenure.prepare(true)();
      // The tenure's `filledIndex` is stored on disk. It is advanced only once here, and not at each commit, because the tenure counts the
      // flows that this node logs itself as known to the kernel anyway.
      if (!tenure.covers(tenure.record?.sinceIndex ?? 0)) this.#advance(applier.kernelIndex);
    }
  }

  /** Records that the kernel has had every row up to this index, unless a row was refused for lack of capacity. */
  #advance(index: number): void {
    const { room, tenure } = this.#context;
    if (room.refused === 0) tenure.advance(index);
  }

  async #fill(ownsEpoch: boolean, needsExpectations: boolean): Promise<void> {
    const { applier, resync, tenure } = this.#context;
    const isSameMode = applier.watchMode();
    const beginTenure = tenure.prepare(ownsEpoch);
    // The flows that the kernel destroyed with a VIP are restored first. The dump that follows can take seconds, and meanwhile new flows
    // could take the NAT ports of the destroyed ones.
    if (resync.flags !== 'current') await this.#visitRows((slot) => this.#restoreMarked(slot));
    await this.#compare();
    await this.#visitRows((slot) => this.#prepare(slot));
    await applier.drained();
    if (needsExpectations) await this.#prepareExpectations();
    if (isSameMode()) beginTenure();
  }

  async #compare(): Promise<void> {
    const { resync } = this.#context;
    if (resync.flags === 'current') return;
    await resync.run('promotion', 'inspect');
    resync.flags = 'current';
  }

  #visitRows(visit: (slot: number) => void): Promise<void> {
    const { table, clock } = this.#context;
    return new TimeSlice(sliceMs, clock).walk(table, visit);
  }

  /**
   * Writes all of the group's expectations. That comes after the flows, because the kernel needs the master flow first (rule K11). The
   * kernel refuses the expectations that it already has, which does no harm.
   */
  async #prepareExpectations(): Promise<void> {
    const { state, table, applier } = this.#context;
    for (const expectation of state.expectations.values()) {
      const master = table.find(expectation.master);
      if (master >= 0 && this.#context.isOwnRow(master))
        applier.expectationChanged(expectation, 'expected');
    }
    await applier.drained();
  }

  #prepare(slot: number): void {
    const { table, applier } = this.#context;
    if (this.#restoreMarked(slot)) return;
    const hasEntered = table.localFlags(slot) & (RowFlag.inKernel | RowFlag.destroyedHere);
    if (!hasEntered && this.#context.isOwnRow(slot)) applier.enqueue(slot);
  }

  /** Queues the row if it has the flag `needsRestore`, as after its NAT address was removed. @returns whether it was queued */
  #restoreMarked(slot: number): boolean {
    const { table, applier } = this.#context;
    const flags = table.localFlags(slot);
    if ((flags & RowFlag.needsRestore) === 0 || !this.#context.isOwnRow(slot)) return false;
    noteRestoring(table, slot);
    applier.enqueue(slot);
    return true;
  }
}
