import type { TrackFile } from '@raftwall/keepalived';
import { type ReadinessSink, TrackAge } from '@raftwall/replicator';

export interface TrackFileReadinessOptions {
  /** This node carries the traffic, and VRRP is to keep its opinion of it while it starts (rule V3). */
  readonly keepsValue: boolean;
  /** Pause between two signs of life. */
  readonly signOfLifeMs: number;
  /** A start that takes longer is no sign of life any more. */
  readonly deadlineMs: number;
}

export interface TrackFileReadinessDependencies {
  readonly file: TrackFile;
  /** Whether a failure of the liveness script only lowers the priority. If not, the file is always fresh. */
  readonly mayAge: () => boolean;
}

/**
 * keepalived's track file. The replicator writes it when the storage is open and the log replayed, which may take many seconds; until
 * then a MASTER keeps its rank, and any other firewall has the lowest.
 */
export class TrackFileReadiness implements ReadinessSink {
  readonly #file: TrackFile;
  readonly #mayAge: () => boolean;
  #starting: NodeJS.Timeout | null;
  #error: Error | null = null;

  constructor(options: TrackFileReadinessOptions, dependencies: TrackFileReadinessDependencies) {
    const { file } = dependencies;
    this.#file = file;
    this.#mayAge = dependencies.mayAge;
    const ageMs = options.keepsValue ? TrackAge.ahead : TrackAge.old;
    const sinceMs = performance.now();
    const signLife = (): void => {
      if (performance.now() - sinceMs >= options.deadlineMs) this.stopStarting();
      else this.#attempt(() => file.renew(this.#mayAge() ? ageMs : 0));
    };
    this.#starting = setInterval(signLife, options.signOfLifeMs);
    this.#attempt(() => file.set(options.keepsValue ? file.value() : 0));
    signLife();
  }

  get value(): 0 | 1 | 2 {
    return this.#file.value();
  }

  set(value: 0 | 1 | 2): void {
    this.stopStarting();
    this.#write(() => this.#file.set(value));
  }

  renew(ageMs = 0): void {
    this.#write(() => this.#file.renewInBackground(this.#mayAge() ? ageMs : 0));
  }

  /** Why the last write failed; null if it succeeded. */
  get error(): Error | null {
    return this.#error;
  }

  /** From now on the file is somebody else's. */
  stopStarting(): void {
    if (this.#starting !== null) clearInterval(this.#starting);
    this.#starting = null;
  }

  #write(action: () => void): void {
    try {
      action();
      this.#error = null;
    } catch (error) {
      this.#error = error as Error;
      throw error;
    }
  }

  #attempt(action: () => void): void {
    try {
      this.#write(action);
    } catch {
      // `error` has it, and the health check reports it when the node is up.
    }
  }
}
