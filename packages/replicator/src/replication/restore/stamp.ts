import type { Clock, LocalDisk, Logger, RestoreRecord, Stamp } from '../../base/ports.ts';
import { Alarm } from '../../base/tasks.ts';

export interface StampKeeperDependencies {
  readonly disk: LocalDisk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly isInSync: () => boolean;
}

/** The least time between two writes. Flows that are newer than the stamp are restored only with a quorum. */
const pauseMs = { urgent: 0, applied: 800, idle: 5_000 } as const;

/** Keeps the stamp on disk up to date. */
export class StampKeeper {
  readonly #kernel: string;
  readonly #dependencies: StampKeeperDependencies;
  #stamp: Stamp;
  /** Of the last write that has begun, and of the last that has ended. */
  #written: Stamp;
  #durable: Stamp;
  #writtenAtMs = Number.NEGATIVE_INFINITY;
  #urgentIndex = 0;
  /** null until the first check: a start replays batches before that. */
  #alarm: Alarm | null = null;
  #writing: Promise<void> | null = null;
  #hasFailed = false;

  constructor(kernel: string, dependencies: StampKeeperDependencies) {
    this.#kernel = kernel;
    this.#dependencies = dependencies;
    this.#stamp = dependencies.disk.stamp ?? {
      applied: { index: 0, term: 0 },
      synced: null,
    };
    this.#written = this.#stamp;
    this.#durable = this.#stamp;
  }

  /** Whether the running kernel has been in sync, under this daemon or an earlier one. */
  get hasFlows(): boolean {
    return this.#stamp.synced?.kernel === this.#kernel;
  }

  /** Whether a boot may still restore the saved flows. */
  get namesSaved(): boolean {
    return Boolean(this.#stamp.saved ?? this.#durable.saved);
  }

  /** The saved flows are as current as their pace allows. @param isWhole false if they may lack a delete */
  noteSaved(isWhole: boolean): void {
    const isNews = this.#stamp.saved?.isWhole !== isWhole;
    const saved = { wallMs: this.#dependencies.disk.wallMs(), kernel: this.#kernel, isWhole };
    this.#stamp = { ...this.#stamp, saved };
    if (isNews) void this.flush();
  }

  noteRestored(record: RestoreRecord): Promise<void> {
    this.#stamp = { ...this.#stamp, restored: { ...record, kernel: this.#kernel } };
    return this.flush();
  }

  /** The entry at this index must not wait for the next regular write: it may be a ban. */
  hurry(index: number): void {
    this.#urgentIndex = index;
    // The entry is still being applied.
    queueMicrotask(() => this.check());
  }

  /** A batch is being applied. Its flows have waited for it, and must not wait for the next check too. */
  noteFlows(): void {
    this.#alarm?.set(
      Math.max(this.#writtenAtMs + pauseMs.applied, this.#dependencies.clock.nowMs()) + 2,
    );
  }

  stop(): void {
    this.#alarm?.stop();
  }

  check(): void {
    this.#alarm ??= new Alarm(this.#dependencies.clock, () => this.check());
    this.#update();
    if (this.#writing !== null || this.#stamp === this.#written) return;
    const { index } = this.#written.applied;
    const hasApplied = this.#stamp.applied.index > index;
    const change = hasApplied ? (this.#urgentIndex > index ? 'urgent' : 'applied') : 'idle';
    if (this.#dependencies.clock.nowMs() - this.#writtenAtMs >= pauseMs[change])
      void this.flush().then(() => this.check());
  }

  /** Never rejects: an old stamp only makes the next restore smaller. */
  async flush(): Promise<void> {
    while (this.#writing !== null) await this.#writing;
    this.#update();
    if (this.#stamp === this.#written) return;
    const { disk, clock, logger } = this.#dependencies;
    const isUrgent = this.#urgentIndex > this.#written.applied.index;
    [this.#written, this.#writtenAtMs] = [this.#stamp, clock.nowMs()];
    this.#writing = disk.write(this.#stamp, isUrgent).catch((err) => {
      if (!this.#hasFailed) logger.error({ err }, 'Could not record the time of the last sync');
      this.#hasFailed = true;
    });
    await this.#writing;
    this.#writing = null;
    this.#durable = this.#written;
  }

  #update(): void {
    const { disk, isInSync } = this.#dependencies;
    const applied = disk.applied();
    // After a damaged checkpoint the table is behind the stamp. A lower index would make that table look complete.
    if (applied.index > this.#stamp.applied.index) this.#stamp = { ...this.#stamp, applied };
    if (!isInSync()) return;
    const { saved: _, ...stamp } = this.#stamp;
    this.#stamp = { ...stamp, synced: { wallMs: disk.wallMs(), kernel: this.#kernel } };
  }
}
