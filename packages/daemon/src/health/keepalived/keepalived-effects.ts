import type { KeepalivedProcess, TrackFile } from '@raftwall/keepalived';
import { opensTrackFile, type VrrpScript } from '@raftwall/keepalived/conf';
import type { FileAccessCounter } from '@raftwall/netlink';

export interface KeepalivedEffectsDependencies {
  readonly file: Pick<TrackFile, 'reads' | 'announce'>;
  readonly accesses: Pick<FileAccessCounter, 'take'>;
  readonly process: Pick<KeepalivedProcess, 'pid' | 'scriptActivity'>;
  /** Whether the installed keepalived is known to disable this script. */
  readonly isRefused: (script: VrrpScript) => Promise<boolean>;
}

/** For a start or a reload of keepalived, and for a busy machine. */
const patienceMs = 4_000;
/** A longer pause between two polls may have stopped keepalived too. */
const stepMsMax = 1_000;
/** At every second poll. */
const announcementMs = 900;

/** Something that is expected again and again. */
class Heartbeat {
  isMissing = false;
  #silentMs = 0;

  /** It takes two beats to return, because one may come from an operator's `cat`. */
  note(isSeen: boolean, elapsedMs: number, intervalMs: number): void {
    const limitMs = intervalMs + patienceMs;
    if (isSeen && this.#silentMs < limitMs) this.isMissing = false;
    this.#silentMs = isSeen ? 0 : this.#silentMs + elapsedMs;
    this.isMissing ||= this.#silentMs >= limitMs;
  }
}

/** Observes whether the running keepalived reads a track file and runs its liveness script. It needs no privileges. */
export class KeepalivedEffects {
  readonly #dependencies: KeepalivedEffectsDependencies;
  #reads = new Heartbeat();
  #runs = new Heartbeat();
  #loaded: { readonly script: VrrpScript; isRefused: boolean } | null = null;
  #last = { atMs: 0, ownReads: 0, pid: null as number | null };
  #activity: number | null = null;
  #announcement: 'none' | 'pending' | 'done' = 'none';
  #announcedAtMs = Number.NEGATIVE_INFINITY;

  constructor(dependencies: KeepalivedEffectsDependencies) {
    this.#dependencies = dependencies;
  }

  get ignoresFile(): boolean {
    return this.#reads.isMissing;
  }

  /** The name of the liveness script, if keepalived does not run it. */
  get idleScript(): string | null {
    return this.#runs.isMissing ? (this.#loaded?.script.name ?? null) : null;
  }

  /**
   * Call it twice a second.
   * @param isWorking keepalived runs, and does not hang.
   * @param script The liveness script in keepalived.conf.
   */
  poll(isWorking: boolean, script: VrrpScript | undefined, nowMs: number): void {
    const { file, accesses, process } = this.#dependencies;
    const [last, seen] = [this.#last, accesses.take()];
    this.#last = { atMs: nowMs, ownReads: file.reads, pid: process.pid };
    if (!isWorking || process.pid !== last.pid) {
      [this.#reads, this.#runs, this.#loaded] = [new Heartbeat(), new Heartbeat(), null];
      return;
    }
    const elapsedMs = Math.min(nowMs - last.atMs, stepMsMax);
    if (seen !== null) {
      const isRead = seen.reads > file.reads - last.ownReads;
      // On a busy machine, keepalived reads the file before this process learns that its announcement is done.
      if (isRead || this.#announcement === 'done') this.#reads.note(isRead, elapsedMs, stepMsMax);
    }
    const isOpened = seen && seen.bareOpens > 0;
    this.#follow(script, isOpened === true);
    const hasRun = this.#hasRun(isOpened);
    if (hasRun !== null) this.#runs.note(hasRun, elapsedMs, script?.intervalMs ?? 0);
    const isDue = nowMs - this.#announcedAtMs >= announcementMs;
    if (isDue && this.#announcement !== 'pending') void this.#announce(nowMs);
  }

  /** After an update of keepalived.conf, the older script goes on until the reload. */
  #follow(script: VrrpScript | undefined, isOpened: boolean): void {
    const before = this.#loaded?.script;
    if (script === before) return;
    if (script === undefined) {
      [this.#runs, this.#loaded] = [new Heartbeat(), null];
      return;
    }
    if (before && !opensTrackFile(before) && opensTrackFile(script) && !isOpened) return;
    const loaded = { script, isRefused: false };
    this.#loaded = loaded;
    void this.#dependencies.isRefused(script).then((isRefused) => {
      loaded.isRefused = isRefused;
    });
  }

  /** A script that does not open the file shows only as a child of keepalived, like the operator's scripts. Null: unknown. */
  #hasRun(isOpened: boolean | null): boolean | null {
    if (this.#loaded === null) return null;
    if (opensTrackFile(this.#loaded.script)) return isOpened;
    const before = this.#activity;
    this.#activity = this.#dependencies.process.scriptActivity();
    return this.#activity === null ? null : this.#activity !== before && !this.#loaded.isRefused;
  }

  async #announce(nowMs: number): Promise<void> {
    this.#announcedAtMs = nowMs;
    this.#announcement = 'pending';
    this.#announcement = (await this.#dependencies.file.announce()) ? 'done' : 'none';
  }
}
