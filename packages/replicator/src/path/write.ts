import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { noteFactor } from './channel.ts';
import type { PathContext } from './context.ts';
import { Verdict } from './peer-message.ts';
import type { Pending } from './pending-records.ts';
import type { Command } from './plan.ts';
import { type Found, type Known, Reason, type Wanted } from './plan-facts.ts';

const probe = new FlowKeyProbe();

/** Most plans need few of these facts, so each is read when it is asked for. */
class KnownKey implements Known {
  hash = 0;
  record: Pending | undefined = undefined;
  protected readonly context: PathContext;

  constructor(context: PathContext) {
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

/** One flow on its way into the kernel, with all that the planner needs to know about it. It is reused. */
export class Write extends KnownKey implements Wanted, Found {
  readonly flow = new FlowRecord();
  readonly otherKey = new KnownKey(this.context);
  reason = 0;
  notes = 0;
  group = 0;
  same: FlowRecord | null = null;
  other: FlowRecord | null = null;
  hasRaced = false;
  /** The attributes that the kernel has refused. */
  refused = 0;
  /** null: the entry has to be looked up. */
  command: Command | null = null;
  /** Of its last message in the batch; -1 without one. */
  position = -1;
  verdict = 0;
  #generation = 0;
  #cells: Record<'same' | 'other', FlowRecord> | null = null;

  get ageMs(): number {
    return this.#generation > 0 ? this.context.generations.ageMs(this.#generation) : Infinity;
  }

  get isOwn(): boolean {
    return this.#generation > 0 && this.context.generations.isOwn(this.#generation);
  }

  ofRecord(record: Pending): this {
    this.record = record;
    this.hash = record.hash;
    return this.#reset(Reason.pending, record.group, record.generation);
  }

  ofRow(row: FlowFields, tag: number, generation = 0): this {
    this.flow.copyFrom(row);
    // An order is carried out in any role, and its flow may be in no group.
    return this.#reset(tag, Math.max(0, this.context.selectors.indexOf(row)), generation);
  }

  /** Events may have changed the records. @returns whether there still is something to write */
  refresh(): boolean {
    if (this.other !== null) this.otherKey.find(this.other);
    if (this.reason !== Reason.pending) this.find(this.flow);
    else if (this.record!.isRemoved || this.record!.entry === 'deleted') return false;
    else this.context.records.read(this.record!, this.flow);
    return true;
  }

  noteFound(which: 'same' | 'other', entry: FlowFields): void {
    this.#cells ??= { same: new FlowRecord(), other: new FlowRecord() };
    this[which] = this.#cells[which];
    this[which].copyFrom(entry);
  }

  #reset(tag: number, group: number, generation: number): this {
    this.reason = tag % noteFactor;
    this.notes = Math.floor(tag / noteFactor);
    this.group = group;
    this.#generation = generation;
    this.same = this.other = null;
    this.hasRaced = false;
    this.refused = 0;
    this.verdict = Verdict.later;
    return this;
  }
}
