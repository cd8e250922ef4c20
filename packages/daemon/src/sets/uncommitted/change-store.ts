import { type SetMerge, type SetTable, setId, setLimits } from '@raftwall/replicator/sets';
import { messageOf } from '../../runtime/failure-text.ts';
import { ChangeFile } from './change-file.ts';
import { encodeLines, type LogMark, type SavedChanges } from './change-lines.ts';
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

/** Call `check` this often. A write costs a page of 4 KiB, which is up to 0.9 GB a day. */
export const saveIntervalMs = 400;
/** For all sets together. With the encoding and the rewrites of the file, it is about 0.6 GB a day. */
const creditBytesPerMs = 1.6;
/** A boot without a quorum has a commit only when `last-sync` names it, so the file stays for this long. */
const keptMs = 1_000;
const retryMs = 5_000;
const clockStepMsMin = 1_000;

/** Keeps the changes of the sets on this firewall's disk while they cannot be committed. */
export class ChangeStore {
  readonly #file: ChangeFile;
  readonly #source: ChangeSource;
  /** From the last run, for sets that are not configured yet. Both maps are by id. */
  readonly #unclaimed: Map<string, SavedChanges>;
  readonly #sets = new Map<string, SavedSet>();
  #needsRewrite: boolean;
  #writing: Promise<void> | null = null;
  #error: string | null = null;
  #retryAtMs = 0;
  #stalledAtMs = Number.NEGATIVE_INFINITY;
  #creditedAtMs = performance.now();
  #wallOffsetMs = Date.now() - performance.now();

  constructor(path: string, source: ChangeSource) {
    this.#file = new ChangeFile(path);
    this.#source = source;
    this.#unclaimed = this.#file.read((message) => source.warn(message));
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
    if (this.#writing === null && performance.now() >= this.#retryAtMs) await this.#run(false);
  }

  /** Saves every uncommitted change, before the thread exits. */
  async flush(): Promise<void> {
    while (this.#writing !== null) await this.#writing;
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
    this.#retryAtMs = performance.now() + retryMs;
  }

  async #update(isLast: boolean): Promise<void> {
    const { isStalled, replicas } = this.#source;
    const hasChanges = replicas.some(({ merge }) => !merge.changes.isEmpty);
    if (isStalled) this.#stalledAtMs = performance.now();
    if (isStalled || (isLast && hasChanges)) await this.#write(this.#collect(isLast));
    else if (!isLast && performance.now() < this.#stalledAtMs + keptMs) await this.#write('');
    else if (hasChanges && this.#hasSaved) await this.#write(this.#collect(false));
    else await this.#close();
  }

  get #hasSaved(): boolean {
    return [...this.#sets.values()].some(({ changes }) => changes.size > 0);
  }

  /** @returns the new lines */
  #collect(isLast: boolean): string {
    const { replicas, mark } = this.#source;
    const nowMs = performance.now();
    this.#follow(replicas);
    const debtors = [...this.#sets.values()].filter(({ needsCredit }) => needsCredit);
    for (const set of debtors)
      set.addCredit(((nowMs - this.#creditedAtMs) * creditBytesPerMs) / debtors.length);
    this.#creditedAtMs = nowMs;
    const round = { nowMs, mark, isLast, capacity: this.#capacity };
    return replicas
      .map(({ id, isPolled }) => encodeLines(id, this.#sets.get(id)!.collect(round, isPolled)))
      .join('');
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

  async #write(lines: string): Promise<void> {
    const wallOffsetMs = Date.now() - performance.now();
    const hasClockStepped = Math.abs(wallOffsetMs - this.#wallOffsetMs) > clockStepMsMin;
    this.#needsRewrite ||= hasClockStepped && this.#file.exists;
    if (this.#needsRewrite || !this.#file.canAppend(lines)) {
      this.#needsRewrite = false;
      this.#wallOffsetMs = wallOffsetMs;
      await this.#file.replace(this.#allLines);
    } else if (lines !== '') await this.#file.append(lines);
  }

  get #allLines(): string {
    let lines = '';
    for (const [id, changes] of this.#unclaimed) lines += encodeLines(id, changes);
    for (const [id, { changes }] of this.#sets) lines += encodeLines(id, changes);
    return lines;
  }

  async #close(): Promise<void> {
    for (const set of this.#sets.values()) set.close();
    this.#sets.clear();
    this.#needsRewrite = false;
    if (this.#file.exists) await this.#file.remove();
  }
}
