import { LocalChanges } from './local-changes.ts';
import {
  combinedSource,
  deleted,
  Operation,
  rowOf,
  type SetElement,
  type SetRow,
  Source,
} from './set-row.ts';
import type { StoredSet } from './set-table.ts';

/** An element as the kernel has it. Its expiry is by this machine's monotonic clock. */
export interface Reading extends SetElement {
  /** How far `expiresMs` may be off. */
  readonly errorMs: number;
  /** The last dump that has shown it. */
  seenIn?: object;
}

/** How the kernel's set relates to the log when the two are merged. */
export interface Origin {
  /**
   * - `same`: this very set was in sync before.
   * - `reloaded`: the set was created again since, in the same boot.
   * - `booted`: its elements may come from a saved ruleset of any age.
   */
  readonly kind: 'same' | 'reloaded' | 'booted';
  /** The kernel had all changes up to this log index. */
  readonly index: number;
}

export interface SetDifferences {
  readonly missing: number;
  readonly extra: number;
  readonly different: number;
}

/** A smaller change of an expiry is not replicated. */
const toleranceMs = 300;
/** This kernel's expiry and the log's may differ by so much. */
const expiryErrorMs = 2_000;

/**
 * The three-way merge of one set (docs/internals/sets.md). A difference between the kernel and `known` is a local change, and goes to the
 * log. A difference between the log and `known` is another firewall's, and goes to the kernel. It does no I/O.
 */
export class SetMerge {
  /** The kernel's elements as last read or written. */
  readonly known = new Map<string, Reading>();
  /** The keys that may need a write, in log order. */
  readonly dirty = new Set<string>();
  readonly changes: LocalChanges = new LocalChanges();
  /** The cluster's clock minus the local one. */
  offsetMs = 0;
  #stored: StoredSet | null = null;
  /** Keys to delete from the kernel although the log has no delete for them. */
  readonly #stale = new Set<string>();

  /** The table may lack elements that were sent. */
  #hasRefused = false;

  get hasUnsent(): boolean {
    return this.changes.unsent.size > 0;
  }

  get isSettled(): boolean {
    return this.changes.isEmpty && this.dirty.size === 0;
  }

  isPending(key: string): boolean {
    return this.changes.newest(key) !== undefined;
  }

  /** Marks a known element as seen. @returns whether the dump shows nothing new of it */
  confirm(key: string, reading: Reading, dump: object): boolean {
    const before = this.known.get(key);
    if (before === undefined) return false;
    before.seenIn = dump;
    return isAlike(before, reading, before.errorMs + reading.errorMs);
  }

  /** A dump or an event shows the element. */
  see(key: string, reading: Reading, nowMs: number, source: number = Source.runTime): void {
    const before = this.known.get(key);
    if (before !== undefined && isAlike(before, reading, before.errorMs + reading.errorMs)) return;
    this.known.set(key, reading);
    const isNew = before === undefined || (before.expiresMs < nowMs && !this.dirty.has(key));
    if (isNew) this.note(key, reading, Operation.add, source);
    else this.note(key, reading, isLonger(reading, before) ? Operation.extend : Operation.change);
  }

  /**
   * The event of an own write. That may have overwritten a program's change, whose event came just before. Or the kernel has deleted another
   * element than the intended one. Both are repaired, and neither goes to the log.
   */
  onEcho(key: string, reading: Reading | null): void {
    if (!this.isPending(key) && !(reading === null && this.known.has(key))) return;
    this.wrote(key, reading);
    this.dirty.add(key);
  }

  /** The kernel no longer has the element. @param last from the event of a delete */
  lose(key: string, nowMs: number, last?: Reading): void {
    const before = this.known.get(key) ?? last;
    if (before === undefined) return;
    this.known.delete(key);
    const unsent = this.changes.unsent.get(key);
    if (!mayHaveExpired(before, nowMs)) {
      this.note(key, deleted, Operation.delete);
      this.changes.allowUndo(key, unsent, nowMs);
    } else if (unsent?.tag === Operation.add && !this.#stored?.rows.has(key))
      this.changes.put(key, undefined);
  }

  /** The log has changed the key. It may forget a delete before the kernel has it. */
  onLogged(key: string): void {
    const row = this.#stored?.rows.get(key);
    if (row === undefined) return;
    if (row.expiresMs === 0) this.#stale.add(key);
    else this.#stale.delete(key);
    this.dirty.add(key);
  }

  /** The set was flushed only to be removed, as fail2ban does when it stops. */
  cancelDeletes(): void {
    this.changes.undoDeletes();
  }

  /** Decides about all differences between `known` and the log, when it is not known which side has changed. @param confirmAbsent checks keys that the dump may have skipped */
  join(
    stored: StoredSet,
    origin: Origin,
    nowMs: number,
    confirmAbsent: (keys: readonly string[]) => readonly string[],
  ): void {
    this.#stored = stored;
    this.#stale.clear();
    const absent = this.#joinRestored(origin, nowMs);
    for (const [key, own] of this.known)
      if (!this.isPending(key)) this.#joinOwn(key, own, origin, nowMs);
    for (const [key, { tag, expiresMs }] of stored.rows) {
      if (this.known.has(key) || this.isPending(key)) continue;
      const leftMs = expiresMs - this.offsetMs - nowMs;
      if (origin.kind === 'same' && tag <= origin.index && leftMs > expiryErrorMs) absent.push(key);
      if (leftMs > 0) this.dirty.add(key);
    }
    for (const key of confirmAbsent(absent)) this.note(key, deleted, Operation.delete);
    for (const key of this.changes.keys()) this.dirty.add(key);
  }

  /** The kernel's set is gone or new. Local changes that the log lacks are kept for the next `join`. */
  leave(): void {
    this.#stored = null;
    this.known.clear();
    this.dirty.clear();
  }

  /** A snapshot has replaced the table. It may have forgotten deletes. */
  replaceStored(stored: StoredSet, index: number): void {
    if (this.#stored === null) return;
    this.#hasRefused = true;
    for (const key of stored.forgottenIndex > index ? this.known.keys() : []) {
      if (this.#stored.rows.has(key) && !stored.rows.has(key)) this.#discard(key);
    }
    this.#stored = stored;
    for (const key of stored.rows.keys()) this.onLogged(key);
  }

  /** Offers the elements again that a full table has refused. @returns their number */
  offerRefused(hasCapacity: boolean, nowMs: number): number {
    if (!this.#hasRefused) return 0;
    let count = 0;
    this.known.forEach((own, key) => {
      if (this.#stored?.rows.has(key) !== false || this.dirty.has(key) || this.isPending(key))
        return;
      if (this.#stale.has(key) || mayHaveExpired(own, nowMs)) return;
      count += 1;
      if (hasCapacity) this.note(key, own, Operation.add);
    });
    this.#hasRefused = count > 0 || !this.isSettled;
    return count;
  }

  /** The next operations for the log. Call `acknowledge` when they are applied. */
  take(countMax: number): ReadonlyMap<string, SetRow> {
    const batch = new Map<string, SetRow>();
    for (const [key, operation] of this.changes.unsent) {
      if (batch.size === countMax) break;
      this.changes.put(key, undefined);
      const row = this.logged(key);
      if (row !== undefined && isRedundant(operation, row)) continue;
      this.changes.markSent(key, operation);
      batch.set(key, this.#shifted(operation, this.offsetMs));
    }
    return batch;
  }

  /** @returns whether the table has all elements that were sent */
  acknowledge(): boolean {
    const keys = this.changes.acknowledge();
    for (const key of keys) this.dirty.add(key);
    const hasAll = keys.every(
      (key) => !this.known.has(key) || this.#stored?.rows.has(key) !== false,
    );
    this.#hasRefused ||= !hasAll;
    return hasAll;
  }

  /** What the kernel needs for a key: an element, `deleted`, or nothing. It expires elements by itself. */
  wanted(key: string, nowMs: number): SetElement | undefined {
    const own = this.known.get(key);
    const row = this.newest(key);
    if (own === undefined) this.#stale.delete(key);
    if (row !== undefined && row.expiresMs > nowMs + toleranceMs)
      return own !== undefined && isAlike(own, row, own.errorMs) ? undefined : row;
    if (own === undefined) return undefined;
    const outlasts =
      row !== undefined && own.expiresMs - own.errorMs > row.expiresMs + 2 * toleranceMs;
    return this.#stale.has(key) || outlasts ? deleted : undefined;
  }

  /** This node has changed the kernel. */
  wrote(key: string, reading: Reading | null): void {
    this.#stale.delete(key);
    if (reading === null) this.known.delete(key);
    else this.known.set(key, reading);
  }

  /** Between `known` and the log, without the changes that are on their way. */
  differences(nowMs: number): SetDifferences {
    const counts = { missing: 0, extra: this.offerRefused(false, nowMs), different: 0 };
    for (const key of this.#stored?.rows.keys() ?? []) {
      const wanted = this.dirty.has(key) ? undefined : this.wanted(key, nowMs);
      if (wanted === deleted) counts.extra += 1;
      else if (wanted !== undefined && wanted.expiresMs > nowMs + expiryErrorMs)
        counts[this.known.has(key) ? 'different' : 'missing'] += 1;
    }
    return counts;
  }

  /** Whether the log has added, changed or deleted the element after that index, and the kernel lacks that. A renewal does not count. */
  lacks(key: string, index: number, atMs: number): boolean {
    const row = this.logged(key);
    const isOverruled =
      (this.changes.combined(key)?.tag ?? Operation.declare) !== Operation.declare;
    if (row === undefined || row.tag <= index || isOverruled) return false;
    const own = this.known.get(key);
    if (row.expiresMs === 0) return own !== undefined;
    return row.expiresMs > atMs && own?.value !== row.value;
  }

  /** A set that has outlasted the daemon is newer than the changes that the daemon has saved. @returns the keys that it seems to have lost */
  #joinRestored({ kind }: Origin, nowMs: number): string[] {
    const absent: string[] = [];
    for (const key of this.changes.restored) {
      const saved = this.changes.newest(key)!;
      const own = this.known.get(key);
      const isDelete = saved.tag === Operation.delete;
      if (own === undefined) {
        if (kind === 'same' && saved.expiresMs > nowMs + expiryErrorMs) absent.push(key);
        else if (!isDelete && saved.expiresMs <= nowMs && !this.#stored!.rows.has(key))
          this.changes.put(key, undefined);
      } else if (kind === 'same' && !isAlike(own, saved, own.errorMs)) {
        const update = isLonger(own, saved) ? Operation.extend : Operation.change;
        this.note(key, own, isDelete ? Operation.add : update);
      }
    }
    return absent;
  }

  #joinOwn(key: string, own: Reading, { kind, index }: Origin, nowMs: number): void {
    const row = this.logged(key);
    const hadRow = kind !== 'booted' && row !== undefined && row.tag <= index;
    if (row === undefined || row.expiresMs <= nowMs) {
      if (this.#isOutdated(own, row, { kind, index })) this.#discard(key);
      else this.note(key, own, Operation.add);
    } else if (isAlike(own, row, own.errorMs)) return;
    else if (kind === 'same' && isLonger(own, row)) this.note(key, own, Operation.extend);
    else if (hadRow && (kind === 'same' || own.value !== row.value))
      this.note(key, own, Operation.change);
    else this.dirty.add(key);
  }

  /** For an element that only this kernel has: whether the others may have lost it while this one was away. */
  #isOutdated(own: Reading, row: SetRow | undefined, { kind, index }: Origin): boolean {
    if (row === undefined) return this.#stored!.forgottenIndex > index;
    if (row.expiresMs === 0) return kind === 'booted' || row.tag > index;
    return kind === 'booted' && Number.isFinite(own.expiresMs);
  }

  #discard(key: string): void {
    this.#stale.add(key);
    this.dirty.add(key);
  }

  /** Queues a local change. An operation keeps the strength of the one that it replaces, and the element keeps its source. */
  note(key: string, element: SetElement, operation: number, from: number = Source.runTime): void {
    const unsent = this.changes.unsent.get(key);
    const last = unsent ?? (operation === Operation.add ? undefined : this.newest(key));
    const source = combinedSource(last?.source, from);
    const before = unsent?.tag ?? operation;
    if (operation === Operation.add) this.#stale.delete(key);
    if (operation !== Operation.delete) {
      this.changes.put(key, rowOf(element, Math.min(before, operation), source));
      return;
    }
    const mayBeLogged =
      before !== Operation.add ||
      this.changes.mayBeSent(key) ||
      this.#stored?.rows.has(key) !== false;
    this.changes.put(key, mayBeLogged ? rowOf(element, operation, source) : undefined);
  }

  /** The local change that is on its way, or else the log's row. */
  newest(key: string): SetRow | undefined {
    return this.changes.newest(key) ?? this.logged(key);
  }

  /** The keys that are deleted, and have this source. */
  deletedFrom(source: number): string[] {
    const keys = new Set([...(this.#stored?.rows.keys() ?? []), ...this.changes.keys()]);
    return [...keys].filter((key) => {
      const row = this.newest(key);
      return row?.expiresMs === 0 && row.source === source;
    });
  }

  /** In local time. */
  logged(key: string): SetRow | undefined {
    const row = this.#stored?.rows.get(key);
    return row && this.#shifted(row, -this.offsetMs);
  }

  #shifted(row: SetRow, byMs: number): SetRow {
    return row.expiresMs === 0
      ? row
      : { ...row, expiresMs: Math.round(row.expiresMs + byMs) || -1 };
  }
}

export function mayHaveExpired({ expiresMs, errorMs }: Reading, nowMs: number): boolean {
  return expiresMs - errorMs - toleranceMs <= nowMs;
}

function isAlike(a: SetElement, b: SetElement, errorMs: number): boolean {
  if (a.value !== b.value) return false;
  return (
    a.expiresMs === b.expiresMs || Math.abs(a.expiresMs - b.expiresMs) <= errorMs + toleranceMs
  );
}

function isRedundant(operation: SetRow, row: SetRow): boolean {
  if (operation.tag === Operation.declare || !isAlike(row, operation, 0)) return false;
  return row.expiresMs === 0 || combinedSource(row.source, operation.source) === row.source;
}

function isLonger(a: SetElement, b: SetElement): boolean {
  return a.value === b.value && a.expiresMs > b.expiresMs;
}
