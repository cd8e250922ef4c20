import type { CheckpointPosition } from '@raftwall/flow-table';
import type { Clock, Logger } from '../ports.ts';

/** Where the table's durable form is written; `Checkpoint` of `@raftwall/flow-table`. */
interface CheckpointStore {
  /** @param mayPause Whether the round may take its time now. */
  write(position: CheckpointPosition, mayPause: () => boolean): Promise<unknown>;
  /** Forgets what is on disk: the table is about to be another one. */
  restart(): Promise<void>;
}

/** How much may lie behind the checkpoint that is on disk. */
export interface CheckpointerOptions {
  /** Pause between two looks at whether a round is due, in milliseconds. */
  readonly lookIntervalMs: number;
  /** A round is due when the log has grown by so much: it bounds what a restart replays and what of the log is kept. */
  readonly logBytesMax: number;
  /** And after so long at the latest. What changes often meanwhile is written once, what comes and goes not at all. */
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

/** What is written, and the log that is cut behind it. */
export interface CheckpointSource {
  /** What is applied now; applied entries are durable in the own log (rule T4). */
  readonly position: () => CheckpointPosition;
  /** Bytes of all entries that were ever applied here, only to be compared with another moment's. */
  readonly appliedBytes: () => number;
  /** The log up to `index` is not needed for a restart any more. */
  readonly compact: (index: number) => Promise<unknown>;
}

/** Writes the table to disk in rounds and lets the log be cut behind each. The first failure is the last round. */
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
  /** Another table waits for the end of the present round. */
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
   * Has the table filled anew (rule T5): no round is written while `fill` runs, and the next one writes all of it.
   *
   * @throws {Error} What kept the disk from forgetting or `fill` from filling; nothing is written any more then.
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

  /** What is applied belongs to no index any more: nothing is written from now on. */
  abandon(): void {
    this.#failed = true;
  }

  async #replace(fill: () => Promise<void>): Promise<void> {
    this.#cancel?.();
    this.#isReplacementDue = false;
    // Half a table must never be taken for a whole one.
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

  /** By all that it may, since the last round began. */
  get #hasLogGrown(): boolean {
    return this.#source!.appliedBytes() - this.#writtenBytes >= this.#options.logBytesMax;
  }

  /** Nobody waits for the present round, nor does the log, which is cut behind it. */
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
