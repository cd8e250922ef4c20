import type { LogId, LogReader } from 'raft-ts';
import type { Clock, Logger } from '../ports.ts';

/** What a firewall has to know of its own disk when it starts without a quorum. Raft stores neither the commit index nor a time. */
export interface Stamp {
  readonly applied: LogId;
  /** When the table last had all flows of the cluster, and under which kernel. null if it never had. */
  readonly synced: { readonly wallMs: number; readonly kernel: string } | null;
  /** The last restore, and the kernel that it has filled. */
  readonly restored?: RestoreRecord & { readonly kernel: string };
}

export interface RestoreRecord {
  /** The log index of the stored table. */
  readonly index: number;
  /** Rows that the kernel has taken, and rows that had closed or expired. */
  readonly written: number;
  readonly ended: number;
  readonly outageSeconds: number;
}

/** A firewall's own disk and wall clock. */
export interface LocalDisk {
  /** As the previous run has left it; null if it is missing or damaged. */
  readonly stamp: Stamp | null;
  readonly log: LogReader;
  /** false if the wall clock may have stood still or gone back since `stamp.synced`. */
  readonly isClockReliable: boolean;
  wallMs(): number;
  /** The last entry that the state machine has applied. */
  applied(): LogId;
  /** Resolves when the stamp is durable. */
  write(stamp: Stamp): Promise<void>;
}

export interface StampKeeperDependencies {
  readonly disk: LocalDisk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly isInSync: () => boolean;
}

/** The least time between two writes. Flows that are newer than the stamp are restored only with a quorum. */
const pauseMs = { urgent: 0, applied: 900, idle: 5_000 } as const;

/** Keeps the stamp on disk up to date. */
export class StampKeeper {
  readonly #kernel: string;
  readonly #dependencies: StampKeeperDependencies;
  #stamp: Stamp;
  #written: Stamp;
  #writtenAtMs = Number.NEGATIVE_INFINITY;
  #urgentIndex = 0;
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
  }

  /** Whether the running kernel has been in sync, under this daemon or an earlier one. */
  get hasFlows(): boolean {
    return this.#stamp.synced?.kernel === this.#kernel;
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

  check(): void {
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
    [this.#written, this.#writtenAtMs] = [this.#stamp, clock.nowMs()];
    this.#writing = disk.write(this.#stamp).catch((err) => {
      if (!this.#hasFailed) logger.error({ err }, 'Could not record the time of the last sync');
      this.#hasFailed = true;
    });
    await this.#writing;
    this.#writing = null;
  }

  #update(): void {
    const { disk, isInSync } = this.#dependencies;
    const applied = disk.applied();
    // After a damaged checkpoint the table is behind the stamp. A lower index would make that table look complete.
    if (applied.index > this.#stamp.applied.index) this.#stamp = { ...this.#stamp, applied };
    if (isInSync())
      this.#stamp = { ...this.#stamp, synced: { wallMs: disk.wallMs(), kernel: this.#kernel } };
  }
}
