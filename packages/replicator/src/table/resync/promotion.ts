import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { changeFlags, SlotFlag } from '../../flows/local-flag.ts';
import type { GroupState } from '../../log/cluster-state.ts';
import type { CaptureParts } from '../capture/capture.ts';
import type { Reconciler } from './reconciler.ts';
import { TimeSlice } from './time-slice.ts';

type Context = CaptureParts & { readonly reconciler: Reconciler };

/** Of one turn of the loop: heartbeats and timers wait meanwhile. */
const sliceMs = 5;

/** Rule K8: everything up to the own activation is brought into the kernel before the kernel is the truth. */
export class Promotion {
  readonly #context: Context;
  readonly #flow = new FlowRecord();
  #isFilling = false;
  /** This process has carried the traffic, and no flags were forgotten since. */
  #hasCarried = false;
  /** A restore has given the kernel all rows up to this log index that had not expired. -1 without one. */
  restoredIndex = -1;
  /** The node has been without the VIPs since its last promotion or the start. The kernel destroys masqueraded flows with them. */
  wasBackup = false;
  /** The group before this node's newest own activation. */
  before: GroupState | null = null;
  hasResumed = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** A snapshot is about to replace the table. The log has deleted the rows that it lacks, so they have to leave the kernel too. */
  forgetTable(onRemoved: (row: FlowFields) => void): Promise<void> {
    this.forget();
    return this.#visitRows((slot) => {
      this.#context.table.read(slot, this.#flow);
      onRemoved(this.#flow);
    });
  }

  /** The traffic has left. This kernel's TCP windows go stale, and it would take the packets for INVALID when they return. */
  onDemoted(): Promise<void> {
    const { table, applier } = this.#context;
    return this.#visitRows((slot) => {
      const checksWindows = table.localFlags(slot) & SlotFlag.checksWindows;
      if (!checksWindows || applier.mode === 'active' || !this.#isOwn(slot)) return;
      changeFlags(table, slot, 0, SlotFlag.checksWindows);
      applier.note('movedAway', slot);
    });
  }

  /** The flags no longer show what the kernel has. */
  forget(): void {
    this.#context.reconciler.flags = 'stale';
    this.#hasCarried = false;
    this.restoredIndex = -1;
    this.before = null;
  }

  /** @param isConfirmed whether an active node has confirmed the table since this one started */
  async run(isConfirmed = true): Promise<void> {
    if (isConfirmed) this.restoredIndex = -1;
    const { applier, reconciler } = this.#context;
    const { isBehind } = applier;
    // A dump can take seconds, in which new flows would take the NAT ports of those that went with the VIPs.
    if (reconciler.flags !== 'current')
      await this.#visitRows((slot) => this.#restoreCutShort(slot));
    await this.#compare();
    const continued = this.#continuesOwnEpoch();
    this.hasResumed = continued && (this.hasResumed || !this.#hasCarried);
    await this.#visitRows((slot) => this.#prepare(slot, continued));
    await applier.drained();
    if (isBehind && !continued && this.restoredIndex < 0) await this.#prepareExpectations();
    this.#hasCarried = true;
    this.wasBackup = false;
  }

  /**
   * A MASTER that cannot become active still needs the flows that its kernel lacks. Call it only after a heartbeat of another active node:
   * a flow that no kernel has must not return.
   */
  async fill(): Promise<void> {
    const { applier, logger, appliedIndex, replayedUntil } = this.#context;
    const isDue = applier.mode === 'addOnly' && applier.isBehind && !this.#isFilling;
    if (!isDue || appliedIndex() < replayedUntil()) return;
    const isSameMode = applier.watchMode();
    this.#isFilling = true;
    this.restoredIndex = -1;
    try {
      await this.#compare();
      await this.#visitRows((slot) => this.#prepare(slot, false));
      await this.#prepareExpectations();
      if (isSameMode()) applier.confirmLevel();
    } catch (error) {
      logger.warn({ err: error }, 'this kernel lacks flows; it is tried again');
    }
    this.#isFilling = false;
  }

  async #compare(): Promise<void> {
    const { reconciler } = this.#context;
    if (reconciler.flags === 'current') return;
    await reconciler.run('promotion', 'inspect');
    reconciler.flags = 'current';
  }

  #visitRows(visit: (slot: number) => void): Promise<void> {
    const { table, clock } = this.#context;
    return new TimeSlice(sliceMs, clock).walk(table, visit);
  }

  /** Behind the flows that expect (rule K11). What the kernel has already it refuses. */
  async #prepareExpectations(): Promise<void> {
    const { state, table, applier } = this.#context;
    for (const expectation of state.expectations.values()) {
      const master = table.find(expectation.master);
      if (master >= 0 && this.#isOwn(master)) applier.expectationChanged(expectation, 'expected');
    }
    await applier.drained();
  }

  #prepare(slot: number, continued: boolean): void {
    const { table, applier } = this.#context;
    if (this.#restoreCutShort(slot)) return;
    const flags = table.localFlags(slot);
    const isThere = (flags & SlotFlag.inKernel) !== 0;
    // Most rows of a standby, and whose they are takes longer to say.
    if ((isThere && !continued) || !this.#isOwn(slot)) return;
    if (!isThere && table.localIndex(slot) <= this.restoredIndex) {
      table.setLocalFlags(slot, flags | SlotFlag.seenInKernel | SlotFlag.destroyedHere);
      return;
    }
    // This kernel was the truth and lived on: what it lacks has ended while nobody looked. A process that has looked all the while
    // knows what it never had, as for want of room.
    if (!continued) applier.enqueue(slot);
    else if (!this.#hasCarried) table.setLocalFlags(slot, flags | SlotFlag.seenInKernel);
  }

  /** @returns whether the kernel has destroyed the flow with an address; it is then queued */
  #restoreCutShort(slot: number): boolean {
    const { table, applier } = this.#context;
    const flags = table.localFlags(slot);
    if ((flags & SlotFlag.cutShort) === 0 || !this.#isOwn(slot)) return false;
    table.setLocalFlags(slot, flags & ~(SlotFlag.cutShort | SlotFlag.inKernel));
    applier.enqueue(slot);
    return true;
  }

  #isOwn(slot: number): boolean {
    const { table, selectors } = this.#context;
    if (selectors.isWhole) return true;
    table.read(slot, this.#flow);
    return selectors.isIn(this.#context.group, this.#flow);
  }

  /** Whether the flows that this kernel lacks have closed: it was authoritative last, and has lost none unnoticed. */
  #continuesOwnEpoch(): boolean {
    const before = this.before;
    return (
      (this.#hasCarried || !this.wasBackup) &&
      before?.promoted === true &&
      before.node === this.#context.options.node &&
      before.kernelIncarnation === this.#context.options.kernelIncarnation
    );
  }
}
