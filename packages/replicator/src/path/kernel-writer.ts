import { FlowAttribute, type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol, TcpState } from '@raftwall/netlink/constants';
import { markOf, nameByReply, sameKey } from '../flows/flow-place.ts';
import { stageOf } from '../flows/flow-progress.ts';
import { copyOfFlow } from '../flows/packed-flows.ts';
import { checksWindows, isClosedTcp, markReset } from '../flows/tcp-tracking.ts';
import { Errno, type KernelBatch, KernelEventKind } from '../ports.ts';
import { readEvents } from '../tasks.ts';
import { PathEvent, Verb } from './channel.ts';
import type { PathContext } from './context.ts';
import { isUnseenSuccessor, mayBeSuccessor, standingOf } from './found-entries.ts';
import { hasStatusOf } from './merge.ts';
import { findUnseen, overrule } from './overrule.ts';
import { recordsMax, Verdict } from './peer-message.ts';
import type { Pending } from './pending-records.ts';
import { establish, type Found, learn, plan } from './plan.ts';
import { RecordReader } from './record-list.ts';
import { isInjectable, refusedAttributes } from './refused-attributes.ts';
import { capacityOf } from './room.ts';
import { finish, timeoutOf } from './written-records.ts';

/** A record on its way into the kernel. */
interface Write extends Found {
  readonly record: Pending;
  same: FlowRecord | null;
  other: FlowRecord | null;
  otherIs: Found['otherIs'];
  hasRaced: boolean;
  /** The attributes that the kernel has refused. */
  refused: number;
  /** Of its last message in the batch; -1 without one. */
  position: number;
  /** null: it needs another try. */
  verdict: number | null;
}

const triesMax = 4;
const capacityAgeMs = 100;
const trafficStatus = ConntrackStatus.seenReply | ConntrackStatus.assured;
/** The entry is not as it was expected to be. */
const surprises: ReadonlySet<number> = new Set([Errno.eexist, Errno.enoent, Errno.ebusy]);

/**
 * The only writer of this kernel's flows, with one batch in flight. Netlink has no conditional write, so a write may undo what a packet has
 * just done. The writer therefore reads the events after each batch, and checks the entries that had one.
 */
export class KernelWriter {
  readonly #context: PathContext;
  readonly #open: (entry: FlowFields, group: number) => Pending;
  readonly #batch: KernelBatch;
  readonly #reader = new RecordReader();
  readonly #key = new FlowKeyProbe();
  readonly #flow = new FlowRecord();
  readonly #cells: FlowRecord[] = [];
  /** By hash: the keys whose entries are being read or changed, and those of them that have had an event since. */
  readonly #watched = new Set<number>();
  readonly #raced = new Map<number, FlowRecord>();
  /** While a batch of records is in flight: the hashes of the entries that the kernel has destroyed. */
  #destroyed: Set<number> | null = null;
  #capacity = 0;
  #countedAtMs = Number.NEGATIVE_INFINITY;

  /** @param open gives an entry a new generation */
  constructor(context: PathContext, open: (entry: FlowFields, group: number) => Pending) {
    this.#context = context;
    this.#open = open;
    this.#batch = context.ports.kernel.newBatch();
  }

  onEvent({ hash }: FlowKeyProbe, kind: number, entry: FlowFields): void {
    if (kind === KernelEventKind.destroy) this.#destroyed?.add(hash);
    else if (this.#watched.size > 0 && this.#watched.has(hash))
      this.#raced.set(hash, copyOfFlow(entry));
  }

  /** Writes the records that wait. */
  async writeRecords(): Promise<void> {
    const { records, feed } = this.#context;
    if (!this.#context.options.applier.writesKernel) records.unwritten.clear();
    const waiting = [...records.unwritten];
    for (let at = 0; at < waiting.length; at += recordsMax) {
      const page = waiting.slice(at, at + recordsMax);
      try {
        await this.#settle(await this.#try(page.map(writeOf), false));
      } catch {
        this.#begin();
        feed.counts.failedSends += 1;
        for (const record of page) if (record.entry === 'present') record.entry = 'missing';
      }
      for (const record of page) records.unwritten.delete(record);
    }
  }

  /** Runs the node's commands. @returns their errnos; 0 also for a command that a pending record has overruled */
  async writeRows(commands: Uint8Array): Promise<Int32Array> {
    const { events } = this.#context;
    const unseen = events === 'complete' ? null : await findUnseen(this.#context, commands);
    const reader = this.#reader.reset(commands);
    const errnos = new Int32Array(reader.count);
    const positions: number[] = [];
    this.#begin();
    for (let position = 0; reader.next(); position += 1) {
      const isUnseen = unseen?.has(position) ?? false;
      const errno = reader.tag <= Verb.mark ? this.#admit(reader.tag, reader.flow, isUnseen) : null;
      if (errno !== null) errnos[position] = errno;
      else {
        positions.push(position);
        this.#addCommand(reader);
      }
    }
    const results = await this.#execute();
    for (let at = 0; at < positions.length; at += 1) errnos[positions[at]!] = results[at]!;
    if (this.#raced.size > 0) await this.#settle(await this.#findRaces());
    this.#begin();
    return errnos;
  }

  /** @returns as `overrule` */
  #admit(verb: number, row: FlowRecord, isUnseen: boolean): number | null {
    const key = this.#key.set(row);
    const errno = overrule(this.#context, key, verb, row, isUnseen);
    if (errno !== null || verb === Verb.create || verb >= Verb.touch) return errno;
    const { mode, forwards } = this.#context.roleOf(row);
    if (mode === 'active') return null;
    // The VIPs may be arriving.
    this.#watched.add(key.hash);
    if (forwards && verb !== Verb.delete) nameByReply(row);
    return null;
  }

  #addCommand(reader: RecordReader): void {
    const batch = this.#batch;
    const { tag, flow, value: timeoutSeconds } = reader;
    markReset(flow);
    if (tag === Verb.create) batch.create(flow, { timeoutSeconds, withStatus: true });
    else if (tag < Verb.delete)
      batch.update(flow, { timeoutSeconds, withStatus: tag === Verb.update });
    else if (tag === Verb.delete) batch.delete(flow);
    else if (tag === Verb.touch) batch.touch(flow, timeoutSeconds);
    else if (tag === Verb.excuse) batch.excuseWindows(flow);
    else if (tag === Verb.mark) batch.mark(flow);
    else if (tag === Verb.expect) batch.expect(reader.expectation);
    else if (tag === Verb.limitExpectation) batch.limitExpectation(reader.expectation);
    else batch.unexpect(reader.expectation);
  }

  async #settle(writes: readonly Write[]): Promise<void> {
    for (let at = 0; at < writes.length; at += recordsMax) {
      let left: readonly Write[] = writes.slice(at, at + recordsMax);
      for (let tries = 0; left.length > 0 && tries < triesMax; tries += 1) {
        left = [...(await this.#try(left.slice(0, recordsMax), true)), ...left.slice(recordsMax)];
      }
      for (const { record } of left) finish(this.#context, record, Verdict.later);
    }
    this.#begin();
  }

  /** @returns the writes that need another try */
  async #try(all: readonly Write[], looksUp: boolean): Promise<readonly Write[]> {
    const isDue = ({ record }: Write): boolean => !record.isRemoved && record.entry !== 'deleted';
    this.#begin();
    if (looksUp) await this.#lookUp(all.filter(isDue));
    const writes = all.filter(isDue);
    this.#watched.clear();
    for (const write of writes) {
      const { count } = this.#batch;
      if (!looksUp) write.verdict = this.#addExpected(write.record);
      else write.verdict = this.#isStale(write) ? null : this.#addPlanned(write);
      write.position = this.#batch.count > count ? this.#batch.count - 1 : -1;
    }
    if (this.#raced.size > 0) this.#raced.clear();
    const destroyed = new Set<number>();
    this.#destroyed = destroyed;
    const errnos = await this.#execute();
    const left: Write[] = [];
    for (const write of writes) {
      const errno = write.position < 0 ? Errno.none : errnos[write.position]!;
      // A DESTROY that is read before the create's result finds a record without an entry, and so changes nothing.
      const { entry, phase, hash } = write.record;
      const mayBeGone = entry === 'missing' && phase <= TcpState.established && destroyed.has(hash);
      if (
        write.verdict === null ||
        this.#dropsAttribute(write, errno) ||
        surprises.has(errno) ||
        mayBeGone
      )
        left.push(write);
      else
        finish(
          this.#context,
          write.record,
          errno === Errno.none ? write.verdict : Verdict.later,
          this.#raced.has(write.record.hash),
        );
    }
    if (this.#raced.size === 0) return left;
    const races = await this.#findRaces();
    return [...races, ...left.filter(({ record }) => races.every((it) => it.record !== record))];
  }

  /** The active node logs only what its kernel has, so it takes a flow without its helper, master or labels. A standby waits for the row. */
  #dropsAttribute(write: Write, errno: number): boolean {
    const { record } = write;
    if (errno === Errno.none || record.isRemoved || !this.#context.isActive(record.group))
      return false;
    const refused = refusedAttributes(
      errno,
      this.#context.records.read(record).attributes & ~write.refused,
    );
    write.refused |= refused;
    return refused !== 0;
  }

  /** Most records are new flows, or advance an entry that no packet uses. They need no look-up. */
  #addExpected(record: Pending): number | null {
    const { mode, forwards } = this.#context.role(record.group);
    const { isSteered } = this.#context.settings;
    const flow = this.#context.records.read(record, this.#flow);
    markReset(flow);
    if (record.entry === 'missing') {
      if (record.isLogged || !isInjectable(flow)) return null;
      // The firewall that saw the request needs no capacity for its claim.
      if (!this.#takeCapacity()) return record.source === 'claim' ? null : Verdict.later;
      this.#batch.create(flow, {
        timeoutSeconds: timeoutOf(this.#context, record, flow),
        withStatus: true,
      });
    } else if (!record.isLocal && (isSteered || (mode === 'standby' && !forwards))) {
      // Its bucket may just have moved here.
      if (isSteered) this.#watched.add(record.hash);
      this.#batch.update(flow, {
        timeoutSeconds: timeoutOf(this.#context, record, flow),
        withStatus: true,
      });
    } else return null;
    return Verdict.taken;
  }

  async #lookUp(writes: readonly Write[]): Promise<void> {
    const { records, ports } = this.#context;
    const cellOf = (at: number): FlowRecord => (this.#cells[at] ??= new FlowRecord());
    const flows = writes.map((write, at) => {
      write.same = write.other = null;
      this.#watched.add(write.record.hash);
      return records.read(write.record, cellOf(3 * at));
    });
    const note = (at: number, entry: FlowFields): void => {
      const isSame = entry.zone === flows[at]!.zone && sameKey(entry, flows[at]!);
      const cell = cellOf(3 * at + (isSame ? 1 : 2));
      cell.copyFrom(entry);
      writes[at]![isSame ? 'same' : 'other'] = cell;
      if (!isSame) this.#watched.add(this.#key.set(entry).hash);
    };
    await ports.kernel.lookup(flows, 'reply', note);
    const unmatched = [...writes.keys()].filter((at) => writes[at]!.same === null);
    if (unmatched.length > 0) {
      const keys = unmatched.map((at) => flows[at]!);
      await ports.kernel.lookup(keys, 'original', (at, entry) => note(unmatched[at]!, entry));
    }
    await readEvents(ports.kernel, ports.clock);
  }

  /** A packet, or an earlier message of the batch, has changed an entry since the look-up. */
  #isStale({ record, other }: Write): boolean {
    const hasChanged = (hash: number): boolean => this.#raced.has(hash) || this.#watched.has(hash);
    return hasChanged(record.hash) || (other !== null && hasChanged(this.#key.set(other).hash));
  }

  #addPlanned(write: Write): number {
    const context = this.#context;
    const { record, same, other } = write;
    const flow = context.records.read(record, this.#flow);
    if (same !== null && context.groupOf(same) < 0) return Verdict.originalInUse;
    if (other !== null && context.groupOf(other) < 0) return Verdict.replyInUse;
    if (same !== null && mayBeSuccessor(context, record, same)) return Verdict.later;
    if (same !== null && isUnseenSuccessor(context, record, flow, same)) {
      this.#open(same, record.group);
      return Verdict.obsolete;
    }
    if (other !== null) write.otherIs = standingOf(context, this.#key.set(other), other);
    if (learn(flow, record, write, context.role(record.group))) this.#advance(record, flow);
    const { command, verdict } = plan(flow, record, write, context.role(record.group));
    if (command === 'none') return verdict;
    markReset(flow);
    const { count } = this.#batch;
    const inject = { timeoutSeconds: timeoutOf(this.#context, record, flow), withStatus: true };
    if (command === 'create') {
      flow.attributes &= ~write.refused;
      if (!isInjectable(flow) || (record.isLogged && !context.admission.isAdmitted(flow)))
        return Verdict.obsolete;
      if (same === null && other === null && !this.#takeCapacity()) return Verdict.later;
      if (other !== null) this.#displace(other);
      if (same !== null) this.#batch.delete(same);
      this.#batch.create(flow, inject);
    } else if (
      command === 'update' ||
      (record.entry === 'missing' && markOf(flow) !== markOf(same!))
    ) {
      // The kernel refuses a status that lacks one of the entry's bits.
      inject.withStatus = !hasStatusOf(same!, flow);
      flow.status |= same!.status & trafficStatus;
      flow.mark = markOf(flow);
      if (!record.isLogged) flow.attributes |= FlowAttribute.mark;
      nameByReply(flow);
      this.#batch.update(flow, inject);
    } else this.#renew(write, same!, inject.timeoutSeconds);
    if (this.#batch.count > count) this.#watched.add(record.hash);
    return verdict;
  }

  /** Packets keep the timeouts of their TCP connections. */
  #renew({ record, hasRaced }: Write, entry: FlowRecord, timeoutSeconds: number): void {
    const { hold } = this.#context;
    const { mode } = this.#context.role(record.group);
    if (mode === 'standby' && checksWindows(entry) && !isClosedTcp(entry))
      this.#batch.excuseWindows(entry);
    if (record.isLocal && !hasRaced && (entry.protocol === Protocol.tcp || mode === 'addOnly'))
      return;
    if (hold.isFixed(entry)) return;
    if (
      entry.timeoutSeconds + 1 < timeoutSeconds ||
      (mode === 'active' && hold.isExtended(entry))
    ) {
      nameByReply(entry);
      this.#batch.touch(entry, timeoutSeconds);
    }
  }

  #displace(entry: FlowRecord): void {
    const { records, feed, newEntries } = this.#context;
    const record = records.find(this.#key.set(entry));
    if (record?.entry === 'present') record.entry = 'deleted';
    newEntries.delete(this.#key.hash);
    this.#watched.add(this.#key.hash);
    feed.add(PathEvent.displaced, entry);
    nameByReply(entry);
    this.#batch.delete(entry);
  }

  /** @returns the records whose entries the last batch may have harmed. It restores a handshake that has no record yet. */
  async #findRaces(): Promise<readonly Write[]> {
    const { records, newEntries, ports } = this.#context;
    const raced = [...this.#raced.values()];
    const isNew = (flow: FlowFields): boolean => newEntries.has(this.#key.set(flow).hash);
    const handshakes = raced.filter(isNew);
    const stages = handshakes.map(() => -1);
    await ports.kernel.lookup(handshakes, 'reply', (at, entry) => {
      stages[at] = stageOf(entry);
    });
    await readEvents(ports.kernel, ports.clock);
    this.#begin();
    for (const [at, flow] of handshakes.entries()) {
      if (!isNew(flow)) continue;
      if (stages[at]! < 0)
        this.#batch.create(flow, { timeoutSeconds: flow.timeoutSeconds + 1, withStatus: true });
      else if (stages[at]! > TcpState.synReceived)
        this.#open(establish(flow), this.#context.groupOf(flow));
    }
    await this.#execute();
    return raced.flatMap((flow) => {
      const record = isNew(flow) ? undefined : records.find(this.#key);
      return record === undefined ? [] : { ...writeOf(record), hasRaced: true };
    });
  }

  #advance(record: Pending, flow: FlowRecord): void {
    const { records, nowMs } = this.#context;
    const { phase } = record;
    records.store(record, flow);
    if (record.phase === phase) return;
    record.noteChange(nowMs, 0);
    records.unsent.add(record);
  }

  /** Each create in a full kernel evicts another entry. */
  #takeCapacity(): boolean {
    const { options, ports, feed, nowMs } = this.#context;
    if (nowMs - this.#countedAtMs >= capacityAgeMs) {
      this.#capacity = capacityOf(options.room, ports.kernel);
      this.#countedAtMs = nowMs;
    }
    this.#capacity -= 1;
    if (this.#capacity < 0) feed.counts.earlyCopiesSkipped += 1;
    return this.#capacity >= 0;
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
    const errnos = await kernel.execute(this.#batch);
    if (this.#watched.size > 0) await readEvents(kernel, clock);
    return errnos;
  }
}

function writeOf(record: Pending): Write {
  return {
    record,
    same: null,
    other: null,
    otherIs: 'logged',
    hasRaced: false,
    refused: 0,
    position: -1,
    verdict: null,
  };
}
