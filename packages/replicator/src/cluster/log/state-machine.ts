import {
  type CheckpointPosition,
  type ExpectationFields,
  type FlowChange,
  FlowCodecError,
  FlowCodecVersionError,
  type FlowFields,
  type FlowObserver,
  FlowRecord,
  type FlowTable,
  OPERATION_FORMAT_VERSION_EXPECTATIONS,
  OperationWriter,
  packFlowTable,
  unpackFlowTable,
} from '@raftwall/flow-table';
import {
  type ClusterConfig,
  decodeConfig,
  type Entry,
  EntryType,
  type SnapshotContent,
  type SnapshotMeta,
  type StateMachine,
} from 'raft-ts';
import { CommandFormatError, EntryUnreadableError } from '../../base/errors.ts';
import { countBy, type ReplicatorCounters } from '../../base/metrics.ts';
import type { Outcome } from '../../base/ports.ts';
import { BatchNotes } from './batch-notes.ts';
import { accepted, ClusterState, type GroupState, refused } from './cluster-state.ts';
import {
  type ActivateCommand,
  type AliveCommand,
  type AnswerCommand,
  type BatchCommand,
  type Command,
  CommandKind,
  type DigestCommand,
  decodeCommand,
  type HandoverCommand,
  type PrepareCommand,
  type PreparedCommand,
  type ProgressCommand,
  type QuestionCommand,
  type ReleaseCommand,
  type RollCallCommand,
  type VerifyCommand,
} from './command.ts';
import type { SetBatch } from './sets/set-table.ts';

/** Receives the effects of applied entries, in log order, on every member. */
export interface AppliedListener {
  onActivation(command: ActivateCommand, outcome: Outcome, index: number, before: GroupState): void;
  onRelease(command: ReleaseCommand, outcome: Outcome): void;
  onBatch(command: BatchCommand, outcome: Outcome, index: number): void;
  onAlive(command: AliveCommand, outcome: Outcome, index: number): void;
  onHandover(command: HandoverCommand, index: number): void;
  onPrepare(command: PrepareCommand, index: number): void;
  onPrepared(command: PreparedCommand, index: number): void;
  onMembers(index: number): void;
  onDigest(command: DigestCommand, index: number): void;
  onVerify(command: VerifyCommand, index: number): void;
  onRollCall(command: RollCallCommand, index: number): void;
  onProgress(command: ProgressCommand): void;
  onSteering(): void;
  onSets(batch: SetBatch, index: number, members: readonly string[]): void;
  onQuestion(command: QuestionCommand | AnswerCommand, index: number): void;
  /** A batch of that node has created or changed a row, or replaced it by a new connection with the same tuple. */
  onFlowChanged(
    slot: number,
    change: Exclude<FlowChange, 'deleted' | 'touched'>,
    source: string,
  ): void;
  /** Only the remaining time of a row has changed. */
  onFlowTouched(slot: number): void;
  /** Connections have closed before their commit. It comes before the batch's rows, which may be of their tuples' next connections. */
  onFlowsClosed(creates: Uint8Array): void;
  /** A row is about to leave the table. @param isRevoked whether a program has deleted the flow */
  onFlowRemoved(flow: FlowFields, isRevoked?: boolean): void;
  /** An expectation came into the state or left it, by a batch of that node. */
  onExpectation(expectation: ExpectationFields, change: 'expected' | 'gone', source: string): void;
  /** Everything up to `index` is applied. */
  onApplied(index: number): void;
  /** A snapshot is about to replace the table and the state. Neither may be used until `onRestored`. */
  onRestoring(): void | Promise<void>;
  /** The table and the state are now those of `index`. The entries up to there were not reported one by one. */
  onRestored(index: number): void;
}

/** The table's checkpoint on disk, which is rewritten when the table is replaced. `Checkpointer` implements it. */
interface ReplaceableCheckpoint {
  replace(fill: () => Promise<void>): Promise<void>;
  /** Nothing is written any more. */
  abandon(): void;
}

export interface StateMachineDependencies {
  readonly state: ClusterState;
  readonly table: FlowTable;
  readonly checkpoint: ReplaceableCheckpoint;
  readonly counters: ReplicatorCounters;
  readonly listener: AppliedListener;
}

const emptyPageRows = 10_000;

/** The Raft state machine: the flow table, and which node may write it. Members that apply the same entries have the same state. */
export class ReplicatedStateMachine implements StateMachine<Outcome> {
  readonly #dependencies: StateMachineDependencies;
  readonly #flow = new FlowRecord();
  readonly #observer: FlowObserver = (slot, change, hasOtherReply) =>
    this.#onFlow(slot, change, hasOtherReply ?? false);
  #appliedIndex: number;
  #appliedTerm: number;
  #appliedBytes = 0;
  #index = 0;
  #source = '';
  /** Of the last batch. */
  #notes: BatchNotes | null = null;
  /** When the entry that is being applied was begun, by the table's clock. */
  #begunMs = 0;

  constructor(applied: { index: number; term: number }, dependencies: StateMachineDependencies) {
    this.#appliedIndex = applied.index;
    this.#appliedTerm = applied.term;
    this.#dependencies = dependencies;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get appliedConfig(): ClusterConfig | null {
    return this.#dependencies.state.config;
  }

  get appliedTerm(): number {
    return this.#appliedTerm;
  }

  /** Bytes of the entries that were applied since the start, uncompressed: they measure the work of a replay. */
  get appliedBytes(): number {
    return this.#appliedBytes;
  }

  /** @throws {EntryUnreadableError} If a newer release wrote one of them, or it is none of this state machine's. */
  apply(entries: readonly Entry[]): readonly Outcome[] {
    const outcomes = entries.map((entry) => this.#applyReadable(entry));
    const last = entries.at(-1);
    if (last !== undefined) {
      this.#appliedIndex = last.index;
      this.#appliedTerm = last.term;
      this.#dependencies.listener.onApplied(last.index);
    }
    return outcomes;
  }

  /**
   * A snapshot for a member whose next entries are compacted. The state is that of the call. The flows are read while entries
   * are still applied, so they may be newer. Replaying the log from the snapshot's index corrects that.
   */
  snapshot(): SnapshotContent {
    return packFlowTable(this.#dependencies.table, this.position());
  }

  /** The last applied entry and the cluster state, in the form that the checkpoint stores. */
  position(): CheckpointPosition {
    const { state } = this.#dependencies;
    return { index: this.#appliedIndex, term: this.#appliedTerm, meta: state.encode() };
  }

  /**
   * Replaces the table and the state with another member's `snapshot`.
   *
   * @throws {FlowSnapshotDamagedError | FlowSnapshotVersionError | ClusterStateFormatError} If it is unreadable. No valid state is left then.
   */
  async restore(meta: SnapshotMeta, content: SnapshotContent): Promise<void> {
    const { table, state, checkpoint, listener } = this.#dependencies;
    await listener.onRestoring();
    await checkpoint.replace(async () => {
      table.clear();
      const position = await unpackFlowTable(content, table);
      state.replaceWith(ClusterState.decode(position.meta));
    });
    this.#appliedIndex = meta.lastIndex;
    this.#appliedTerm = meta.lastTerm;
    listener.onRestored(meta.lastIndex);
  }

  #applyReadable(entry: Entry): Outcome {
    try {
      return this.#applyEntry(entry);
    } catch (error) {
      // The entry may be half applied: with the index before it, a restart would take it for applied.
      this.#dependencies.checkpoint.abandon();
      const isFormat = error instanceof CommandFormatError || error instanceof FlowCodecError;
      throw isFormat ? new EntryUnreadableError(entry.index, error) : error;
    }
  }

  #applyEntry(entry: Entry): Outcome {
    this.#appliedBytes += entry.data.length;
    if (entry.type === EntryType.config) {
      this.#dependencies.state.configure(decodeConfig(entry.data));
      this.#dependencies.listener.onMembers(entry.index);
    }
    if (entry.type !== EntryType.normal) return accepted;
    this.#index = entry.index;
    this.#begunMs = this.#dependencies.table.nowMs();
    const command = decodeCommand(entry.data);
    if (command.kind === CommandKind.batch)
      this.#appliedBytes += Math.max(
        0,
        command.operations.length + (command.closed?.length ?? 0) - entry.data.length,
      );
    return this.#applyCommand(command, entry.index);
  }

  #applyCommand(command: Command, index: number): Outcome {
    const { state, listener } = this.#dependencies;
    switch (command.kind) {
      case CommandKind.batch:
        return this.#applyBatch(command, index);
      case CommandKind.activate:
        return this.#applyActivation(command, index);
      case CommandKind.release: {
        const outcome = state.release(command);
        listener.onRelease(command, outcome);
        return outcome;
      }
      case CommandKind.alive: {
        const outcome = state.alive(command);
        listener.onAlive(command, outcome, index);
        return outcome;
      }
      case CommandKind.member: {
        const outcome = state.announce(command, index);
        listener.onMembers(index);
        return outcome;
      }
      case CommandKind.synced:
        return state.synced(command);
      case CommandKind.limit:
        return state.limit(command);
      case CommandKind.handover:
        listener.onHandover(command, index);
        return accepted;
      case CommandKind.prepare:
        listener.onPrepare(command, index);
        return accepted;
      case CommandKind.prepared:
        listener.onPrepared(command, index);
        return accepted;
      case CommandKind.digest:
        listener.onDigest(command, index);
        return accepted;
      case CommandKind.verify:
        listener.onVerify(command, index);
        return accepted;
      case CommandKind.rollCall:
        listener.onRollCall(command, index);
        return accepted;
      case CommandKind.retired:
        return accepted;
      case CommandKind.feature:
        return state.raiseFeatureLevel(command);
      case CommandKind.steering: {
        const outcome = state.steer(command.map);
        listener.onSteering();
        return outcome;
      }
      case CommandKind.settings:
        return state.reviseSettings(command.settings);
      case CommandKind.sets:
        return this.#applySets(command.batch, index);
      case CommandKind.token:
        return state.noteToken(command.record);
      case CommandKind.progress:
        listener.onProgress(command);
        return accepted;
      case CommandKind.question:
      case CommandKind.answer:
        listener.onQuestion(command, index);
        return accepted;
    }
  }

  #applySets(batch: SetBatch, index: number): Outcome {
    const { state, listener } = this.#dependencies;
    const members = state.members().map(({ id }) => id);
    state.sets.apply(batch, index, members);
    listener.onSets(batch, index, members);
    return accepted;
  }

  #applyBatch(command: BatchCommand, index: number): Outcome {
    const { state, listener, counters } = this.#dependencies;
    this.#source = command.node;
    let outcome = state.admitBatch(command);
    if (outcome.kind === 'accepted') outcome = this.#applyOperations(command);
    else if (outcome.kind === 'refused') countBy(counters.operationsRefused, outcome.reason);
    listener.onBatch(command, outcome, index);
    return outcome;
  }

  #applyOperations(command: BatchCommand): Outcome {
    const { operations } = command;
    const { table, counters } = this.#dependencies;
    try {
      this.#notes = new BatchNotes(command.generations, command.revoked);
      if (command.closed) this.#dependencies.listener.onFlowsClosed(command.closed);
      const counts = table.apply(operations, this.#observer);
      counters.operationsApplied.create += counts.created + counts.replaced;
      counters.operationsApplied.update += counts.updated;
      counters.operationsApplied.touch += counts.touched;
      counters.operationsApplied.delete += counts.deleted;
      counters.operationsApplied.ignored += counts.ignored;
      this.#applyExpectations(operations);
      return accepted;
    } catch (error) {
      // A malformed blob changes nothing on any member; one of a newer format must stop this member instead.
      if (error instanceof FlowCodecVersionError || !(error instanceof FlowCodecError)) throw error;
      countBy(counters.operationsRefused, 'malformed');
      return refused('malformed');
    }
  }

  /** Most batches have no expectations, and the table of expectations is usually empty. */
  #applyExpectations(operations: Uint8Array): void {
    const { state, listener } = this.#dependencies;
    const hasAny = operations[0] === OPERATION_FORMAT_VERSION_EXPECTATIONS;
    if (!hasAny && state.expectations.size === 0) return;
    state.expectations.apply(operations, (expectation, change) =>
      listener.onExpectation(expectation, change, this.#source),
    );
  }

  #applyActivation(command: ActivateCommand, index: number): Outcome {
    const { state, listener, counters } = this.#dependencies;
    const before = state.group(command.group);
    const vouched = state.hasSyncedKernel(command);
    const outcome = state.activate(command, index);
    if (outcome.kind === 'accepted') counters.activationsAccepted += 1;
    if (outcome.kind === 'refused') counters.activationsRefused += 1;
    // No running kernel has ever been in sync, so the flows of all groups may be outdated.
    if (outcome.kind === 'accepted' && !vouched) this.#empty();
    listener.onActivation(command, outcome, index, before);
    return outcome;
  }

  #empty(): void {
    const { table, state } = this.#dependencies;
    // Each kernel deletes the expectations together with their flows.
    state.expectations.clear();
    const writer = new OperationWriter();
    for (let cursor = 0; cursor >= 0; ) {
      writer.reset();
      cursor = table.forEachPage(cursor, emptyPageRows, (slot) => {
        table.read(slot, this.#flow);
        writer.delete(this.#flow);
      });
      table.apply(writer.view(), this.#observer);
    }
  }

  #onFlow(slot: number, change: FlowChange, hasOtherReply: boolean): void {
    const { table, listener } = this.#dependencies;
    if (change === 'deleted') {
      table.read(slot, this.#flow, this.#begunMs);
      listener.onFlowRemoved(this.#flow, this.#notes?.takeRevoked(this.#flow));
      return;
    }
    // A standby does not inject a touch, so its resync must not take the row for newer than the dump.
    if (change === 'touched') {
      listener.onFlowTouched(slot);
      return;
    }
    table.setLocalIndex(slot, this.#index);
    if (change !== 'updated') table.setGeneration(slot, this.#notes!.nextGeneration());
    // No kernel can change an entry's NAT. The active node has missed the start of the tuple's next connection.
    else if (hasOtherReply) table.setGeneration(slot, 0);
    listener.onFlowChanged(slot, hasOtherReply ? 'replaced' : change, this.#source);
  }
}
