import { type FlowFields, FlowKeyProbe, type FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus, TcpState } from '@raftwall/netlink/constants';
import { Errno, KernelEventKind } from '../../base/ports.ts';
import { readEvents } from '../../base/tasks.ts';
import { sameKey } from '../flows/flow-place.ts';
import { isClosingTcp, stageOf } from '../flows/flow-progress.ts';
import { copyOfFlow, withTimeout } from '../flows/packed-flows.ts';
import { Room } from '../kernel/capacity.ts';
import { namesOfRefused, refusedAttributes } from '../kernel/refused-attributes.ts';
import type { DataContext } from './context.ts';
import type { FlowBatch } from './flow-batch.ts';
import type { LocalEvents } from './local-events.ts';
import { DataEvent } from './messages/channel.ts';
import { recordsMax, WriteResult } from './messages/peer-message.ts';
import { RecordReader, RecordWriter } from './messages/record-list.ts';
import { type Command, plan } from './planner/plan.ts';
import { Reason, type Role } from './planner/plan-facts.ts';
import { establish, learn } from './planner/plan-record.ts';
import type { Pending } from './records/pending.ts';
import { pendingMax } from './records/pending-records.ts';
import { Write } from './write.ts';
import { inWriteOrder } from './write-order.ts';
import { finishRecord, finishRow } from './write-results.ts';

const triesMax = 4;
/**
 * The time limit of a turn, one call of `writeRecords`. The limit is needed because the thread reads no message while it writes. A healthy
 * kernel takes thousands of entries in this time.
 */
const turnMs = 50;
/** These errnos mean that the entry is not as the plan expected. The write is planned again after a look-up. */
const surprises: ReadonlySet<number> = new Set([Errno.eexist, Errno.enoent, Errno.ebusy]);

/**
 * Writes pending records (flows with state that the log lacks) and rows (committed flows) to the kernel, as `plan` decides. One batch is in
 * flight at a time. Netlink has no conditional write, so a write may undo what a packet has just done. The writer therefore reads the
 * events after each batch, and plans again for the entries that had an event.
 */
export class KernelWriter {
  /** Whether the last turn ran out of time before all records were written. */
  hasBacklog = false;
  readonly #context: DataContext;
  readonly #batch: FlowBatch;
  readonly #local: LocalEvents;
  readonly #reader = new RecordReader();
  readonly #key = new FlowKeyProbe();
  readonly #pool: Write[] = [];
  /**
   * `#watched` has the key hashes of the entries that are being looked up or changed. `#raced` has those of them that have had an event
   * meanwhile, each with the entry of its last event.
   */
  readonly #watched = new Set<number>();
  readonly #raced = new Map<number, FlowRecord>();
  /** While a batch is in flight: the hashes of the entries that the kernel has destroyed. */
  #destroyed: Set<number> | null = null;
  readonly #room: Room;

  constructor(context: DataContext, batch: FlowBatch, local: LocalEvents) {
    this.#context = context;
    this.#batch = batch;
    this.#local = local;
    this.#room = new Room(context.options.room, context.ports.kernel);
  }

  onEvent({ hash }: FlowKeyProbe, kind: number, entry: FlowFields): void {
    if (kind === KernelEventKind.destroy) this.#destroyed?.add(hash);
    else if (this.#watched.size > 0 && this.#watched.has(hash))
      this.#raced.set(hash, copyOfFlow(entry));
  }

  /**
   * Writes the records that wait, for one turn. Those that are left become the backlog. In later turns, newer records are written before
   * the backlog.
   */
  async writeRecords(): Promise<void> {
    const { records, options, ports } = this.#context;
    if (!options.applier.writesKernel) records.unwritten.take();
    const waiting = inWriteOrder(records.unwritten.list());
    const endMs = ports.clock.nowMs() + turnMs;
    let start = 0;
    for (; start < waiting.length && ports.clock.nowMs() < endMs; start += recordsMax)
      await this.#writePage(waiting.slice(start, start + recordsMax));
    this.hasBacklog = start < waiting.length;
    for (const record of waiting.slice(start)) if (!record.isRemoved) record.queue = 'backlog';
  }

  /**
   * Plans and writes a page of rows or explicit orders (delete, mark, copy) from the main thread. @returns a `WriteResult` or a negative
   * errno for each
   */
  async writeRows(rows: Uint8Array): Promise<Int32Array> {
    const page = this.#reader.reset(rows);
    if (this.hasBacklog) await this.#writeBacklogOf(page);
    const writes = Array.from({ length: page.count }, (_, at) => this.#pooled(at).reset(page, at));
    // If a row is refused for lack of capacity, the node stops being ready. That must not happen on a stale count, so the kernel's entries
    // are counted again first.
    this.#room.countedAtMs = Number.NEGATIVE_INFINITY;
    await this.#write(writes);
    return new Int32Array(writes.map(({ result }) => result));
  }

  /**
   * Writes the backlog's records that have the keys of these rows. The planner leaves a row alone if its key has a record, so the row would
   * otherwise count as written while the kernel still lacks the flow.
   */
  async #writeBacklogOf(rows: RecordReader): Promise<void> {
    const due = new Set<Pending>();
    for (let at = 0; at < rows.count; at += 1) {
      const record = this.#context.records.find(this.#key.set(rows.seek(at).flow));
      if (record?.queue === 'backlog') due.add(record);
    }
    const waiting = [...due];
    while (waiting.length > 0) await this.#writePage(waiting.splice(0, recordsMax));
  }

  async #writePage(page: readonly Pending[]): Promise<void> {
    const { records, feed } = this.#context;
    try {
      await this.#write(page.map((record, at) => this.#pooled(at).ofRecord(record)));
    } catch {
      feed.counts.failedSends += 1;
      for (const record of page) if (record.entry === 'present') record.entry = 'missing';
    }
    for (const record of page) {
      records.unwritten.delete(record);
      record.queue = 'current';
    }
  }

  #pooled(at: number): Write {
    this.#pool[at] ??= new Write(this.#context);
    return this.#pool[at];
  }

  async #write(writes: readonly Write[]): Promise<void> {
    try {
      let left = await this.#try(writes, false);
      for (let tries = 0; left.length > 0 && tries < triesMax; tries += 1) {
        const again: Write[] = [];
        while (left.length > 0) again.push(...(await this.#try(left.splice(0, recordsMax), true)));
        left = again;
      }
      for (const write of left) {
        if (write.result >= 0) write.result = WriteResult.later;
        this.#finish(write, this.#context.planRoles());
      }
    } finally {
      this.#begin();
    }
  }

  /** @returns the writes that need a look-up and another try */
  async #try(all: readonly Write[], looksUp: boolean): Promise<Write[]> {
    this.#begin();
    if (looksUp) await this.#lookUp(all);
    if (this.#watched.size > 0) this.#watched.clear();
    const roles = this.#context.planRoles();
    const writes: Write[] = [];
    for (const write of all) {
      if (!write.refresh()) continue;
      const { count } = this.#batch;
      write.command =
        looksUp && this.#isStale(write) ? null : this.#add(write, looksUp, roles[write.group]!);
      write.position = this.#batch.count > count ? this.#batch.count - 1 : -1;
      writes.push(write);
    }
    if (this.#raced.size > 0) this.#raced.clear();
    this.#destroyed = new Set();
    const errnos = await this.#execute();
    const left: Write[] = [];
    // The role may have changed while the kernel worked.
    const rolesNow = this.#context.planRoles();
    for (const write of writes) {
      if (this.#isDone(write, write.position < 0 ? 0 : errnos[write.position]!))
        this.#finish(write, rolesNow);
      else left.push(write);
    }
    return this.#raced.size === 0 ? left : await this.#addRaces(left);
  }

  /** Plans the write, and adds its messages. @returns null if it needs a look-up */
  #add(write: Write, isLookedUp: boolean, role: Role): Command | null {
    const isRecord = write.reason === Reason.pending;
    if (isRecord && isLookedUp) this.#learn(write, role);
    const command = plan(write, isLookedUp ? write : null, role);
    const { action, reports } = command;
    write.result = command.result;
    if (action === 'look-up') return null;
    if (reports !== undefined) this.#report(write, command);
    if (action === 'create' && !write.same && !write.other && !this.#takeCapacity(write))
      // The kernel is full. A claim, the record of a flow whose first reply is being held, still gets a look-up: if this firewall saw the
      // flow's first packet, it has the entry already and needs no capacity.
      return !isLookedUp && write.record?.source === 'claim' ? null : command;
    if (action === 'create' && write.other !== null) this.#displace(write);
    this.#batch.add(command, write, isRecord ? isLookedUp : role.forwards);
    if (action === 'none' || write.reason >= Reason.delete) return command;
    // The row overwrites any entry that packets have made under its key. So the key is removed from `newEntries`. Otherwise a late event of
    // the overwritten entry would count as a new connection.
    if (!isRecord && action !== 'renew' && (isLookedUp || !write.isRecent))
      this.#context.newEntries.delete(write.hash);
    // Packets may use the entry during the write, because VRRP or steering may be moving the traffic here right now. So the entry's events
    // are watched. A create that deletes nothing needs no watch, because it cannot undo a packet's change.
    const mayUndo = !isRecord || role.isSteered || isClosingTcp(write.flow);
    if (isLookedUp || (action !== 'create' && mayUndo)) this.#watched.add(write.hash);
    return command;
  }

  #isDone(write: Write, errno: number): boolean {
    const { command, reason, hash } = write;
    if (command === null) return false;
    if (errno === Errno.none) {
      // If a packet has changed the entry meanwhile, the timeout was chosen for an old state, and the write is planned again.
      if (reason === Reason.movedHere) return !this.#raced.has(hash);
      // A DESTROY of this key was read while the create was in flight. It was ignored, because the entry did not count as present yet. But
      // it may have been of the new entry, so that entry is looked up.
      const mayBeGone = command.action === 'create' && this.#destroyed!.has(hash);
      return !mayBeGone || reason > Reason.dumped || !write.refresh() || isClosingTcp(write.flow);
    }
    write.result = errno === Errno.enoent ? WriteResult.obsolete : -errno;
    return reason > Reason.dumped || !(this.#dropsAttribute(write, errno) || surprises.has(errno));
  }

  /**
   * Whether the write is tried again without an attribute that the kernel has refused. An entry without its helper, master flow or labels
   * is better than no entry. But only the active node retries a pending record in this way. Other nodes wait for the flow's row, which is
   * written after the master flow's row.
   */
  #dropsAttribute(write: Write, errno: number): boolean {
    const isCreate = write.command!.action === 'create';
    if (write.reason === Reason.pending && !this.#context.isActive(write.group)) return false;
    if (!write.refresh() || (errno === Errno.enoent && !isCreate && !write.same)) return false;
    const refused = refusedAttributes(errno, write.flow.attributes & ~write.refused);
    if (isCreate) this.#context.feed.counts.attributesRefused.push(...namesOfRefused(refused));
    write.refused |= refused;
    return refused !== 0;
  }

  #finish(write: Write, roles: readonly Role[]): void {
    const finish = write.reason === Reason.pending ? finishRecord : finishRow;
    write.hasRaced = this.#raced.has(write.hash);
    finish(this.#context, write, roles[write.record?.group ?? write.group]!);
  }

  async #lookUp(all: readonly Write[]): Promise<void> {
    const { kernel, clock } = this.#context.ports;
    const writes: Write[] = [];
    for (const write of all) {
      if (!write.refresh()) continue;
      writes.push(write);
      write.keep('flow', write.flow);
      write.same = write.other = null;
      this.#watched.add(write.hash);
    }
    for (const by of ['reply', 'original'] as const) {
      // Only a create needs the reply tuple to be free.
      const needs = ({ reason }: Write): boolean => by === 'original' || reason <= Reason.dumped;
      const open = writes.filter((it) => it.same === null && needs(it));
      const flows = open.map(({ flow }) => flow);
      if (open.length === 0) continue;
      await kernel.lookup(flows, by, (at, entry) => {
        const isSame = entry.zone === flows[at]!.zone && sameKey(entry, flows[at]!);
        open[at]!.keep(isSame ? 'same' : 'other', entry);
        if (!isSame) this.#watched.add(this.#key.set(entry).hash);
      });
    }
    await readEvents(kernel, clock);
  }

  /** Whether a packet, or an earlier message of this batch, has changed one of the write's entries since the look-up. */
  #isStale({ hash, other, otherKey }: Write): boolean {
    const hasChanged = (it: number): boolean => this.#raced.has(it) || this.#watched.has(it);
    return hasChanged(hash) || (other !== null && hasChanged(otherKey.hash));
  }

  #learn(write: Write, role: Role): void {
    const { records, nowMs } = this.#context;
    const record = write.record!;
    const { phase } = record;
    if (learn(write.flow, record, write, role)) records.store(record, write.flow);
    if (record.phase === phase) return;
    record.noteChange(nowMs, 0);
    records.unsent.add(record);
  }

  #report(write: Write, { reports, seconds }: Command): void {
    if (reports === 'next')
      this.#local.open(write.same!, write.group, DataEvent.found, 1_000 * seconds);
    // A former MASTER may have more flows to hand over than there can be records. The next resync finds the rest.
    else if (write.reason === Reason.extra && this.#context.records.size > pendingMax / 2)
      write.result = WriteResult.later;
    else this.#local.share(write.same!);
  }

  #displace({ other, otherKey: { record, hash } }: Write): void {
    if (record?.entry === 'present') record.entry = 'deleted';
    this.#context.newEntries.delete(hash);
    this.#watched.add(hash);
    this.#context.feed.add(DataEvent.displaced, other!);
  }

  /**
   * Repairs the entries that had an event during the last batch, because the batch may have undone a packet's change. The records of those
   * entries are written again. A handshake that has no record yet is created again if its entry is gone, and gets a record if it has
   * completed.
   *
   * @returns `left`, and the writes of those records
   */
  async #addRaces(left: readonly Write[]): Promise<Write[]> {
    const context = this.#context;
    const { kernel, clock } = context.ports;
    const raced = [...this.#raced.values()];
    const isNew = (flow: FlowFields): boolean => context.newEntries.has(this.#key.set(flow).hash);
    const handshakes = raced.filter(isNew);
    const stages = new Map<FlowFields, number>();
    await kernel.lookup(handshakes, 'reply', (at, entry) =>
      stages.set(handshakes[at]!, stageOf(entry)),
    );
    await readEvents(kernel, clock);
    const copies = new RecordWriter();
    for (const flow of handshakes.filter(isNew)) {
      if (!stages.has(flow)) copies.add(withTimeout(flow, flow.timeoutSeconds + 1), Reason.copy);
      else if (stages.get(flow)! > TcpState.synReceived)
        this.#local.open(establish(flow), context.groupOf(flow));
    }
    const page = new RecordReader().reset(copies.take());
    const copyAt = (_: unknown, at: number): Write => new Write(context).reset(page, at);
    await this.#try(Array.from({ length: page.count }, copyAt), false);
    const records = raced.flatMap(
      (flow) => (!isNew(flow) && context.records.find(this.#key)) || [],
    );
    return [
      ...records.map((it) => Object.assign(new Write(context).ofRecord(it), { hasRaced: true })),
      ...left.filter((it) => it.reason !== Reason.pending || !records.includes(it.record!)),
    ];
  }

  /**
   * Reserves capacity for a create, because each create in a full kernel evicts another entry. The last part of the capacity is kept for
   * the rows of ASSURED flows.
   */
  #takeCapacity(write: Write): boolean {
    const { feed, nowMs } = this.#context;
    const isRecord = write.reason === Reason.pending;
    const isPreferred = !isRecord && (write.flow.status & ConntrackStatus.assured) !== 0;
    if (write.reason === Reason.copy || this.#room.take(isPreferred, nowMs)) return true;
    if (isRecord) feed.counts.earlyCopiesSkipped += 1;
    write.result = WriteResult.full;
    return false;
  }

  #begin(): void {
    this.#batch.reset();
    this.#destroyed = null;
    if (this.#watched.size > 0) this.#watched.clear();
    if (this.#raced.size > 0) this.#raced.clear();
  }

  async #execute(): Promise<ArrayLike<number>> {
    const { kernel, clock } = this.#context.ports;
    if (this.#batch.count === 0) return [];
    const errnos = await this.#batch.execute();
    if (this.#watched.size > 0) await readEvents(kernel, clock);
    return errnos;
  }
}
