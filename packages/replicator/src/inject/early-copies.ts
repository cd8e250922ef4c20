import {
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
  OperationKind,
  OperationReader,
} from '@raftwall/flow-table';
import { sameReply } from '../flows/flow-place.ts';
import { SlotFlag } from '../flows/local-flag.ts';
import { packFlows } from '../flows/packed-flows.ts';
import type { ClusterState } from '../log/cluster-state.ts';
import type { BatchCommand } from '../log/command.ts';
import { copiesPerMessageMax } from '../options.ts';
import { type Copies, CopyWriter, type CopyWriterDependencies } from './copy-writer.ts';

export interface EarlyCopiesDependencies extends CopyWriterDependencies {
  readonly state: Pick<ClusterState, 'group'>;
  /** Whether packets have begun another connection with the flow's tuple in this kernel. */
  readonly isReused: (flow: FlowFields) => boolean;
  /** The epoch has ended before this flow's commit, and the next active node may lack it. */
  readonly onOrphan: (flow: FlowFields) => void;
}

/** Copies that may wait for the log: twice what the active node leaves uncommitted. */
const copiesMax = 131_072;
/** Messages that may wait for the kernel. */
const straysMax = 256;

/**
 * The new flows that a standby has ahead of the log (ADR 14). Nothing relies on a copy: its commit updates the entry, and creates it if
 * that fails.
 */
export class EarlyCopies {
  readonly #self: { readonly group: string; readonly node: string };
  readonly #dependencies: EarlyCopiesDependencies;
  readonly #writer: CopyWriter;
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
  #count = 0;
  #epoch = 0;

  constructor(
    self: { readonly group: string; readonly node: string },
    dependencies: EarlyCopiesDependencies,
  ) {
    this.#self = self;
    this.#dependencies = dependencies;
    this.#writer = new CopyWriter(dependencies);
  }

  /** Whether the active node has reported the flow as new or established, and the log has not. Its successor keeps this knowledge. */
  has(flow: FlowFields): boolean {
    const { hash } = this.#probe.set(flow);
    return this.#creates.has(hash) || this.#handshakes.has(hash);
  }

  /** Whether a standby's entry is ahead of the log, so that it must not be repaired. */
  isEarly(entry: FlowFields): boolean {
    const { state, applier } = this.#dependencies;
    if (this.#creates.size === 0 || applier.mode !== 'standby') return false;
    // This node has been active since, and the copies' batches will never come.
    if (state.group(this.#self.group).epoch !== this.#epoch) return false;
    return this.#creates.has(this.#probe.set(entry).hash);
  }

  /** A flow has closed in this kernel, which forwards. If it is an early copy, its commit must not create it again. */
  noteClosed(entry: FlowFields): void {
    const { hash } = this.#probe.set(entry);
    if (this.#creates.has(hash)) this.#closed.add(hash);
  }

  /** @throws {FlowCodecError} If the operations are malformed. */
  receive({ epoch, node, sequence, operations }: BatchCommand): void {
    const { state, counters } = this.#dependencies;
    const group = state.group(this.#self.group);
    const isCurrent = epoch === group.epoch && node === group.node && !group.released;
    if (!isCurrent || sequence < group.nextSequence || !this.#writer.mayCreate) return;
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
    this.#writer.add(copies);
  }

  /** Flows of a MASTER that is not active. No batch is known to commit them, so they displace no entry. */
  addStrays(flows: readonly FlowFields[]): void {
    const count = flows.length;
    if (count === 0 || count > copiesPerMessageMax || this.#writer.waiting >= straysMax) return;
    this.#writer.add({ sequence: 0, operations: packFlows(flows), count, state: 'queued' });
  }

  /** Call it when a batch or an activation is applied, before the applier takes the changed rows. */
  follow(): void {
    if (this.#uncommitted.length === 0) return;
    const { epoch, node, nextSequence } = this.#dependencies.state.group(this.#self.group);
    if (epoch === this.#epoch) {
      const left = this.#uncommitted.findIndex(({ sequence }) => sequence >= nextSequence);
      const applied = this.#uncommitted.splice(0, left < 0 ? this.#uncommitted.length : left);
      for (const copies of applied) this.#onApplied(copies);
    } else if (node !== this.#self.node) {
      for (const copies of this.#uncommitted) this.#onOrphaned(copies);
      this.clear();
    }
  }

  /** The entries stay in the kernel, until they are committed or a resync removes them. */
  clear(): void {
    for (const copies of this.#uncommitted) copies.state = 'applied';
    this.#uncommitted = [];
    for (const hashes of [this.#creates, this.#handshakes, this.#closed]) hashes.clear();
    this.#count = 0;
  }

  #onOrphaned({ operations }: Copies): void {
    for (const reader = this.#reader.reset(operations); reader.next(); ) {
      if (this.#writer.isCreate(reader)) this.#dependencies.onOrphan(reader.fields);
    }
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
      if (!isNewest || !this.#writer.isCreate(reader)) continue;
      const hasClosed = this.#closed.size > 0 && this.#closed.delete(probe.hash);
      const slot = table.findProbe(probe);
      // A standby updates the entry that has kept a copy out. A MASTER only creates.
      const isMissing = applier.mode !== 'standby' && copies.overtaken?.has(probe.hash) === true;
      if (slot >= 0) this.#markRow(slot, flow, state === 'written' && !isMissing, hasClosed);
      // It has opened and closed within one window.
      else if (!this.#dependencies.isReused(flow)) applier.deleteKernelEntry(flow);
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
}
