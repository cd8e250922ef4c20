import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import { WaitingList } from '../../base/waiting-list.ts';
import type { ForeignDeletes } from '../ended/foreign-deletes.ts';
import { LostAddresses } from '../ended/lost-addresses.ts';
import { copyOfFlow } from '../flows/packed-flows.ts';
import { noteDeleteDue, noteSuspectDestroy } from '../flows/row-flags.ts';
import type { GroupContext } from '../group-context.ts';
import type { Applier } from '../inject/applier.ts';
import { isSuspectDestroy } from '../kernel/entry-timeouts.ts';
import type { CaptureWindow } from './capture-window.ts';

export interface DestroysContext extends Pick<GroupContext, 'clock' | 'options' | 'table'> {
  readonly applier: Applier;
  readonly window: CaptureWindow;
  readonly foreignDeletes: ForeignDeletes;
  /**
   * Called if the kernel may have destroyed a flow because its NAT address was removed, and the flow has no lasting row (committed flow in
   * the table) to carry the flag `needsRestore`. The rows' flags then no longer show which flows the kernel lacks.
   */
  readonly onUnnotedLoss: () => void;
}

/**
 * A lost address is remembered for this many times `destroyHoldMs`, and `destroyHoldMs` covers at least three VRRP adverts. If the loss
 * causes a failover, the failover has happened by then.
 */
const stayedDeferrals = 10;
/** How long the kernel may take to destroy the flows of a removed address. It walks its whole table in a background job. */
const cleanUpMsMax = 10_000;

/** Decides what the DESTROY of a replicated flow means: a delete in the log, a deferred delete, or a flow to restore. */
export class Destroys {
  /** The addresses that this firewall has just lost. The deletes of the flows that use them are deferred. */
  readonly lostAddresses: LostAddresses;
  readonly #context: DestroysContext;
  readonly #deferred: WaitingList<FlowFields>;
  readonly #probe = new FlowKeyProbe();
  readonly #row = new FlowRecord();
  #vipLostAtMs = Number.NEGATIVE_INFINITY;
  #isVipBack = false;

  constructor(context: DestroysContext) {
    this.#context = context;
    const { destroyHoldMs, deferredDestroysMax } = context.options.capture;
    this.lostAddresses = new LostAddresses(stayedDeferrals * destroyHoldMs, context.clock);
    this.#deferred = new WaitingList(destroyHoldMs, deferredDestroysMax, context.clock, (flow) =>
      this.#onReleased(flow),
    );
  }

  deferFor(destroyHoldMs: number): void {
    this.lostAddresses.keepFor(stayedDeferrals * destroyHoldMs);
    this.#deferred.waitMs = destroyHoldMs;
  }

  /** Whether the row with this key must not be deleted yet, because its flow uses an address that this firewall has just lost. */
  isDelayed(probe: FlowKeyProbe): boolean {
    const { table } = this.#context;
    const slot = table.findProbe(probe);
    if (slot < 0) return false;
    table.read(slot, this.#row);
    return this.lostAddresses.areUsedBy(this.#row);
  }

  onVip(isPresent: boolean): void {
    this.#isVipBack = isPresent;
    if (!isPresent) this.#vipLostAtMs = this.#context.clock.nowMs();
  }

  /**
   * Whether this DESTROY may come from the loss of a VIP that has since returned. The kernel may still be destroying the entries that were
   * masqueraded to that VIP, although their connections go on.
   */
  isOfReturnedVip(entry: FlowFields, portId: number): boolean {
    if (!this.#isVipBack || (entry.status & ConntrackStatus.sourceNat) === 0) return false;
    return (
      isSuspectDestroy(entry, portId) &&
      this.#context.clock.nowMs() < this.#vipLostAtMs + cleanUpMsMax
    );
  }

  clear(): void {
    this.lostAddresses.clear();
    this.#deferred.clear();
  }

  /** @param portId the netlink port id of the program that has deleted the flow; 0 for the kernel */
  handle(probe: FlowKeyProbe, flow: FlowFields, portId: number): void {
    if (portId !== 0 && this.#isRestored(probe, flow, portId)) return;
    if (isSuspectDestroy(flow, portId)) this.#defer(probe, flow);
    else this.end(probe, flow, portId !== 0);
  }

  /** The tuple has a new flow, so a deferred delete of the old one is due. */
  onReuse(probe: FlowKeyProbe): void {
    if (this.#deferred.size > 0) this.#deferred.release(probe.text());
  }

  end(probe: FlowKeyProbe, flow: FlowFields, isRevoked = false): void {
    const { table, window } = this.#context;
    const slot = table.findProbe(probe);
    // This node may stop being the active node before the delete is committed. The row's flag `destroyedHere` then keeps the flow from
    // being restored.
    if (slot >= 0) noteDeleteDue(table, slot);
    window.end(probe, flow, isRevoked);
  }

  /**
   * The kernel may have destroyed the flow only because its NAT address was removed. So the delete waits for `destroyHoldMs`, and is
   * dropped if the flow turns out to use a lost address.
   */
  #defer(probe: FlowKeyProbe, flow: FlowFields): void {
    const { table, window, onUnnotedLoss } = this.#context;
    const slot = table.findProbe(probe);
    if (slot >= 0) noteSuspectDestroy(table, slot);
    // The flag `needsRestore` cannot be kept without a row. It may also get lost if a pending operation replaces the row.
    if (slot < 0 || window.pendingKind(probe)) onUnnotedLoss();
    if (!this.lostAddresses.areUsedBy(flow)) this.#deferred.add(probe.text(), copyOfFlow(flow));
  }

  /**
   * Another program has deleted the flow. The delete is replicated, unless `foreignDeletes` is `restore`.
   *
   * @returns whether the flow is restored
   */
  #isRestored(probe: FlowKeyProbe, flow: FlowFields, portId: number): boolean {
    const { table, window, foreignDeletes, applier } = this.#context;
    const slot = table.findProbe(probe);
    const isWanted = this.#context.options.capture.foreignDeletes === 'restore';
    const isRestored = isWanted && slot >= 0 && !window.pendingKind(probe);
    foreignDeletes.note(portId, isRestored ? 'restored' : 'replicated', flow);
    if (isRestored) applier.restore(slot);
    return isRestored;
  }

  #onReleased(flow: FlowFields): void {
    const { window } = this.#context;
    const probe = this.#probe.set(flow);
    if (!window.isKnown(probe) || this.lostAddresses.areUsedBy(flow)) return;
    this.end(probe, flow);
    window.flush();
  }
}
