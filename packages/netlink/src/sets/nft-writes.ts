import { constants } from 'node:os';
import { NetlinkError } from '../errors.ts';
import type { ElementWrite, KernelElement } from './kernel-set.ts';
import type { NftLayout } from './nft-layout.ts';
import { insertionOrder } from './nft-ranges.ts';

const { ENOENT, EEXIST, EBUSY, ENOTEMPTY, EAGAIN } = constants.errno;
const attemptsMax = 8;

export interface NftAccess {
  readonly layout: NftLayout;
  /** The elements that contain these keys. */
  lookUp(keys: readonly string[]): ReadonlyMap<string, KernelElement>;
  list(): ReadonlyMap<string, KernelElement>;
  /** @returns the errnos: of the transaction at 0, and of the delete and the add of write n at 2n + 1 and 2n + 2 */
  transact(writes: readonly ElementWrite[]): ReadonlyMap<number, number>;
}

/**
 * An element is replaced by a delete and an add, because before Linux 6.12 an add changes no timeout. One refused message aborts the
 * transaction, which is then corrected and repeated.
 *
 * @returns the errno by key, for those that failed
 */
export function writeElements(
  writes: readonly ElementWrite[],
  set: NftAccess,
): ReadonlyMap<string, number> {
  const hasBoxes = set.layout.fieldBytes.length > 0;
  const failed = new Map<string, number>();
  const checked = new Set<string>();
  let mayReorder = hasBoxes;
  const counts = ({ element }: ElementWrite): boolean =>
    element !== null && (element.statements ?? set.layout.ruleStatements) !== 0;
  // The kernel deletes whichever concatenated range contains the key.
  const unsure = writes.filter((it) => it.isPresent && (hasBoxes || counts(it)));
  let left = withPresence(writes, unsure, set);
  for (let attempt = 0; attempt < attemptsMax && left.length > 0; attempt += 1) {
    const refusals = set.transact(left);
    if (refusals.size === 0) return failed;
    if (refusals.has(0)) throw new NetlinkError('change a set', refusals.get(0)!);
    const clashes = left.filter((_, at) => isClash(refusals.get(2 * at + 2)));
    const unchecked = clashes.filter((it) => !checked.has(it.key));
    for (const { key } of unchecked) checked.add(key);
    if (unchecked.length > 0) left = withPresence(left, unchecked, set);
    else if (clashes.length > 0 && mayReorder) [left, mayReorder] = [reordered(left, set), false];
    else left = withoutRefused(left, refusals, failed);
  }
  for (const { key } of left) failed.set(key, EAGAIN);
  return failed;
}

function isClash(errno: number | undefined): boolean {
  return errno === EEXIST || errno === EBUSY || errno === ENOTEMPTY;
}

/** Only the very same key counts as present, and not a range that overlaps it. A replacement keeps this firewall's counters. */
function withPresence(
  writes: readonly ElementWrite[],
  unsure: readonly ElementWrite[],
  set: NftAccess,
): readonly ElementWrite[] {
  const keys = new Set(unsure.map(({ key }) => key));
  const found = set.lookUp([...keys]);
  return writes.map((it) => {
    if (!keys.has(it.key)) return it;
    const element = it.element && { ...it.element, state: found.get(it.key)?.state };
    // An expired neighbor can hide a plain range from the look-up.
    const isPresent = found.has(it.key) || (it.isPresent && set.layout.hasPairs);
    return { key: it.key, element, isPresent };
  });
}

/** A narrow range must be older than a wide one around it. So the wide one is written again, in the same transaction. */
function reordered(writes: readonly ElementWrite[], set: NftAccess): readonly ElementWrite[] {
  const present = set.list();
  const byKey = new Map(writes.map((it) => [it.key, it]));
  const addsRange = ({ key, element }: ElementWrite): boolean => element !== null && key !== '';
  const order = insertionOrder(
    writes.filter(addsRange).map(({ key }) => key),
    [...present.keys()].filter((key) => !byKey.has(key)),
    set.layout,
  );
  return [
    ...writes.filter((it) => !addsRange(it)),
    ...order.map((key) => byKey.get(key) ?? { key, element: present.get(key)!, isPresent: true }),
  ];
}

function withoutRefused(
  writes: readonly ElementWrite[],
  refusals: ReadonlyMap<number, number>,
  failed: Map<string, number>,
): readonly ElementWrite[] {
  return writes.flatMap((it, at) => {
    const [ofDelete, ofAdd] = [refusals.get(2 * at + 1), refusals.get(2 * at + 2)];
    const errno = (ofDelete === ENOENT ? undefined : ofDelete) ?? ofAdd;
    if (errno === undefined) return ofDelete ? { ...it, isPresent: false } : it;
    failed.set(it.key, errno);
    return [];
  });
}
