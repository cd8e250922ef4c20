import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { RefusalError } from '../../base/errors.ts';
import { until } from '../../base/tasks.ts';
import { TimeSlice } from '../../base/time-slice.ts';
import { sampleFlowsMax } from '../../cluster/log/event-log.ts';
import { commitCaptured } from '../../replication/capture/settle.ts';
import { WriteResult } from '../../replication/data-thread/messages/peer-message.ts';
import { Reason } from '../../replication/data-thread/planner/plan-facts.ts';
import { sameKey } from '../../replication/flows/flow-place.ts';
import { flowText } from '../../replication/flows/flow-text.ts';
import { copyOfFlow } from '../../replication/flows/packed-flows.ts';
import type { FlowOrder } from '../../views/admin-port.ts';
import { compileQuery } from '../../views/flow-view.ts';
import { visitRows } from '../flows/flow-listing.ts';
import { type FlowTest, KernelSnapshot } from '../member/kernel-snapshot.ts';
import type { GroupResult, StepResult } from '../member/local-flows.ts';
import { isInCharge, writeOrder } from './flow-orders.ts';
import type { TargetFirewall, TargetGroup } from './order-target.ts';

const pageFlows = 250;
const sliceMs = 2;
/** A log that takes longer counts as stalled, and the order goes on without it. */
const commitMs = 3_000;
/** A quorum is also missing while leadership moves. */
const electionMs = 500;
/** A standby's kernel may have a whole table to delete. */
const followMs = 10_000;

/** One step of one order on this firewall: it selects the entries, changes them page by page, and counts the results. */
export class OrderRun {
  readonly #firewall: TargetFirewall;
  readonly #order: FlowOrder;
  readonly #matches: FlowTest;
  readonly #inCharge: readonly TargetGroup[];
  readonly #slice: TimeSlice;
  readonly #changed = new Map<TargetGroup, number>();
  readonly #sample: string[] = [];
  #skipped = 0;
  #errno = 0;
  #isLogStalled = false;

  constructor(firewall: TargetFirewall, order: FlowOrder) {
    this.#firewall = firewall;
    this.#order = order;
    this.#matches = compileQuery(order.query);
    this.#inCharge = firewall.groups.filter(isInCharge);
    this.#slice = new TimeSlice(sliceMs, firewall.context.clock);
  }

  /** @throws {RefusalError} If a matching flow may be unchanged. */
  async carryOut(): Promise<StepResult> {
    const epochs = this.#inCharge.map(({ parts }) => parts.capture.window.outbox.epoch);
    if (this.#inCharge.length > 0 && this.#order.mark === undefined) await this.#deleteRows();
    for await (const page of this.#entries(this.#inCharge)) await this.#writeInCharge(page);
    const groups = await Promise.all(this.#inCharge.map((it, at) => this.#commit(it, epochs[at]!)));
    await this.#firewall.restore?.saved.flush();
    this.#requireWhole();
    return {
      groups,
      unreplicated: 0,
      skipped: this.#skipped,
      sample: this.#sample,
      isBehind: false,
    };
  }

  /** @throws {RefusalError} If a matching flow may be unchanged, and packets pass this standby. */
  async follow(index: number): Promise<StepResult> {
    const { groups, context } = this.#firewall;
    // In a trial, the entries of a standby are conntrackd's.
    const followed = groups.filter((it) => !this.#inCharge.includes(it) && it.applier.writesKernel);
    const forwarded = followed.filter(({ parts }) => parts.isForwarding());
    const isStandby = (): boolean => followed.every(({ applier }) => applier.mode === 'standby');
    const isInSync = (): boolean => followed.every(({ applier }) => applier.kernelIndex >= index);
    await until(context.clock, () => isInSync() || !isStandby(), { timeoutMs: followMs });
    const wasInSync = isInSync();
    const hasNoRow = (entry: FlowFields): boolean => context.table.find(entry) < 0;
    for await (const page of this.#entries(followed))
      await this.#writeExtras(page.filter(hasNoRow));
    const isBehind = !wasInSync || !isStandby() || this.#errno !== 0;
    if (isBehind && forwarded.length > 0) {
      this.#requireWhole();
      throw new RefusalError('incomplete', 'it forwards traffic, and its kernel is not in sync');
    }
    const unreplicated = forwarded.reduce((sum, group) => sum + (this.#changed.get(group) ?? 0), 0);
    const inCharge = this.#inCharge.map(({ name }) => ({ group: name, flows: 0, index: null }));
    return { groups: inCharge, unreplicated, skipped: 0, isBehind };
  }

  /** A flow of no group goes with the first one that this firewall is in charge of. */
  #groupOf(flow: FlowFields): TargetGroup {
    return this.#firewall.groupOfFlow(flow) ?? this.#inCharge[0] ?? this.#firewall.groups[0]!;
  }

  /** The firewalls' own connections are left alone: the member links and the operator's login are among them. */
  #isOwnConnection(flow: FlowFields): boolean {
    const { domain } = this.#groupOf(flow);
    if (domain.contains(flow)) return false;
    return !domain.isForwarded(flow) || domain.reasonAgainst(flow) === 'ends-on-firewall';
  }

  /** A row that is in no dump could still be written to the kernel later. Where there is an entry, that decides, because it is newer. */
  async #deleteRows(): Promise<void> {
    const { table, kernel } = this.#firewall.context;
    const row = new FlowRecord();
    for (let cursor = 0; cursor >= 0; ) {
      const rows: FlowRecord[] = [];
      cursor = visitRows(table, this.#order.query, { cursor, limit: pageFlows }, (slot) => {
        table.read(slot, row);
        if (this.#matches(row) && this.#inCharge.some(({ domain }) => domain.contains(row)))
          rows.push(copyOfFlow(row));
      });
      const due = new Set(rows);
      await kernel.lookup(rows, 'original', (at, entry) => {
        const isMeant = sameKey(entry, rows[at]!) && this.#matches(entry);
        if (!isMeant || this.#isOwnConnection(entry)) due.delete(rows[at]!);
      });
      if (due.size > 0) await this.#writeInCharge([...due]);
      if (this.#slice.isOver) await this.#slice.next();
    }
  }

  /** The matching entries of these groups, in pages. */
  async *#entries(groups: readonly TargetGroup[]): AsyncGenerator<FlowRecord[]> {
    if (groups.length === 0) return;
    const isWanted = (entry: FlowFields): boolean =>
      this.#matches(entry) && groups.includes(this.#groupOf(entry));
    const { kernel } = this.#firewall.context;
    const snapshot = await KernelSnapshot.take(kernel, isWanted, this.#order.query.key);
    const waiting: FlowRecord[] = [];
    for (const bucket of snapshot.buckets()) {
      for (const entry of bucket) {
        if (this.#isOwnConnection(entry)) this.#skipped += 1;
        else waiting.push(entry);
      }
      while (waiting.length >= pageFlows) yield waiting.splice(0, pageFlows);
      if (this.#slice.isOver) await this.#slice.next();
    }
    if (waiting.length > 0) yield waiting;
  }

  async #writeInCharge(flows: readonly FlowFields[]): Promise<void> {
    this.#requireCharge();
    await this.#write(flows);
    this.#requireCharge();
    const { clock, consensus } = this.#firewall.context;
    const mayGoOn = (): boolean =>
      this.#inCharge.every(({ parts }) => parts.capture.window.outbox.hasRoom) ||
      !consensus.status().quorum;
    this.#isLogStalled ||= !(await until(clock, mayGoOn, { timeoutMs: commitMs, lookMs: 2 }));
  }

  /** A replicated flow without a row may be the early copy of a connection that is newer than the order. The planner keeps those. */
  async #writeExtras(entries: readonly FlowFields[]): Promise<void> {
    const isReplicated = (entry: FlowFields): boolean => {
      const { domain, admission } = this.#groupOf(entry).parts;
      return domain.contains(entry) && admission.isAdmitted(entry);
    };
    if (this.#order.mark === undefined) {
      const { kernel } = this.#firewall.context;
      this.#noteRefusals(await kernel.order(Reason.revoked, entries.filter(isReplicated)));
    }
    await this.#write(entries.filter((it) => !isReplicated(it)));
  }

  async #write(flows: readonly FlowFields[]): Promise<void> {
    const results = await writeOrder(this.#firewall, flows, this.#order.mark);
    this.#noteRefusals(results);
    for (const [at, flow] of flows.entries()) {
      if (results[at] !== WriteResult.taken) continue;
      if (this.#sample.length < sampleFlowsMax) this.#sample.push(flowText(flow));
      const group = this.#groupOf(flow);
      this.#changed.set(group, (this.#changed.get(group) ?? 0) + 1);
    }
  }

  #noteRefusals(results: Int32Array): void {
    for (const result of results) if (result < 0) this.#errno = -result;
  }

  /** @param epoch at the start of the order. The changes that capture had are lost when it ends. */
  async #commit(group: TargetGroup, epoch: number): Promise<GroupResult> {
    const { name, parts } = group;
    const timeoutMs = parts.consensus.status().quorum ? commitMs : electionMs;
    const isCommitted =
      epoch > 0 &&
      (await commitCaptured(parts, timeoutMs)) &&
      parts.capture.window.outbox.epoch === epoch;
    const index = isCommitted ? parts.appliedIndex() : null;
    return { group: name, flows: this.#changed.get(group) ?? 0, index };
  }

  #requireCharge(): void {
    if (this.#inCharge.every(isInCharge)) return;
    const message = 'the traffic has moved to another firewall, so some flows may be unchanged';
    throw new RefusalError('not-active', message);
  }

  #requireWhole(): void {
    if (this.#errno === 0) return;
    const errno = this.#firewall.context.errnoName(this.#errno);
    throw new RefusalError('incomplete', `the kernel has refused to change some flows (${errno})`);
  }
}
