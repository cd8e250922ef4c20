import { Operation, rowOf, type SetRow } from './set-row.ts';

interface Undo {
  readonly before: SetRow | undefined;
  readonly atMs: number;
}

/** The changes of one kernel set that the log lacks, in local time. The tag of each is an `Operation`. */
export class LocalChanges {
  /** The keys whose change is new or gone, and whether a program's event has shown it. null unless the changes are being saved. */
  touched: Map<string, boolean> | null = null;
  readonly #unsent = new Map<string, SetRow>();
  readonly #sent = new Map<string, SetRow>();
  readonly #restored = new Set<string>();
  /** For the recent deletes, oldest first. */
  readonly #undos = new Map<string, Undo>();

  get unsent(): ReadonlyMap<string, SetRow> {
    return this.#unsent;
  }

  /** The unsent keys that an earlier run has saved. */
  get restored(): ReadonlySet<string> {
    return this.#restored;
  }

  get isEmpty(): boolean {
    return this.#unsent.size + this.#sent.size === 0;
  }

  /** Oldest first. */
  keys(): string[] {
    return [...this.#sent.keys(), ...this.#unsent.keys()];
  }

  newest(key: string): SetRow | undefined {
    return this.#unsent.get(key) ?? this.#sent.get(key);
  }

  /** One operation with the effect of both the sent and the unsent one. */
  combined(key: string): SetRow | undefined {
    const sent = this.#sent.get(key);
    const unsent = this.#unsent.get(key);
    if (sent === undefined || unsent === undefined) return unsent ?? sent;
    if (unsent.tag === Operation.delete) return unsent;
    return rowOf(unsent, Math.min(sent.tag, unsent.tag), unsent.source);
  }

  /** Whether a batch of this run or an earlier one may still bring the key into the log. */
  mayBeSent(key: string): boolean {
    return this.#sent.has(key) || this.#restored.has(key);
  }

  /** Replaces the unsent change of the key, or drops it. */
  put(key: string, change: SetRow | undefined): void {
    this.#unsent.delete(key);
    this.#undos.delete(key);
    if (change === undefined) this.#restored.delete(key);
    else this.#unsent.set(key, change);
    this.#touch(key);
  }

  restore(key: string, change: SetRow): void {
    this.put(key, change);
    this.#restored.add(key);
  }

  markSent(key: string, change: SetRow): void {
    this.#sent.set(key, change);
  }

  /** @returns the keys that were sent */
  acknowledge(): string[] {
    const keys = [...this.#sent.keys()];
    this.#sent.clear();
    for (const key of keys) this.#touch(key);
    return keys;
  }

  /** The key's delete may be part of a flush that does not count. @param before the unsent change that it has replaced */
  allowUndo(key: string, before: SetRow | undefined, atMs: number): void {
    this.#undos.set(key, { before, atMs });
  }

  /** The deletes before this time can no longer be undone. */
  confirmDeletes(beforeMs: number): void {
    for (const [key, { atMs }] of this.#undos) {
      if (atMs >= beforeMs) return;
      this.#undos.delete(key);
    }
  }

  undoDeletes(): void {
    for (const [key, { before }] of this.#undos) this.put(key, before);
  }

  #touch(key: string): void {
    if (this.touched === null) return;
    const isByProgram = this.touched.get(key) ?? false;
    // The order counts, because a new range may cover a deleted one.
    this.touched.delete(key);
    this.touched.set(key, isByProgram);
  }
}
