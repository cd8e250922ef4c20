import type { KernelSet } from '@raftwall/netlink';
import {
  followLoad,
  foundOn,
  type Origin,
  type SetLoad,
  type SetMerge,
  type StoredSet,
} from '@raftwall/replicator/sets';
import { LoadWatch } from './load-watch.ts';
import type { SetPosition } from './set-positions.ts';

/** Knows whether the kernel's set is the one that was in sync, or comes from a reload or a boot. That decides how it is merged with the log. */
export class SetOrigin {
  position: SetPosition;
  /** How the present set came to be; null before the first check. */
  load: LoadWatch | null = null;
  /** The `bootIndex` to send after the rows of the load. */
  loadEnd: number | undefined;
  joinedAtMs = Number.NEGATIVE_INFINITY;
  readonly #node: string;
  readonly #kernel: KernelSet;

  constructor(node: string, kernel: KernelSet, position: SetPosition | undefined) {
    this.#node = node;
    this.#kernel = kernel;
    this.position = position ?? { boot: '', instance: '', index: 0 };
  }

  join(merge: SetMerge, stored: StoredSet, load: SetLoad, now: SetPosition): void {
    const [kernel, origin, nowMs] = [this.#kernel, this.#originOf(load, now), performance.now()];
    merge.join(stored, origin, nowMs, (keys) => kernel.confirmAbsent(keys));
    // A bitmap ipset does not show whether it is still the same. A node that restarts must not take its copies for a load.
    const isLoaded =
      origin.kind === 'booted' ||
      load.evidence !== 'found' ||
      this.position.instance !== now.instance;
    if (isLoaded) {
      followLoad(merge, load, {
        ...{ origin, nowMs, foundHere: foundOn(this.#node) },
        conflicting: (keys, others) => kernel.conflicting?.(keys, others) ?? [],
      });
      this.loadEnd = origin.kind === 'booted' && origin.index > 0 ? now.index : 0;
    }
    [this.load, this.joinedAtMs] = [new LoadWatch('found'), nowMs];
  }

  #originOf({ evidence }: SetLoad, now: SetPosition): Origin {
    const { boot, instance, index } = this.position;
    if (boot !== now.boot && this.joinedAtMs < 0) return { kind: 'booted', index };
    if (evidence !== 'found') return { kind: 'reloaded', index: now.index };
    return { kind: instance !== '' && instance === now.instance ? 'same' : 'reloaded', index };
  }
}
