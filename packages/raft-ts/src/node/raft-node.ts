import type { MembershipChange } from '../core/membership.ts';
import { RaftCore } from '../core/raft.ts';
import type { ClusterConfig, Index, NodeId, SnapshotMeta } from '../core/types.ts';
import { InvalidOptionError } from '../errors.ts';
import type { RaftMetrics } from '../metrics.ts';
import { type RaftNodeOptions, type ResolvedOptions, resolveOptions } from '../options.ts';
import type { RestoredState } from '../ports.ts';
import { type CreateCore, Driver, type RaftNodeDependencies } from './driver.ts';
import { Emitter } from './emitter.ts';
import type { Position } from './guest.ts';
import { replayCommitted, settleBootstrap } from './opening.ts';
import type { Applied } from './proposal-table.ts';
import type { RaftEvents } from './raft-events.ts';
import type { ReadPolicy } from './requests.ts';
import type { RaftStatus } from './status.ts';

export type { RaftNodeDependencies };

/**
 * One member of a Raft group: runs the core over a log, a transport, a clock and a state machine. It is synchronous and
 * deterministic over ports that call back, so the simulator runs this same code.
 */
export class RaftNode<R> extends Emitter<RaftEvents> {
  readonly #options: ResolvedOptions;
  readonly #metrics: RaftMetrics | null;
  readonly #driver: Driver<R>;

  /**
   * Opens the log, restores the state and takes part.
   *
   * @throws {StorageCorruptionError} If the log is damaged.
   * @throws {BootstrapMismatchError} If `members` are not those that the data directory was made with, and still count.
   */
  static async open<R>(
    options: RaftNodeOptions,
    dependencies: RaftNodeDependencies<R>,
  ): Promise<RaftNode<R>> {
    const resolved = resolveOptions(options);
    const { store, snapshots, stateMachine } = dependencies;
    const found = await store.open();
    const snapshot = (await snapshots?.open()) ?? null;
    const restored = await settleBootstrap(resolved, { store, stateMachine, snapshot }, found);
    if (dependencies.committed)
      await replayCommitted(dependencies.committed, dependencies, restored);
    const node = new RaftNode(resolved, dependencies, restored);
    try {
      await node.start();
    } catch (error) {
      // Nobody has a handle on it: it must not go on, nor keep what it opened.
      await node.close();
      throw error;
    }
    return node;
  }

  /**
   * Use `open`; the simulator makes members directly, over a store that is open already.
   *
   * @internal
   */
  constructor(
    options: ResolvedOptions,
    dependencies: RaftNodeDependencies<R>,
    restored: RestoredState,
    createCore: CreateCore = (...parts) => new RaftCore(...parts),
  ) {
    super();
    this.#options = options;
    this.#metrics = dependencies.metrics ?? null;
    this.#driver = new Driver(options, dependencies, {
      restored,
      createCore,
      emit: (name, ...values) => this.emit(name, ...values),
    });
  }

  /** Name of this member. */
  get id(): NodeId {
    return this.#options.id;
  }

  /** Joins in; `open` does this. Everything but the transport's own start happens at once. */
  start(): Promise<void> {
    return this.#driver.start();
  }

  /**
   * Appends `data` to the log, from any member; resolves when this member has applied it.
   *
   * Proposals of one member keep their order, unless one is dropped.
   *
   * @throws {ProposalDroppedError | NotLeaderError | BusyError | EntryTooLargeError | ClosedError} If it is surely not in the log.
   * @throws {ProposalUnknownError} If it may be committed, now or later.
   */
  propose(data: Uint8Array): Promise<Applied<R>> {
    if (this.#driver.stopped !== null) return Promise.reject(this.#driver.stopped);
    return new Promise((resolve, reject) => {
      this.#driver.requests.propose(data, { resolve, reject });
      this.#driver.schedule();
    });
  }

  /**
   * As `propose`, by a member whose own storage has failed: it applies nothing any more, so this resolves when the leader has the
   * entry in its log, committed or not. As long as its storage works, a member proposes.
   *
   * @throws {ProposalDroppedError | NotLeaderError | ClosedError} If it is surely not in the log.
   * @throws {ProposalUnknownError} If it may be in the log, now or later.
   */
  async submit(data: Uint8Array): Promise<Position> {
    const { guest } = this.#driver;
    return guest === null ? await this.propose(data) : await guest.submit(data);
  }

  /**
   * Sends `data` to one member beside the log, without a disk or a quorum. The member gets the event `direct`, unless the message is lost.
   *
   * @returns false if nothing was sent: the member is not connected, or is behind.
   */
  sendDirect(to: NodeId, data: Uint8Array): boolean {
    return this.#driver.sendDirect(to, data);
  }

  /**
   * Makes this member's heartbeats and election timeout so many times as long; 1 ends that. It is for an idle group whose owner detects
   * failures in another way. Slow the followers before their leader, and restore the leader's pace as soon as a follower's.
   *
   * @throws {InvalidOptionError} If `factor` is below 1.
   */
  slowDown(factor: number): void {
    if (!(factor >= 1 && Number.isFinite(factor)))
      throw new InvalidOptionError('factor', '1 or more', factor);
    this.#driver.slowDown(factor);
  }

  /** Whether the own storage has failed, and nothing but `submit` works any more. */
  get isGuest(): boolean {
    return this.#driver.guest !== null;
  }

  /**
   * A commit index that a quorum confirmed after this call, from any member: once the own state machine has applied it,
   * a read is linearizable. `policy`: `readIndex` when absent; `lease` needs the option `leaseDriftMax`.
   *
   * @throws {ReadIndexFailedError | NotLeaderError | BusyError} If it was not confirmed; ask again.
   * @throws {InvalidOptionError} If a lease is wanted and there are none.
   */
  readIndex({ policy = 'readIndex' }: { readonly policy?: ReadPolicy } = {}): Promise<Index> {
    if (this.#driver.stopped !== null) return Promise.reject(this.#driver.stopped);
    if (policy === 'lease' && this.#options.leaseDriftMax === null) {
      return Promise.reject(new InvalidOptionError('leaseDriftMax', 'set for a lease', null));
    }
    return new Promise((resolve, reject) => {
      this.#driver.requests.readIndex(policy, (result) => {
        if (typeof result === 'number') resolve(result);
        else reject(result);
      });
      this.#driver.schedule();
    });
  }

  /**
   * Milliseconds, by the clock, since this leader sent the newest heartbeats that a quorum has answered: until the smallest
   * election timeout has passed nobody else leads, unless this leader asked somebody to take over. Infinite on other
   * members, and without the option `leaseDriftMax`, which makes the others keep that promise.
   */
  get quorumAgeMs(): number {
    return this.#driver.stopped === null
      ? this.#driver.requests.quorumAgeMs
      : Number.POSITIVE_INFINITY;
  }

  /**
   * Moves leadership to a voter, from any member; resolves when it is seen to lead.
   *
   * @throws {TransferFailedError} If that did not happen within two election timeouts.
   */
  transferLeadership(target: NodeId): Promise<void> {
    this.#driver.catchUp();
    if (this.#driver.stopped !== null) return Promise.reject(this.#driver.stopped);
    this.#metrics?.transfersTotal.inc();
    const done = this.#driver.requests.transferLeadership(target);
    done.catch(() => this.#metrics?.transferFailuresTotal.inc());
    this.#driver.schedule();
    return done;
  }

  /**
   * Changes who is a member, on the leader: through a joint configuration whenever the voters change, which ends by itself.
   * Resolves with the new configuration when it is committed and applied here. `ifConfigId`: refused when the present
   * configuration is not the one that `status().configId` told.
   *
   * A new member starts with the present voters as `members`, itself not among them; it gets the log as a learner first.
   *
   * @throws {NotLeaderError | ConfigChangeInProgressError | ConfigConflictError | LearnerNotLevelError | InvalidMembershipError | InvalidOptionError | ProposalDroppedError} If nothing has changed.
   * @throws {ProposalUnknownError} If the outcome is not known.
   */
  changeMembership(
    change: MembershipChange,
    { ifConfigId }: { readonly ifConfigId?: Index } = {},
  ): Promise<ClusterConfig> {
    this.#driver.catchUp();
    if (this.#driver.stopped !== null) return Promise.reject(this.#driver.stopped);
    return this.#driver.membership.change(change, ifConfigId ?? null);
  }

  /** Adds a member that gets the log and has no vote, see `changeMembership`. */
  addLearner(id: NodeId, address: string): Promise<ClusterConfig> {
    return this.changeMembership({ add: { [id]: address } });
  }

  /** Makes a learner that has caught up a voter, see `changeMembership`. */
  promote(id: NodeId): Promise<ClusterConfig> {
    return this.changeMembership({ promote: [id] });
  }

  /** Removes a member; a leader that removes itself steps down when that is committed, see `changeMembership`. */
  removeMember(id: NodeId): Promise<ClusterConfig> {
    return this.changeMembership({ remove: [id] });
  }

  /**
   * Removes the other voter of a pair, and all learners, without a quorum. No committed entry is lost. The former members are refused
   * until they join again with an empty log. Never call it on both voters: that makes two clusters.
   *
   * @throws {InvalidMembershipError} If this member and `id` are not the only two voters.
   * @throws {ProposalUnknownError} If the outcome is not known.
   */
  declareGone(id: NodeId): Promise<ClusterConfig> {
    this.#driver.catchUp();
    if (this.#driver.stopped !== null) return Promise.reject(this.#driver.stopped);
    return this.#driver.membership.declareGone(id);
  }

  /** What this member knows now; read from memory, at any time, also after it has stopped. */
  status(): RaftStatus {
    return this.#driver.status();
  }

  /**
   * Takes a snapshot of everything that is applied now, unless there is one; resolves when it is durable.
   *
   * @throws {SnapshotUnavailableError} If there is no place for snapshots, the state machine has none, or none just now.
   */
  snapshot(): Promise<SnapshotMeta> {
    return this.#driver.snapshot();
  }

  /**
   * Highest index that `compact` may remove: applied here, and, unless a snapshot can be sent instead, held by every member.
   */
  get compactableIndex(): Index {
    return this.#driver.compactionLimit.index;
  }

  /**
   * Forgets the log up to `index`, or up to what is allowed; returns up to where. The caller's state is durable there, by
   * itself or in a snapshot. A state machine that gets snapshots by policy need not call it.
   */
  compact(index: Index): Promise<Index> {
    return this.#driver.compact(index);
  }

  /** Leaves at once, without handing leadership over; what waits is rejected. */
  close(): Promise<void> {
    return this.#driver.close();
  }
}
