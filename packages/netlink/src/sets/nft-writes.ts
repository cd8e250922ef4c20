import { constants } from 'node:os';
import { NetlinkError } from '../errors.ts';
import type { ElementWrite, KernelElement } from './kernel-set.ts';
import type { NftLayout } from './nft-layout.ts';
import { insertionOrder } from './nft-ranges.ts';

const { ENOENT, EEXIST, EBUSY, ENOTEMPTY, EAGAIN } = constants.errno;
/** Node.js has no name for it. */
const ERESTART = 85;
const attemptsMax = 8;
/** How often an overtaken transaction is repeated before it is split. */
const restartsMax = 5;
/** Nine make a full batch a single write. */
const halvingsMax = 16;

export interface NftAccess {
  readonly layout: NftLayout;
  /** The elements that contain these keys. */
  lookUp(keys: readonly string[]): ReadonlyMap<string, KernelElement>;
  list(): ReadonlyMap<string, KernelElement>;
  /** A number that changes with every transaction of any program. */
  generation(): number;
  /**
   * @param generation if the ruleset has another one by now, the transaction is refused with ERESTART
   * @returns the errnos: of the transaction at 0, and of the delete and the add of write n at 2n + 1 and 2n + 2
   */
  transact(writes: readonly ElementWrite[], generation?: number): ReadonlyMap<number, number>;
}

interface Attempt {
  readonly sent: readonly ElementWrite[];
  readonly refusals: ReadonlyMap<number, number>;
}

/**
 * A busy program can overtake every large transaction (see `transactAsPlanned`). The writes then go in smaller ones.
 *
 * @returns the errno by key, for those that failed
 */
export function writeElements(
  writes: readonly ElementWrite[],
  set: NftAccess,
): ReadonlyMap<string, number> {
  const failed = new Map<string, number>();
  // A new range may cover a deleted one.
  let left = writes.toSorted((a, b) => Number(a.element !== null) - Number(b.element !== null));
  let size = left.length;
  let halvings = 0;
  while (left.length > 0 && halvings < halvingsMax) {
    if (writeTogether(left.slice(0, size), set, failed) === 'ended') left = left.slice(size);
    else {
      size = Math.ceil(size / 2);
      halvings += 1;
    }
  }
  for (const { key } of left) failed.set(key, EAGAIN);
  return failed;
}

/**
 * An element is replaced by a delete and an add, because before Linux 6.12 an add changes no timeout. One refused message aborts the
 * transaction, which is then corrected and repeated.
 *
 * @param failed gets the errno by key, for those that fail
 */
function writeTogether(
  writes: readonly ElementWrite[],
  set: NftAccess,
  failed: Map<string, number>,
): 'ended' | 'overtaken' {
  const hasBoxes = set.layout.fieldBytes.length > 0;
  const keys = new Set(writes.map(({ key }) => key));
  const refused = new Map<string, number>();
  const checked = new Set<string>();
  let mayReorder = hasBoxes;
  const counts = ({ element }: ElementWrite): boolean =>
    element !== null && (element.statements ?? set.layout.ruleStatements) !== 0;
  const counting = hasBoxes ? [] : writes.filter((it) => it.isPresent && counts(it));
  let left = withPresence(writes, counting, set);
  const planBoxes = (): readonly ElementWrite[] => {
    const deleting = left.filter((it) => it.isPresent);
    // A range that only makes way for another must not come back if a program has deleted it.
    return withPresence(left, deleting, set).filter((it) => it.isPresent || keys.has(it.key));
  };
  for (let attempt = 0; attempt < attemptsMax && left.length > 0; attempt += 1) {
    const { sent, refusals } = hasBoxes
      ? transactAsPlanned(planBoxes, set)
      : { sent: left, refusals: set.transact(left) };
    if (refusals.get(0) === ERESTART) return 'overtaken';
    if (refusals.has(0)) throw new NetlinkError('change a set', refusals.get(0)!);
    const clashes = sent.filter((_, at) => isClash(refusals.get(2 * at + 2)));
    const unchecked = clashes.filter((it) => !checked.has(it.key));
    for (const { key } of unchecked) checked.add(key);
    if (refusals.size === 0) left = [];
    else if (unchecked.length > 0) left = withPresence(sent, unchecked, set);
    else if (clashes.length > 0 && mayReorder) [left, mayReorder] = [reordered(sent, set), false];
    else left = withoutRefused(sent, refusals, refused);
  }
  for (const { key } of left) refused.set(key, EAGAIN);
  for (const [key, errno] of refused) if (keys.has(key)) failed.set(key, errno);
  return 'ended';
}

/**
 * The kernel deletes whichever concatenated range contains the key. If a reload has removed the key since its look-up, that is a wider
 * range. So a transaction with a delete is valid only for the ruleset that its plan has read, and is otherwise planned again.
 */
function transactAsPlanned(plan: () => readonly ElementWrite[], set: NftAccess): Attempt {
  for (let restarts = 0; ; restarts += 1) {
    const generation = set.generation();
    const sent = plan();
    const hasDelete = sent.some((it) => it.isPresent);
    const refusals = set.transact(sent, hasDelete ? generation : undefined);
    if (refusals.get(0) !== ERESTART || restarts === restartsMax) return { sent, refusals };
  }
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
