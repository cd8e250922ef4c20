import { type SetMerge, type SetTable, setId, setLimits } from '@raftwall/replicator/sets';
import { messageOf } from '../../runtime/failure-text.ts';
import { MirroredFile, type MirroredRecord } from '../../storage/mirrored-file.ts';
import { applyLine, encodeLines, type LogMark, type SavedChanges } from './change-lines.ts';
import { type Capacity, SavedSet } from './saved-set.ts';

interface ChangingSet {
  readonly id: string;
  readonly merge: SetMerge;
  readonly isPolled: boolean;
}

export interface ChangeSource {
  readonly node: string;
  readonly replicas: readonly ChangingSet[];
  /** With the sequence of the last batch that was sent. */
  readonly mark: LogMark;
  /** Changes are not being committed. */
  readonly isStalled: boolean;
  warn(message: string): void;
}

/** Call `check` this often. A write costs a page of 4 KiB in the file and in its copy, which is up to 1.8 GB a day. */
export const saveIntervalMs = 400;
/** For all sets together. With the encoding and the rewrites of both files, it is about 1.2 GB a day. */
const creditBytesPerMs = 1.6;
/** A boot without a quorum has a commit only when `last-sync` names it, so the file stays for this long. */
const keptMs = 1_000;
const retryMs = 5_000;
const clockStepMsMin = 1_000;
/** Twice the lines of `setLimits`, if each change has its own. */
const fileLimits = { bytesMax: 256 * 1024 * 1024, reserveBytes: 64 * 1024 };

/** Keeps the changes of the sets on this firewall's disk while they cannot be committed. */
export class ChangeStore {
  readonly #file: MirroredFile;
  readonly #source: ChangeSource;
  /** From the last run, for sets that are not configured yet. Both maps are by id. */
  readonly #unclaimed = new Map<string, SavedChanges>();
  readonly #sets = new Map<string, SavedSet>();
  #needsRewrite: boolean;
  /** The file is rewritten when it has doubled. */
  #rewriteAtBytes = 0;
  #writing: Promise<void> | null = null;
  #error: string | null = null;
  #retryAtMs = 0;
  #stalledAtMs = Number.NEGATIVE_INFINITY;
  #creditedAtMs = performance.now();
  #wallOffsetMs = Date.now() - performance.now();

  constructor(path: string, source: ChangeSource) {
    this.#file = new MirroredFile(path, fileLimits);
    this.#source = source;
    const { records, damage, isWhole } = this.#file.read();
    for (const line of records) applyLine(line, this.#unclaimed);
    if (damage !== null && isWhole)
      source.warn(`${damage}. The other file has all changes of sets`);
    else if (damage !== null)
      source.warn(
        `${damage}. Changes of sets that were made without a quorum may be lost. Check the sets, and repeat the missing changes`,
      );
    this.#needsRewrite = this.#file.exists;
  }

  /** Gives a new merge the changes that the last run has saved. @returns the type that the set had; empty if there are none */
  restore(name: string, merge: SetMerge): string {
    const start = setId(name, '');
    for (const [id, changes] of this.#unclaimed) {
      if (!id.startsWith(start) || changes.size === 0) continue;
      this.#unclaimed.delete(id);
      this.#sets.set(id, new SavedSet(merge, changes));
      return id.slice(start.length);
    }
    return '';
  }

  onTable(table: SetTable, isCaughtUp: boolean): void {
    for (const [id, set] of this.#sets) {
      set.dropOutdated(table, id, this.#source.node);
      if (isCaughtUp) set.adopt(this.#source.mark);
    }
    if (!isCaughtUp || !this.#file.exists) return;
    this.#unclaimed.clear();
    this.#needsRewrite = true;
    void this.check();
  }

  /** Why changes of this set are on no disk. */
  troubleOf(id: string): string | undefined {
    const set = this.#sets.get(id);
    if (set === undefined || set.merge.changes.isEmpty) return undefined;
    if (this.#error !== null) return this.#error;
    return set.backlog > 0 ? 'they are too many' : undefined;
  }

  /** Never rejects. */
  async check(): Promise<void> {
    if (this.#writing === null) await this.#run(false);
  }

  /** Saves every uncommitted change, before the thread exits. */
  async flush(): Promise<void> {
    while (this.#writing !== null) await this.#writing;
    this.#retryAtMs = 0;
    await this.#run(true);
  }

  async #run(isLast: boolean): Promise<void> {
    this.#writing = this.#update(isLast).then(
      () => {
        this.#error = null;
      },
      (error) => this.#onError(error),
    );
    await this.#writing;
    this.#writing = null;
  }

  #onError(error: unknown): void {
    if (this.#error === null)
      this.#source.warn(`Could not save the uncommitted changes of sets: ${messageOf(error)}`);
    this.#error = `the disk reports ${(error as NodeJS.ErrnoException).code ?? 'an error'}`;
    this.#needsRewrite = true;
  }

  async #update(isLast: boolean): Promise<void> {
    const { isStalled, replicas } = this.#source;
    const hasChanges = replicas.some(({ merge }) => !merge.changes.isEmpty);
    if (isStalled) this.#stalledAtMs = performance.now();
    if (isStalled || (isLast && hasChanges)) await this.#write(this.#collect(isLast));
    else if (!isLast && performance.now() < this.#stalledAtMs + keptMs) await this.#write([]);
    else if (hasChanges && this.#hasSaved) await this.#write(this.#collect(false));
    else await this.#close();
  }

  get #hasSaved(): boolean {
    return [...this.#sets.values()].some(({ changes }) => changes.size > 0);
  }

  /** @returns the new lines */
  #collect(isLast: boolean): MirroredRecord[] {
    const { replicas, mark } = this.#source;
    const nowMs = performance.now();
    this.#follow(replicas);
    const debtors = [...this.#sets.values()].filter(({ needsCredit }) => needsCredit);
    for (const set of debtors)
      set.addCredit(((nowMs - this.#creditedAtMs) * creditBytesPerMs) / debtors.length);
    this.#creditedAtMs = nowMs;
    const round = { nowMs, mark, isLast, capacity: this.#capacity };
    return replicas.flatMap(({ id, isPolled }) =>
      encodeLines(id, this.#sets.get(id)!.collect(round, isPolled)),
    );
  }

  /** A set loses its changes when it leaves the configuration or gets another type. */
  #follow(replicas: readonly ChangingSet[]): void {
    for (const [id, set] of this.#sets) {
      if (replicas.some((it) => it.id === id && it.merge === set.merge)) continue;
      this.#sets.delete(id);
      this.#needsRewrite ||= set.changes.size > 0;
    }
    for (const { id, merge } of replicas)
      if (!this.#sets.has(id)) this.#sets.set(id, new SavedSet(merge));
  }

  get #capacity(): Capacity {
    const capacity: Capacity = { ...setLimits };
    for (const { changes, bytes } of this.#sets.values()) {
      capacity.elements -= changes.size;
      capacity.bytes -= bytes;
    }
    return capacity;
  }

  /** On a full disk a rewrite fails, but the reserve of the file still takes the new lines. */
  async #write(lines: readonly MirroredRecord[]): Promise<void> {
    const file = this.#file;
    const wallOffsetMs = Date.now() - performance.now();
    const hasClockStepped = Math.abs(wallOffsetMs - this.#wallOffsetMs) > clockStepMsMin;
    this.#needsRewrite ||= hasClockStepped && file.exists;
    this.#needsRewrite ||= lines.length > 0 && file.bytes >= this.#rewriteAtBytes;
    if (lines.length > 0 && file.exists) await file.append(lines).catch(() => {});
    if (this.#needsRewrite && performance.now() >= this.#retryAtMs) {
      this.#retryAtMs = performance.now() + retryMs;
      this.#needsRewrite = false;
      await file.replace(this.#allLines);
      this.#wallOffsetMs = wallOffsetMs;
      this.#rewriteAtBytes = file.bytes + Math.max(file.bytes, fileLimits.reserveBytes);
      if (file.error === null) this.#retryAtMs = 0;
    }
    if (file.error !== null) throw file.error;
  }

  get #allLines(): MirroredRecord[] {
    const claimed = [...this.#sets].map(([id, { changes }]) => [id, changes] as const);
    return [...this.#unclaimed, ...claimed].flatMap(([id, changes]) => encodeLines(id, changes));
  }

  async #close(): Promise<void> {
    for (const set of this.#sets.values()) set.close();
    this.#sets.clear();
    this.#needsRewrite = false;
    this.#rewriteAtBytes = 0;
    if (this.#file.exists) await this.#file.remove();
  }
}
