import type { Origin, SetMerge } from './set-merge.ts';
import { deleted, Operation, type SetRow, Source } from './set-row.ts';

/** The elements with which a set was created. */
export interface SetLoad {
  readonly keys: ReadonlySet<string>;
  /**
   * - `exact`: one transaction has created the set with these keys.
   * - `watched`: the set was created a moment ago, and had these keys when it stopped growing.
   * - `suspected`: the same, but it may be the old ipset with new rules.
   * - `found`: the set had these keys when the node started. Some may have been added at run time.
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
}

/**
 * Call it after `join`. A reload deletes the elements of the load before. A boot deletes none, because the other firewalls carry the
 * traffic meanwhile, and the program that fills the set may not have run yet. See `SetBatch.bootIndex`.
 */
export function followLoad(merge: SetMerge, load: SetLoad, context: LoadContext): void {
  if (context.origin.kind === 'reloaded') deleteReplaced(merge, load, context);
  for (const key of load.keys) declare(merge, key, load, context);
}

function deleteReplaced(merge: SetMerge, { keys }: SetLoad, context: LoadContext): void {
  const { origin, foundHere, nowMs } = context;
  // Elements with timeouts, in a set that is loaded empty, are a portal's clients or the like.
  const isReplaced = ({ source, expiresMs }: SetRow): boolean =>
    source === Source.declared ||
    (source === Source.swapped && keys.size > 0) ||
    (source === foundHere && (keys.size > 0 || !Number.isFinite(expiresMs)));
  const returning: string[] = [];
  for (const key of [...merge.dirty]) {
    const row = merge.newest(key);
    if (row === undefined || row.expiresMs <= nowMs || merge.known.has(key)) continue;
    if (isReplaced(row) && (merge.logged(key)?.tag ?? 0) <= origin.index)
      merge.note(key, deleted, Operation.delete);
    else returning.push(key);
  }
  for (const key of context.conflicting(returning, [...keys]))
    merge.note(key, deleted, Operation.delete);
}

function declare(merge: SetMerge, key: string, { evidence }: SetLoad, context: LoadContext): void {
  const { origin, foundHere, nowMs } = context;
  const [own, row, logged] = [merge.known.get(key), merge.newest(key), merge.logged(key)];
  const isNew = logged === undefined || logged.expiresMs <= nowMs;
  if (own === undefined || (evidence === 'suspected' && !isNew && row!.expiresMs > 0)) return;
  const isSure = evidence === 'exact' || (evidence !== 'found' && isNew);
  const source = isSure ? Source.declared : foundHere;
  // A node without a position may have lost its disk, and then finds its own copies.
  const mayBeCopy = origin.index === 0 && !isNew && !logged.source;
  if (origin.kind === 'reloaded' && evidence !== 'found')
    merge.note(key, own, Operation.add, source);
  else if (row !== undefined && row.expiresMs > nowMs && !mayBeCopy)
    merge.note(key, row, Operation.declare, source);
}
