import type { CheckpointPosition } from '@raftwall/flow-table';
import type { Clock, Logger } from '../../base/ports.ts';

/** Where the table's durable form is written; `Checkpoint` of `@raftwall/flow-table`. */
interface CheckpointStore {
  /** @param mayPause Returns whether the write may pause now. */
  write(position: CheckpointPosition, mayPause: () => boolean): Promise<unknown>;
  /** Discards the checkpoint on disk, before the table is replaced. */
  restart(): Promise<void>;
}

/** How far the checkpoint on disk may lag behind the log. A round is one write of the checkpoint. */
export interface CheckpointerOptions {
  /** The interval at which to check whether a round is due, in milliseconds. */
  readonly lookIntervalMs: number;
  /** A round is due when the log has grown by this much. That bounds the replay at a restart, and the size of the log. */
  readonly logBytesMax: number;
  /** The longest time between rounds. A flow that changes often in that time is written once, and a short-lived one not at all. */
  readonly intervalMsMax: number;
}

/** 64 MiB are about a million operations, and a second of replay. Writing a flow costs several times as much as replaying it. */
export const checkpointerDefaults: CheckpointerOptions = {
  lookIntervalMs: 2_000,
  logBytesMax: 64 * 1024 * 1024,
  intervalMsMax: 300_000,
};

/** Each round writes all elements of the sets, so large sets space the rounds out. */
const metaBytesPerMs = 8;

export interface CheckpointerDependencies {
  readonly store: CheckpointStore;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onFailure: (error: Error) => void;
}

/** Provides the state to write, and compacts the log afterwards. */
export interface CheckpointSource {
  /** The position of the last applied entry. Applied entries are durable in this node's log. */
  readonly position: () => CheckpointPosition;
  /** A running total of the bytes of applied entries. Only differences between two readings have a meaning. */
  readonly appliedBytes: () => number;
  /** The log up to `index` is not needed for a restart any more. */
  readonly compact: (index: number) => Promise<unknown>;
}

/** Writes the table to disk in rounds, and compacts the log after each. After a failure, it writes no further round. */
export class Checkpointer {
  readonly #options: CheckpointerOptions;
  readonly #dependencies: CheckpointerDependencies;
  #source: CheckpointSource | null = null;
  #writtenIndex: number;
  #writtenBytes = 0;
  #metaBytes = 0;
  #writtenAtMs = Number.NEGATIVE_INFINITY;
  #cancel: (() => void) | null = null;
  #round: Promise<void> = Promise.resolve();
  #stopped = false;
  #failed = false;
  /** `replace` is waiting for the current round to end. */
  #isReplacementDue = false;

  /** @param writtenIndex Log index of the checkpoint that is on disk, 0 for none. */
  constructor(
    options: CheckpointerOptions,
    writtenIndex: number,
    dependencies: CheckpointerDependencies,
  ) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#writtenIndex = writtenIndex;
  }

  /** Log index of the newest checkpoint that is on disk. */
  get writtenIndex(): number {
    return this.#writtenIndex;
  }

  start(source: CheckpointSource): void {
    this.#source = source;
    this.#schedule();
  }

  /** Writes a last round, so that a restart has little to replay. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancel?.();
    await this.#round;
    await this.#write();
  }

  /**
   * Lets `fill` replace the table from a snapshot. No round is written meanwhile, and the next one writes the whole table.
   *
   * @throws {Error} If the old checkpoint cannot be discarded, or `fill` fails. No further round is written then.
   */
  async replace(fill: () => Promise<void>): Promise<void> {
    this.#isReplacementDue = true;
    const replaced = this.#round.then(() => this.#replace(fill));
    this.#round = replaced.then(
      () => this.#schedule(),
      () => undefined,
    );
    await replaced;
  }

  /** Stops all further rounds, because the table no longer corresponds to any log index. */
  abandon(): void {
    this.#failed = true;
  }

  async #replace(fill: () => Promise<void>): Promise<void> {
    this.#cancel?.();
    this.#isReplacementDue = false;
    // If `fill` fails, the partly filled table must not be written as a checkpoint.
    this.#failed = true;
    await this.#dependencies.store.restart();
    this.#writtenIndex = 0;
    this.#writtenAtMs = Number.NEGATIVE_INFINITY;
    await fill();
    this.#failed = false;
  }

  #schedule(): void {
    if (this.#stopped || this.#source === null) return;
    this.#cancel?.();
    this.#cancel = this.#dependencies.clock.setTimer(this.#options.lookIntervalMs, () => {
      if (this.#isDue) this.#round = this.#write().then(() => this.#schedule());
      else this.#schedule();
    });
  }

  get #isDue(): boolean {
    const sinceMs = this.#dependencies.clock.nowMs() - this.#writtenAtMs;
    return (
      this.#hasLogGrown ||
      sinceMs >= Math.max(this.#options.intervalMsMax, this.#metaBytes / metaBytesPerMs)
    );
  }

  /** Whether the log has grown by `logBytesMax` since the last round began. */
  get #hasLogGrown(): boolean {
    return this.#source!.appliedBytes() - this.#writtenBytes >= this.#options.logBytesMax;
  }

  /** A round may pause unless a stop, a replacement or the compaction of the log is waiting for it. */
  get #mayPause(): boolean {
    return !this.#stopped && !this.#isReplacementDue && !this.#hasLogGrown;
  }

  async #write(): Promise<void> {
    if (this.#failed || this.#source === null) return;
    const { store, onFailure, logger } = this.#dependencies;
    const position = this.#source.position();
    const { index } = position;
    if (index === this.#writtenIndex) return;
    this.#writtenBytes = this.#source.appliedBytes();
    this.#metaBytes = position.meta.length;
    this.#writtenAtMs = this.#dependencies.clock.nowMs();
    try {
      await store.write(position, () => this.#mayPause);
      this.#writtenIndex = index;
      await this.#source.compact(index);
    } catch (error) {
      this.#failed = true;
      this.#stopped = true;
      logger.error({ err: error }, 'Could not write the checkpoint');
      onFailure(error instanceof Error ? error : new Error(String(error)));
    }
  }
}
