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
 * The time from the moment when a kernel has been filled until the traffic leaves it. A row enters the kernel once in a tenure, so a flow
 * that the kernel had and now lacks has ended. A restart of the daemon, a new epoch or a lost quorum changes nothing.
 */
export class Tenure {
  /** null outside a tenure. It is replaced at each change. */
  record: TenureRecord | null = null;
  /** It began before the daemon started. */
  isResumed = false;
  readonly #context: TenureContext;
  /** The earlier run has left no record, as a release before 0.5.0 does. Then only the log can show a tenure. */
  #isUnrecorded = true;
  #vipsAtStart: readonly string[] | null = null;

  constructor(context: TenureContext) {
    this.#context = context;
  }

  get isRunning(): boolean {
    return this.record !== null;
  }

  /** No other kernel has been authoritative in it. */
  get isUnrivaled(): boolean {
    return this.isRunning && !this.#hadRival;
  }

  /** Whether `record` is worth storing. */
  get isKnown(): boolean {
    return !this.#isUnrecorded;
  }

  /** Whether the batches that are applied now come from this kernel, in this tenure. */
  get isOwnEpoch(): boolean {
    return this.covers(Number.POSITIVE_INFINITY);
  }

  /** @param record from an earlier run on this kernel */
  resume(record: TenureRecord | null): void {
    this.#isUnrecorded = false;
    this.#resume(record);
  }

  /** The log has accepted this node's activation. @param before the group's previous epoch */
  inferFrom(before: GroupState, index: number): void {
    const { node, kernelIncarnation } = this.#context.options;
    const wasAuthoritative =
      before.promoted && before.node === node && before.kernelIncarnation === kernelIncarnation;
    this.check();
    if (this.#isUnrecorded && wasAuthoritative)
      this.#resume({ sinceIndex: index - 1, filledIndex: index, vips: this.#vipsAtStart });
  }

  /**
   * Call it before the kernel is filled.
   *
   * @param ownsEpoch whether this kernel is about to write the present epoch
   * @returns the way to begin the tenure afterwards, which fails if a VIP has left meanwhile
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

  /** A restore has given the kernel those of the covered rows that are still open. The VIPs may be yet to come. */
  beginRestored({ sinceIndex, filledIndex }: Omit<TenureRecord, 'vips'>): void {
    this.#isUnrecorded = false;
    this.#set({ sinceIndex, filledIndex, vips: this.#context.vipStamps() });
    // The others stay ended also if this tenure does not last, as when VRRP first chooses another firewall.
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

  /** Whether the kernel has had the rows that the log entry at this index has written. */
  covers(index: number): boolean {
    const { record } = this;
    if (record === null) return false;
    if (index <= record.filledIndex) return true;
    const writer = this.#lastActivation((it) => it.index < index);
    return writer?.node === this.#context.options.node && writer.index > record.sinceIndex;
  }

  /**
   * Flags the covered rows as being in the kernel, after a start, a restore or a snapshot. A scan then finds those that have ended.
   *
   * @param haveEnded the rows that are not known to be in the kernel have ended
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

  /** Whether a flow that the kernel had and now lacks has ended. In a split brain, a stream expires here while it passes the other MASTER. */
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

/** The kernel deletes masqueraded flows with a VIP. One that has left and returned has a new creation time. */
function hasLostAny(before: readonly string[], now: readonly string[] | null): boolean {
  const present = new Set(now);
  return now === null || before.some((it) => !present.has(it));
}
