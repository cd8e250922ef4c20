import type { FlowFields } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import type { ReplicatorOptions } from '../../base/options.ts';
import type { TenureRecord } from '../../base/ports.ts';
import type { DecidedActivation } from '../../cluster/log/activation-log.ts';
import type { GroupState } from '../../cluster/log/cluster-state.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { noteHadInTenure, RowFlag } from '../flows/row-flags.ts';

export interface TenureContext
  extends Pick<NodeContext, 'appliedIndex' | 'state' | 'table' | 'wake'> {
  readonly options: ReplicatorOptions;
  readonly group: string;
  readonly isOwnRow: (slot: number) => boolean;
  /** The group's VIPs on this firewall, each with its creation time. null while VRRP has it as BACKUP. */
  readonly vipStamps: () => readonly string[] | null;
  /** Whether the group's packets pass only the firewall with its VIPs. */
  readonly followsVips: () => boolean;
}

/**
 * A *tenure* begins when a MASTER's kernel has been filled with the table's rows, the committed flows. It ends when the traffic leaves this
 * firewall. Each row is written to the kernel only once in a tenure. So if the kernel had a flow and now lacks it, the flow has ended and
 * must not be restored. A tenure outlasts a restart of the daemon, a lost quorum and a new epoch (a new activation of this node in the
 * log).
 */
export class Tenure {
  /** The running tenure; null if there is none. Each change makes a new object, so a comparison by identity shows a change. */
  record: TenureRecord | null = null;
  /** Whether the tenure began before this daemon started. */
  isResumed = false;
  readonly #context: TenureContext;
  /**
   * The daemon's previous run has not stored `record` on disk. Releases before 0.5.0 never do. Then only the log can show a tenure
   * (`inferFrom`).
   */
  #isUnrecorded = true;
  #vipsAtStart: readonly string[] | null = null;

  constructor(context: TenureContext) {
    this.#context = context;
  }

  get isRunning(): boolean {
    return this.record !== null;
  }

  /** Whether a tenure is running, and no other node has become active during it. */
  get isUnrivaled(): boolean {
    return this.isRunning && !this.#hadRival;
  }

  /** Whether `record` may be stored on disk. false while a tenure has only been inferred from the log, or may still be (`inferFrom`). */
  get isKnown(): boolean {
    return !this.#isUnrecorded;
  }

  /** Whether the flow changes that the log delivers now were captured from this kernel, in this tenure. */
  get isOwnEpoch(): boolean {
    return this.covers(Number.POSITIVE_INFINITY);
  }

  /** @param record what an earlier run of the daemon has stored, since this kernel booted */
  resume(record: TenureRecord | null): void {
    this.#isUnrecorded = false;
    this.#resume(record);
  }

  /**
   * The log has accepted this node's activation. If no `record` was stored on disk, a tenure is assumed if this node was also the active
   * node in the previous epoch, and has not rebooted since.
   *
   * @param before the group's state in the previous epoch
   */
  inferFrom(before: GroupState, index: number): void {
    const { node, kernelIncarnation } = this.#context.options;
    const wasAuthoritative =
      before.promoted && before.node === node && before.kernelIncarnation === kernelIncarnation;
    this.check();
    if (this.#isUnrecorded && wasAuthoritative)
      this.#resume({ sinceIndex: index - 1, filledIndex: index, vips: this.#vipsAtStart });
  }

  /**
   * Prepares a tenure. Call it before the kernel is filled from the table.
   *
   * @param ownsEpoch whether the log has made this node the active node for the present epoch
   * @returns a function that begins the tenure once the kernel is filled. No tenure results if a VIP has left meanwhile.
   */
  prepare(ownsEpoch: boolean): () => void {
    const { vipStamps, appliedIndex } = this.#context;
    const vips = vipStamps();
    const activation = ownsEpoch ? this.#lastActivation(() => true) : undefined;
    const sinceIndex = activation ? activation.index - 1 : appliedIndex();
    return () => {
      if (vips === null) return;
      const known = this.record ?? { sinceIndex, filledIndex: 0, vips };
      this.#isUnrecorded = false;
      this.#set({ ...known, sinceIndex: Math.min(sinceIndex, known.sinceIndex) });
      this.check();
    };
  }

  /**
   * After a boot, takes up a tenure for the restore of the stored flows. Of the rows that the tenure `covers`, the restore writes only
   * those whose flows were still open. The VIPs may not have arrived yet.
   */
  beginRestored({ sinceIndex, filledIndex }: Omit<TenureRecord, 'vips'>): void {
    this.#isUnrecorded = false;
    this.#set({ sinceIndex, filledIndex, vips: this.#context.vipStamps() });
    // The covered rows that were not restored are flagged as ended. The flags stay even if this tenure ends soon, as when VRRP first
    // chooses another firewall.
    this.flagRows(true);
  }

  /** The kernel has had every row up to this log index. */
  advance(filledIndex: number): void {
    if (this.record !== null && filledIndex > this.record.filledIndex)
      this.#set({ ...this.record, filledIndex });
  }

  end(): void {
    this.isResumed = false;
    this.#set(null);
  }

  /** Ends the tenure if the traffic has left. Call it when VRRP, the addresses or the active node have changed. */
  check(): void {
    const { record } = this;
    const vips = this.#context.vipStamps();
    this.#vipsAtStart ??= vips ?? [];
    this.#isUnrecorded &&= !hasLostAny(this.#vipsAtStart, vips);
    if (record === null) return;
    const hasLostVip = record.vips !== null && hasLostAny(record.vips, vips);
    const showsTraffic =
      this.isKnown && Boolean(record.vips?.length) && this.#context.followsVips();
    if (hasLostVip || (this.#hadRival && !showsTraffic)) this.end();
    else if (vips?.length !== record.vips?.length && this.isKnown) this.#set({ ...record, vips });
  }

  /** Whether this kernel has had, in this tenure, the flows that were committed at this log index. */
  covers(index: number): boolean {
    const { record } = this;
    if (record === null) return false;
    if (index <= record.filledIndex) return true;
    const writer = this.#lastActivation((it) => it.index < index);
    return writer?.node === this.#context.options.node && writer.index > record.sinceIndex;
  }

  /**
   * After a start, a restore or a snapshot, the rows have no flags. This flags the rows that the tenure covers as being in the kernel, so
   * that a resync that finds no entry for such a row concludes that the flow has ended.
   *
   * @param haveEnded whether to flag the covered rows as ended at once. Rows that are known to be in the kernel are left alone.
   */
  flagRows(haveEnded = false): void {
    const { table, isOwnRow } = this.#context;
    if (this.record === null) return;
    table.forEachPage(0, Number.MAX_SAFE_INTEGER, (slot) => {
      if (table.localFlags(slot) & RowFlag.inKernel) return;
      if (this.covers(table.localIndex(slot)) && isOwnRow(slot))
        noteHadInTenure(table, slot, haveEnded);
    });
  }

  /**
   * Whether a flow that the kernel had and now lacks has ended. Except for TCP, that is unknown after a split brain: the flow may have
   * expired here while its packets passed the other MASTER.
   */
  hasEnded({ protocol }: FlowFields): boolean {
    return protocol === Protocol.tcp ? this.isRunning : this.isUnrivaled;
  }

  /** Another node has become active since the tenure began. */
  get #hadRival(): boolean {
    const rival = this.#lastActivation((it) => it.node !== this.#context.options.node);
    return rival !== undefined && this.record !== null && rival.index > this.record.sinceIndex;
  }

  #lastActivation(matches: (it: DecidedActivation) => boolean): DecidedActivation | undefined {
    const { state, group } = this.#context;
    return state.activations.decided.findLast(
      (it) => it.group === group && it.refusedReason === null && matches(it),
    );
  }

  #resume(record: TenureRecord | null): void {
    this.record = record;
    this.isResumed = record !== null;
    this.check();
    this.flagRows();
  }

  #set(record: TenureRecord | null): void {
    if (record === this.record) return;
    this.record = record;
    this.#context.wake();
  }
}

/** Whether a VIP has left, which makes the kernel delete its masqueraded flows. A VIP that has left and returned has a new creation time. */
function hasLostAny(before: readonly string[], now: readonly string[] | null): boolean {
  const present = new Set(now);
  return now === null || before.some((it) => !present.has(it));
}
