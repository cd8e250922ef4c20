import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import type { DataContext } from './context.ts';
import { noteFactor } from './messages/channel.ts';
import { WriteResult } from './messages/peer-message.ts';
import type { RecordReader } from './messages/record-list.ts';
import type { Command } from './planner/plan.ts';
import { type Found, type Known, Reason, type Wanted } from './planner/plan-facts.ts';
import type { Pending } from './records/pending.ts';

const [probe, recordCell] = [new FlowKeyProbe(), new FlowRecord()];

/** The facts about one key that the planner may ask for. Most plans need few of them, so each is read only on demand. */
class KnownKey implements Known {
  hash = 0;
  record: Pending | undefined = undefined;
  protected readonly context: DataContext;

  constructor(context: DataContext) {
    this.context = context;
  }

  get recordFlow(): FlowFields {
    return this.context.records.read(this.record!);
  }

  get isNew(): boolean {
    return this.context.newEntries.has(this.hash);
  }

  get isRecent(): boolean {
    return this.isNew && this.context.newEntries.isRecent(this.hash, this.context.nowMs);
  }

  find(flow: FlowFields): void {
    this.record = this.context.records.find(probe.set(flow));
    this.hash = probe.hash;
  }
}

/**
 * One flow on its way into the kernel, with all that the planner needs to know about it. The flow is a pending record, which has state that
 * the log lacks, or an item of a page from the main thread: a row (a committed flow) or an explicit order. `KernelWriter` reuses these
 * objects.
 */
export class Write extends KnownKey implements Wanted, Found {
  /** All writes share this buffer, so it stays in the CPU's cache. The next `refresh()` overwrites it, and `keep()` copies it. */
  flow = recordCell;
  readonly otherKey = new KnownKey(this.context);
  reason = 0;
  notes = 0;
  group = 0;
  same: FlowRecord | null = null;
  other: FlowRecord | null = null;
  hasRaced = false;
  /** The attributes that the kernel has refused. */
  refused = 0;
  /** The planner's command; null if the entry has to be looked up first. */
  command: Command | null = null;
  /** The position of this write's last message in the batch; -1 if it has no message. */
  position = -1;
  result = 0;
  #generation = 0;
  #page: RecordReader | null = null;
  #at = 0;
  readonly #cells: Record<string, FlowRecord> = {};

  get ageMs(): number {
    return this.#generation > 0 ? this.context.generations.ageMs(this.#generation) : Infinity;
  }

  get isOwn(): boolean {
    return this.#generation > 0 && this.context.generations.isOwn(this.#generation);
  }

  get hasClosedHere(): boolean {
    const { context, group } = this;
    if (!context.role(group).isOnlyForwarder) return false;
    // The connection's age comes from its generation, a timestamp of its start. Without one, the connection is assumed to be as old as this
    // MASTER's tenure, the time in which it alone has forwarded: no other firewall can have opened a connection since.
    const ageMs = this.#generation > 0 ? this.ageMs : context.tenureMs(group);
    return context.closedTuples.hasClosedSince(this.hash, context.nowMs - ageMs);
  }

  ofRecord(record: Pending): this {
    this.record = record;
    this.hash = record.hash;
    this.reason = Reason.pending;
    this.group = record.group;
    this.#generation = record.generation;
    return this.reset(null, 0);
  }

  /** Reuses this object for the flow at this position of `page` or, if `page` is null, for `this.record`. */
  reset(page: RecordReader | null, position: number): this {
    this.#page = page;
    this.#at = position;
    this.same = this.other = null;
    this.hasRaced = false;
    this.refused = 0;
    this.result = WriteResult.later;
    return this;
  }

  /** Reads the flow and the pending records again, because events may have changed them. @returns whether there still is something to write */
  refresh(): boolean {
    if (this.other !== null) this.otherKey.find(this.other);
    if (this.#page !== null) {
      const { flow, tag, value } = this.#page.seek(this.#at);
      this.flow = flow;
      this.reason = tag & (noteFactor - 1);
      this.notes = (tag / noteFactor) | 0;
      this.#generation = value;
      // The flow of an explicit order may be in no traffic group. It then gets group 0, which is harmless, because an order ignores the
      // role.
      this.group = Math.max(0, this.context.selectors.indexOf(flow));
      this.find(flow);
    } else if (this.record!.isRemoved || this.record!.entry === 'deleted') return false;
    else this.flow = this.context.records.read(this.record!, recordCell);
    return true;
  }

  /** Copies a flow into a buffer that belongs to this write, and sets the named field to that copy. */
  keep(which: 'flow' | 'same' | 'other', flow: FlowFields): void {
    this.#cells[which] ??= new FlowRecord();
    this[which] = this.#cells[which];
    this[which].copyFrom(flow);
  }
}
