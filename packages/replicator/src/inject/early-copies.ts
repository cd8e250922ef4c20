import {
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
  OperationKind,
  OperationReader,
} from '@raftwall/flow-table';
import type { Domain } from '../flows/domain.ts';
import { sameReply } from '../flows/flow-place.ts';
import { SlotFlag } from '../flows/local-flag.ts';
import { copyOfFlow } from '../flows/packed-flows.ts';
import type { ClusterState } from '../log/cluster-state.ts';
import type { BatchCommand } from '../log/command.ts';
import { countBy, type ReplicatorCounters } from '../metrics.ts';
import { copiesPerMessageMax } from '../options.ts';
import { type Clock, Errno, type Kernel, type KernelBatch } from '../ports.ts';
import type { Applier } from './applier.ts';
import type { InjectedTable } from './injector.ts';
import { isInjectable } from './refused-attributes.ts';
import type { Room } from './room.ts';

export interface EarlyCopiesDependencies {
  readonly kernel: Kernel;
  readonly table: InjectedTable;
  readonly state: Pick<ClusterState, 'group'>;
  readonly domain: Domain;
  readonly applier: Applier;
  readonly room: Room;
  readonly clock: Clock;
  readonly counters: ReplicatorCounters;
}

/** One message of the active node. */
interface Copies {
  /** Of the batch that will have these flows. */
  readonly sequence: number;
  readonly operations: Uint8Array;
  readonly count: number;
  /** `sent`: the kernel may have some of them. `written`: it has taken all. `applied`: the log has overtaken them. */
  state: 'queued' | 'sent' | 'written' | 'applied';
}

/** A flow that the kernel has not taken. */
interface Refused {
  readonly errno: number;
  readonly flow: FlowRecord;
  readonly copies: Copies;
}

/** Copies that may wait for the log: twice what the active node leaves uncommitted. */
const copiesMax = 131_072;
/** Each takes up to three messages of one batch. The log brings the others. */
const displacementsMax = 80;
/** Reading the kernel's free capacity costs as much as several flows. */
const capacityAgeMs = 100;

/**
 * Creates new flows in a standby's kernel before they are committed (ADR 14). A copy is never newer in the log than here, and nothing relies
 * on it: the commit updates the entry, and creates it if that fails.
 */
export class EarlyCopies {
  readonly #self: { readonly group: string; readonly node: string };
  readonly #dependencies: EarlyCopiesDependencies;
  readonly #batch: KernelBatch;
  readonly #reader = new OperationReader();
  readonly #probe = new FlowKeyProbe();
  readonly #row = new FlowRecord();
  /** By the hash of a flow's key: the newest batch that will create it, and that will end its handshake. */
  readonly #creates = new Map<number, number>();
  readonly #handshakes = new Map<number, number>();
  /** Of `#creates`: those that have closed here since this node has the VIPs. */
  readonly #closed = new Set<number>();
  /** Oldest first. */
  #uncommitted: Copies[] = [];
  #queued: Copies[] = [];
  #count = 0;
  #epoch = 0;
  #isWriting = false;
  #capacity = 0;
  #capacityAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    self: { readonly group: string; readonly node: string },
    dependencies: EarlyCopiesDependencies,
  ) {
    this.#self = self;
    this.#dependencies = dependencies;
    this.#batch = dependencies.kernel.newBatch();
  }

  /** Whether the active node has reported the flow as new or established, and the log has not. Its successor keeps this knowledge. */
  has(flow: FlowFields): boolean {
    const { hash } = this.#probe.set(flow);
    return this.#creates.has(hash) || this.#handshakes.has(hash);
  }

  /** Whether a standby's entry is ahead of the log, so that it must not be repaired. */
  isEarly(entry: FlowFields): boolean {
    if (this.#creates.size === 0 || this.#dependencies.applier.mode !== 'standby') return false;
    return this.#creates.has(this.#probe.set(entry).hash);
  }

  /** A flow without a row has closed in this kernel, which forwards. Its commit must not create it again. */
  noteClosed(entry: FlowFields): void {
    const { hash } = this.#probe.set(entry);
    if (this.#creates.has(hash)) this.#closed.add(hash);
  }

  /** @throws {FlowCodecError} If the operations are malformed. */
  receive({ epoch, node, sequence, operations }: BatchCommand): void {
    const { state, applier, counters } = this.#dependencies;
    const group = state.group(this.#self.group);
    const isCurrent = epoch === group.epoch && node === group.node && !group.released;
    if (!isCurrent || sequence < group.nextSequence || applier.mode !== 'standby') return;
    const reader = this.#reader.reset(operations);
    const { count } = reader;
    if (count === 0 || count > copiesPerMessageMax || this.#count + count > copiesMax) {
      counters.earlyCopiesSkipped += count;
      return;
    }
    while (reader.next()) {
      // This checks all operations before any is noted.
    }
    for (reader.reset(operations); reader.next(); ) {
      this.#sequencesOf(reader).set(this.#probe.set(reader.fields).hash, sequence);
    }
    const copies: Copies = { sequence, operations, count, state: 'queued' };
    this.#epoch = epoch;
    this.#count += count;
    this.#uncommitted.push(copies);
    this.#queued.push(copies);
    if (!this.#isWriting) void this.#write();
  }

  /** Call it when a batch or an activation is applied, before the applier takes the changed rows. */
  follow(): void {
    if (this.#uncommitted.length === 0) return;
    const { epoch, node, nextSequence } = this.#dependencies.state.group(this.#self.group);
    if (epoch === this.#epoch) {
      const left = this.#uncommitted.findIndex(({ sequence }) => sequence >= nextSequence);
      const applied = this.#uncommitted.splice(0, left < 0 ? this.#uncommitted.length : left);
      for (const copies of applied) this.#onApplied(copies);
    } else if (node !== this.#self.node) this.clear();
  }

  /** The entries stay in the kernel. The next active node logs those that it has too, and a resync removes the others. */
  clear(): void {
    for (const copies of this.#uncommitted) copies.state = 'applied';
    this.#uncommitted = [];
    for (const hashes of [this.#creates, this.#handshakes, this.#closed]) hashes.clear();
    this.#count = 0;
  }

  #onApplied(copies: Copies): void {
    const { table, applier } = this.#dependencies;
    const { state, sequence, operations, count } = copies;
    copies.state = 'applied';
    this.#count -= count;
    for (const reader = this.#reader.reset(operations); reader.next(); ) {
      const flow = reader.fields;
      const probe = this.#probe.set(flow);
      const sequences = this.#sequencesOf(reader);
      const isNewest = (sequences.get(probe.hash) ?? 0) <= sequence;
      if (isNewest) sequences.delete(probe.hash);
      if (!isNewest || !this.#isCreate(reader)) continue;
      const hasClosed = this.#closed.size > 0 && this.#closed.delete(probe.hash);
      const slot = table.findProbe(probe);
      if (slot >= 0) this.#markRow(slot, flow, state === 'written', hasClosed);
      // It has opened and closed within one window.
      else applier.deleteKernelEntry(flow);
    }
  }

  /** A row that is marked as in the kernel is sent as an update, which the kernel would take for an entry with another NAT port too. */
  #markRow(slot: number, copy: FlowFields, isWritten: boolean, hasClosed: boolean): void {
    const { table, applier } = this.#dependencies;
    const { inKernel, seenInKernel, destroyedHere } = SlotFlag;
    table.read(slot, this.#row);
    const known = hasClosed ? seenInKernel | destroyedHere : inKernel;
    const isKnown = isWritten && sameReply(this.#row, copy);
    table.setLocalFlags(slot, (table.localFlags(slot) & ~inKernel) | (isKnown ? known : 0));
    applier.enqueue(slot);
  }

  #sequencesOf({ kind }: OperationReader): Map<number, number> {
    return kind === OperationKind.create ? this.#creates : this.#handshakes;
  }

  #isCreate({ kind, fields }: OperationReader): boolean {
    const { domain } = this.#dependencies;
    return kind === OperationKind.create && domain.contains(fields) && isInjectable(fields);
  }

  async #write(): Promise<void> {
    this.#isWriting = true;
    // Messages that arrived together go to the kernel together.
    await Promise.resolve();
    while (this.#queued.length > 0) {
      await this.#writeBatch().catch(() =>
        countBy(this.#dependencies.counters.kernelFailures, 'send'),
      );
    }
    this.#isWriting = false;
  }

  async #writeBatch(): Promise<void> {
    const { kernel, counters } = this.#dependencies;
    const sent = this.#fillBatch();
    if (this.#batch.count === 0) return;
    const errnos = await kernel.execute(this.#batch);
    const isClean = errnos.every((errno) => errno === Errno.none);
    counters.earlyCopies += isClean ? errnos.length : errnos.filter((it) => it === 0).length;
    const failed = isClean ? [] : await this.#displace(this.#failedOf(sent, errnos));
    for (const copies of sent) {
      const isWritten = copies.state === 'sent' && !failed.some((it) => it.copies === copies);
      if (isWritten) copies.state = 'written';
    }
  }

  /** @returns the messages whose flows are in the batch */
  #fillBatch(): readonly Copies[] {
    const { applier, counters } = this.#dependencies;
    const sent: Copies[] = [];
    let taken = 0;
    this.#batch.reset();
    for (const copies of this.#queued) {
      if (this.#batch.count + copies.count > copiesPerMessageMax) break;
      taken += 1;
      if (
        copies.state !== 'queued' ||
        applier.mode !== 'standby' ||
        !this.#takeRoom(copies.count)
      ) {
        counters.earlyCopiesSkipped += copies.count;
        continue;
      }
      for (const reader = this.#reader.reset(copies.operations); reader.next(); ) {
        if (this.#isCreate(reader)) this.#create(reader.fields);
      }
      copies.state = 'sent';
      sent.push(copies);
    }
    this.#queued.splice(0, taken);
    return sent;
  }

  /** Without a standby's extended timeout: the commit sets that, and a copy that is never committed expires by itself. */
  #create(flow: FlowFields): void {
    const timeoutSeconds = this.#dependencies.applier.hold.rearmedSeconds(flow);
    this.#batch.create(flow, { timeoutSeconds, withStatus: true });
  }

  #takeRoom(flows: number): boolean {
    const { room, clock } = this.#dependencies;
    const nowMs = clock.nowMs();
    if (nowMs - this.#capacityAtMs >= capacityAgeMs) {
      [this.#capacity, this.#capacityAtMs] = [room.capacity, nowMs];
    }
    this.#capacity -= flows;
    return this.#capacity >= 0;
  }

  #failedOf(sent: readonly Copies[], errnos: Int32Array): readonly Refused[] {
    const failed: Refused[] = [];
    let position = 0;
    for (const copies of sent) {
      for (const reader = this.#reader.reset(copies.operations); reader.next(); ) {
        if (!this.#isCreate(reader)) continue;
        const errno = errnos[position++]!;
        if (errno !== Errno.none) failed.push({ errno, flow: copyOfFlow(reader.fields), copies });
      }
    }
    return failed;
  }

  /**
   * The active node has given these tuples to new flows, so the entries that have them here are of closed ones. Their deletes are still
   * on their way through the log.
   *
   * @returns the flows that the kernel may still lack
   */
  async #displace(failed: readonly Refused[]): Promise<readonly Refused[]> {
    const { kernel, table, domain, applier, counters } = this.#dependencies;
    const tried = failed.filter(({ errno }) => errno === Errno.eexist).slice(0, displacementsMax);
    if (tried.length === 0) return failed;
    const flows = tried.map(({ flow }) => flow);
    const inTheWay = flows.map((): FlowRecord[] => []);
    const note = (position: number, entry: FlowFields): void => {
      if (domain.contains(entry)) inTheWay[position]!.push(copyOfFlow(entry));
    };
    await Promise.all([
      kernel.lookup(flows, 'original', note),
      kernel.lookup(flows, 'reply', note),
    ]);
    if (applier.mode !== 'standby') return failed;
    const positions = new Map<Refused, number>();
    this.#batch.reset();
    for (const [at, refused] of tried.entries()) {
      if (refused.copies.state !== 'sent') continue;
      for (const entry of inTheWay[at]!) {
        const slot = table.find(entry);
        if (slot >= 0) table.setLocalFlags(slot, table.localFlags(slot) & ~SlotFlag.inKernel);
        this.#batch.delete(entry);
      }
      positions.set(refused, this.#batch.count);
      this.#create(refused.flow);
    }
    if (positions.size === 0) return failed;
    const errnos = await kernel.execute(this.#batch);
    const left = failed.filter((it) => errnos[positions.get(it) ?? -1] !== Errno.none);
    counters.earlyCopies += failed.length - left.length;
    return left;
  }
}
