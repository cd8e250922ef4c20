import type { Origin, SetMerge } from './set-merge.ts';
import { deleted, isUnknown, Operation, rowOf, type SetRow, Source } from './set-row.ts';
import type { StoredSet } from './set-table.ts';

/** The elements with which a set was created. */
export interface SetLoad {
  readonly keys: ReadonlySet<string>;
  /** Those of the keys that are known to belong to the load. The others may be bans. */
  readonly declared: ReadonlySet<string>;
  /** Those of the keys that raftwalld has brought along from the set before the load. */
  readonly carried?: ReadonlySet<string>;
  /** Those of the carried keys that an undo has brought back. The log has them as deleted, or as declared by the undone change. */
  readonly restored?: ReadonlySet<string>;
  /** The keys of the log that raftwalld knows from the ruleset before the load. */
  readonly declaredBefore?: ReadonlySet<string>;
  /**
   * - `exact`: one transaction has created the set with these keys.
   * - `watched`: the set was created a moment ago, and had these keys when it stopped growing.
   * - `suspected`: the same, but it may be the old ipset with new rules.
   * - `found`: the set had these keys when the node started.
   */
  readonly evidence: 'exact' | 'watched' | 'suspected' | 'found';
}

export interface LoadContext {
  readonly origin: Origin;
  /** From `foundOn`, for this firewall. */
  readonly foundHere: number;
  readonly nowMs: number;
  /** Those of the keys that the kernel refuses beside the others. */
  conflicting(keys: readonly string[], others: readonly string[]): readonly string[];
  /** By key: the parts of its range that lie outside the others. */
  remainders(
    keys: readonly string[],
    others: readonly string[],
  ): ReadonlyMap<string, readonly string[]>;
}

/**
 * Call it after `join`. A reload deletes the elements that an earlier load is known to have declared. A boot deletes none, because the other
 * firewalls carry the traffic meanwhile, and the program that fills the set may not have run yet. See `SetBatch.bootIndex`.
 *
 * @returns the number of elements that a reload lacks, and that come back only because their source is unknown
 */
export function followLoad(merge: SetMerge, load: SetLoad, context: LoadContext): number {
  const unknown = context.origin.kind === 'reloaded' ? deleteReplaced(merge, load, context) : 0;
  for (const key of load.keys) if (!load.carried?.has(key)) declare(merge, key, load, context);
  for (const key of load.restored ?? []) {
    const own = merge.known.get(key);
    if (own === undefined) continue;
    merge.changes.put(key, rowOf(own, Operation.add, Source.runTime));
  }
  return unknown;
}

/** Call it before `join`. It deletes the elements that raftwalld's own load must not keep or bring back. */
export function dropOutdated(merge: SetMerge, stored: StoredSet, load: SetLoad): void {
  const newest = (key: string): SetRow | undefined =>
    merge.changes.newest(key) ?? stored.rows.get(key);
  const drop = (key: string): void =>
    merge.changes.put(key, rowOf(deleted, Operation.delete, newest(key)!.source));
  // It was deleted while the load ran.
  for (const key of load.carried ?? []) if (newest(key)?.expiresMs === 0) drop(key);
  for (const key of load.declaredBefore ?? [])
    if (!load.keys.has(key) && isUnknown(newest(key)?.source)) drop(key);
}

function deleteReplaced(merge: SetMerge, { keys }: SetLoad, context: LoadContext): number {
  const { origin, nowMs } = context;
  const merged: string[] = [];
  const returning: string[] = [];
  let unknown = 0;
  for (const key of [...merge.dirty]) {
    const row = merge.newest(key);
    if (row === undefined || row.expiresMs <= nowMs || merge.known.has(key)) continue;
    const isEarlier = (merge.logged(key)?.tag ?? 0) <= origin.index;
    if (isEarlier && row.source === Source.declared) merge.note(key, deleted, Operation.delete);
    else if (isEarlier && row.source === Source.merged) merged.push(key);
    else returning.push(key);
    if (isUnknown(row.source)) unknown += 1;
  }
  if (merged.length > 0)
    cutOut(merge, merged, [...keys, ...merge.deletedFrom(Source.declared)], context);
  cutOut(merge, returning, [...keys], context);
  return unknown;
}

/** Replaces each range that overlaps a declared one by its other parts. */
function cutOut(
  merge: SetMerge,
  keys: readonly string[],
  declared: readonly string[],
  context: LoadContext,
): void {
  const overlapping = context.conflicting(keys, declared);
  const remainders = context.remainders(overlapping, declared);
  for (const key of overlapping) {
    const row = merge.newest(key)!;
    merge.note(key, deleted, Operation.delete);
    for (const part of remainders.get(key) ?? []) {
      merge.note(part, row, Operation.add);
      merge.dirty.add(part);
    }
  }
}

function declare(merge: SetMerge, key: string, load: SetLoad, context: LoadContext): void {
  const { origin, foundHere, nowMs } = context;
  const { evidence } = load;
  const [own, row, logged] = [merge.known.get(key), merge.newest(key), merge.logged(key)];
  const isNew = logged === undefined || logged.expiresMs <= nowMs;
  if (own === undefined || (evidence === 'suspected' && !isNew && row!.expiresMs > 0)) return;
  // A program such as fail2ban adds its bans again when it has created the set.
  const mayBeBan = evidence !== 'exact' && !isNew && !logged.source;
  const isDeclared = load.declared.has(key) && !mayBeBan;
  const otherSource = isNew ? foundHere : logged.source;
  const source = isDeclared ? Source.declared : otherSource;
  if (origin.kind === 'reloaded' && evidence !== 'found')
    merge.note(key, own, Operation.add, source);
  else if (row !== undefined && row.expiresMs > nowMs && (isNew || source === Source.declared))
    merge.note(key, row, Operation.declare, source);
}
