import {
  bytesOf,
  deleted,
  Operation,
  rowOf,
  type SetMerge,
  type SetRow,
  type SetTable,
} from '@raftwall/replicator/sets';
import { type LogMark, type SavedChanges, withdrawn } from './change-lines.ts';

/** What is left of the file's limit. */
export interface Capacity {
  elements: number;
  bytes: number;
}

/** One write to the file. */
export interface SaveRound {
  readonly nowMs: number;
  /** With the sequence of the last batch that was sent. */
  readonly mark: LogMark;
  /** The daemon stops, so no change may wait. */
  readonly isLast: boolean;
  /** Each set takes its part from it. */
  readonly capacity: Capacity;
}

const creditBytesMax = 2 * 1024 * 1024;
/** Renewals leave this much of the credit to new elements. */
const reserveBytes = creditBytesMax / 2;
const renewalIntervalMs = 60_000;

/**
 * The saved changes of one set, and the choice of those to save next. Packets can add and renew elements without end, so the changes that
 * only a poll has found need credit. Deletes, and the changes that a program's event has shown, need none.
 */
export class SavedSet {
  readonly merge: SetMerge;
  readonly changes: SavedChanges;
  /** Of `changes`. */
  bytes = 0;
  #creditBytes = creditBytesMax;
  #renewAtMs = 0;
  /** Keys that wait for credit or capacity, oldest first. */
  readonly #waiting = new Set<string>();
  readonly #renewed = new Set<string>();
  #news: SavedChanges = new Map();

  constructor(merge: SetMerge, changes: SavedChanges = new Map()) {
    this.merge = merge;
    this.changes = changes;
    for (const [key, { row }] of changes) {
      merge.changes.restore(key, row);
      this.bytes += bytesOf(key, row);
    }
    merge.changes.touched = new Map(merge.changes.keys().map((key) => [key, true]));
  }

  /** The number of changes that are overdue. Renewals do not count. */
  get backlog(): number {
    return this.#waiting.size;
  }

  get needsCredit(): boolean {
    return this.#creditBytes < creditBytesMax;
  }

  addCredit(bytes: number): void {
    this.#creditBytes = Math.min(creditBytesMax, this.#creditBytes + bytes);
  }

  close(): void {
    this.merge.changes.touched = null;
  }

  /** @returns the changes to append to the file */
  collect(round: SaveRound, isPolled: boolean): SavedChanges {
    const touched = this.merge.changes.touched!;
    this.#news = new Map();
    for (const [key, isByProgram] of touched) this.#classify(key, isByProgram || !isPolled, round);
    touched.clear();
    this.#drain(this.#waiting, 0, round);
    if (round.isLast || round.nowMs >= this.#renewAtMs) {
      this.#renewAtMs = round.nowMs + renewalIntervalMs;
      this.#drain(this.#renewed, reserveBytes, round);
    }
    return this.#news;
  }

  /** An earlier run's change must not undo a newer row if it was committed after all, or if its element has expired. */
  dropOutdated(table: SetTable, id: string, node: string): void {
    const { merge } = this;
    const stored = table.sets.get(id);
    const writer = table.writers.get(node);
    for (const [key, { row, mark }] of this.changes) {
      const changedIndex = stored?.rows.get(key)?.tag ?? stored?.forgottenIndex ?? 0;
      if (changedIndex <= mark.index || !merge.changes.restored.has(key)) continue;
      const wasCommitted = writer?.run === mark.run && writer.sequence >= mark.sequence;
      if (!wasCommitted && !hasExpired(row, performance.now())) continue;
      if (!isSameElement(row, merge.changes.newest(key)!)) continue;
      merge.changes.put(key, undefined);
      merge.onLogged(key);
      this.#forget(key);
    }
  }

  /** From now on, the batches of this run have the restored changes. */
  adopt(last: LogMark): void {
    for (const [key, { row }] of this.changes)
      this.changes.set(key, { row, mark: this.#markOf(key, last) });
  }

  #classify(key: string, isUrgent: boolean, round: SaveRound): void {
    const row = this.merge.changes.combined(key);
    const saved = this.changes.get(key)?.row;
    // An element that loses its declaration is only kept longer.
    if (row === undefined || row.tag === Operation.declare) this.#withdraw(key, round);
    else if (saved && isSameChange(saved, row)) this.#dequeue(key);
    else if (isUrgent || row.tag === Operation.delete) this.#save(key, round);
    else this.#enqueue(key, row, round);
  }

  #enqueue(key: string, row: SetRow, round: SaveRound): void {
    const onDisk = this.changes.get(key)?.row ?? this.merge.logged(key);
    const isReturning = !this.changes.has(key) && row.tag === Operation.add;
    const isKnown = onDisk?.value === row.value && onDisk.expiresMs !== 0 && !isReturning;
    const gainMs = isKnown ? row.expiresMs - onDisk.expiresMs : 0;
    const isRenewal = gainMs > 0 && Number.isFinite(gainMs);
    if (!isRenewal) this.#waiting.add(key);
    else if (gainMs > 2 * renewalIntervalMs && this.#creditBytes > reserveBytes)
      this.#creditBytes -= this.#save(key, round);
    else this.#renewed.add(key);
  }

  #drain(keys: ReadonlySet<string>, keptBytes: number, round: SaveRound): void {
    for (const key of keys) {
      if (this.#creditBytes <= keptBytes && !round.isLast) return;
      const bytes = this.#save(key, round);
      if (bytes === 0) return;
      this.#creditBytes -= bytes;
    }
  }

  /** @returns the size of the change; 0 if the file is full */
  #save(key: string, { capacity, mark }: SaveRound): number {
    const row = this.merge.changes.combined(key)!;
    const bytes = bytesOf(key, row);
    if (!this.changes.has(key)) {
      if (capacity.elements < 1 || capacity.bytes < bytes) {
        this.#renewed.delete(key);
        this.#waiting.add(key);
        return 0;
      }
      capacity.elements -= 1;
      capacity.bytes -= bytes;
    }
    const change = { row, mark: this.#markOf(key, mark) };
    this.#forget(key);
    this.changes.set(key, change);
    this.#news.set(key, change);
    this.bytes += bytes;
    return bytes;
  }

  #withdraw(key: string, { mark, nowMs }: SaveRound): void {
    const saved = this.changes.get(key)?.row;
    if (saved !== undefined && !hasExpired(saved, nowMs))
      this.#news.set(key, { row: rowOf(deleted, withdrawn), mark });
    this.#forget(key);
  }

  #forget(key: string): void {
    this.bytes -= bytesOf(key, this.changes.get(key)?.row);
    this.changes.delete(key);
    this.#dequeue(key);
  }

  #dequeue(key: string): void {
    this.#waiting.delete(key);
    this.#renewed.delete(key);
  }

  #markOf(key: string, last: LogMark): LogMark {
    return this.merge.changes.unsent.has(key) ? { ...last, sequence: last.sequence + 1 } : last;
  }
}

function hasExpired({ expiresMs }: SetRow, nowMs: number): boolean {
  return expiresMs !== 0 && expiresMs <= nowMs;
}

function isSameElement(a: SetRow, b: SetRow): boolean {
  return a.value === b.value && a.expiresMs === b.expiresMs;
}

function isSameChange(a: SetRow, b: SetRow): boolean {
  return isSameElement(a, b) && a.tag === b.tag && a.source === b.source;
}
