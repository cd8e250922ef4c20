import type { ElementEvents, KernelSet } from '@raftwall/netlink';
import { type SetMerge, Source } from '@raftwall/replicator/sets';

/** Brings added or deleted elements into the merge. @param before the run before this one */
export function takeElements(
  merge: SetMerge,
  kernel: KernelSet,
  { isAdded, isOwn, elements, transaction }: ElementEvents,
  before: ElementEvents | undefined,
): void {
  const nowMs = performance.now();
  // With auto-merge, nft replaces a declared range by a wider or a narrower one. The next load must still remove the declared part.
  const isFromLoad = (key: string): boolean => {
    const source = merge.newest(key)?.source;
    return source === Source.declared || source === Source.merged;
  };
  const isReplacement = isAdded && !isOwn && before?.transaction === transaction;
  const replaced = isReplacement
    ? [...before.elements.keys()].filter((key) => !elements.has(key) && isFromLoad(key))
    : [];
  const successors = new Set(kernel.conflicting?.([...elements.keys()], replaced));
  for (const [key, element] of elements) {
    if (isOwn) merge.onEcho(key, isAdded ? element : null);
    else if (!isAdded) merge.lose(key, nowMs, element);
    else merge.see(key, element, nowMs, successors.has(key) ? Source.merged : Source.runTime);
    if (!isOwn) merge.changes.touched?.set(key, true);
  }
}
