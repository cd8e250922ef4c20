import type { NodeId } from '../core/types.ts';
import { ClosedError, NotLeaderError, ReadIndexFailedError } from '../errors.ts';
import type { Applied } from '../node/proposal-table.ts';
import type { RaftNode } from '../node/raft-node.ts';
import type { RaftStatus } from '../node/status.ts';
import { encodeCommand } from './json-state-machine.ts';

/** One member of a cluster, as `openNode` returns it. */
export class Replica<Command, Result> {
  /** For changes of membership, transfers of leadership and events. Its `propose` takes bytes: use the one of this class. */
  readonly raft: RaftNode<Result | undefined>;
  readonly #readTimeoutMs: number;
  /** Ends each wait of `#until` with an error. */
  readonly #waits = new Set<(error: Error) => void>();
  #stopped: Error | null = null;

  /** @internal */
  constructor(raft: RaftNode<Result | undefined>, readTimeoutMs: number) {
    this.raft = raft;
    this.#readTimeoutMs = readTimeoutMs;
    raft.once('failed', (error) => this.#stop(error));
    raft.once('storageFailed', (error) => this.#stop(error));
  }

  /**
   * Resolves with the leader's id as soon as this member knows one. That needs a majority of the members to be running.
   *
   * @throws {NotLeaderError} If `timeoutMs` is given, and there is no leader within that time.
   */
  waitForLeader(timeoutMs?: number): Promise<NodeId> {
    return this.#until('leader', () => this.status().leader, timeoutMs, new NotLeaderError(null));
  }

  /**
   * Has every member apply `command`, a JSON value. It resolves when this member has applied it, with the result of `apply`.
   *
   * @throws {NotLeaderError | ProposalDroppedError | BusyError | EntryTooLargeError | ClosedError} If no member will apply it.
   * @throws {TypeError} If JSON would change it.
   * @throws {ProposalUnknownError} If it may be applied, now or later.
   */
  async propose(command: Command): Promise<Applied<Result>> {
    return (await this.raft.propose(encodeCommand(command))) as Applied<Result>;
  }

  /**
   * Calls `query` when this member has applied every command that any member acknowledged before this call: a linearizable read.
   *
   * @throws {ReadIndexFailedError | NotLeaderError | BusyError | ClosedError} If `query` was not called.
   */
  async read<Value>(query: () => Value): Promise<Value> {
    const index = await this.raft.readIndex();
    const reached = () => (this.status().appliedIndex >= index ? index : null);
    const tooLate = new ReadIndexFailedError('this member is behind the leader');
    await this.#until('applied', reached, this.#readTimeoutMs, tooLate);
    return query();
  }

  /** What this member knows now: its role, the leader, and the other members. */
  status(): RaftStatus {
    return this.raft.status();
  }

  /** Stops this member and closes its files. Calls that still wait are rejected. */
  close(): Promise<void> {
    this.#stop(new ClosedError());
    return this.raft.close();
  }

  #stop(error: Error): void {
    this.#stopped ??= error;
    for (const fail of this.#waits) fail(error);
  }

  /** Resolves with the first value of `find` that is not null. It looks now, and at each `event`. */
  async #until<Value>(
    event: 'leader' | 'applied',
    find: () => Value | null,
    timeoutMs: number | undefined,
    timeoutError: Error,
  ): Promise<Value> {
    if (this.#stopped !== null) throw this.#stopped;
    const present = find();
    if (present !== null) return present;
    return await new Promise<Value>((resolve, reject) => {
      const end = (): void => {
        clearTimeout(timer);
        stopListening();
        this.#waits.delete(fail);
      };
      const fail = (error: Error): void => {
        end();
        reject(error);
      };
      const timer = timeoutMs === undefined ? undefined : setTimeout(fail, timeoutMs, timeoutError);
      const stopListening = this.raft.on(event, () => {
        const found = find();
        if (found === null) return;
        end();
        resolve(found);
      });
      this.#waits.add(fail);
    });
  }
}
