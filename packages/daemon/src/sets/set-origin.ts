import type { KernelSet } from '@raftwall/netlink';
import {
  dropOutdated,
  followLoad,
  foundOn,
  type Origin,
  type SetLoad,
  type SetMerge,
  type StoredSet,
} from '@raftwall/replicator/sets';
import { LoadWatch } from './load-watch.ts';
import type { OwnLoad } from './set-messages.ts';
import type { SetPosition } from './set-positions.ts';

/** nft has loaded a ruleset by then, and the set is read. */
const ownLoadMsMax = 60_000;

/** Knows whether the kernel's set is the one that was in sync, or comes from a reload or a boot. That decides how it is merged with the log. */
export class SetOrigin {
  position: SetPosition;
  /** How the present set came to be; null before the first check. */
  load: LoadWatch | null = null;
  /** The `bootIndex` to send after the rows of the load. */
  loadEnd: number | undefined;
  #hasJoined = false;
  #ownLoad: { readonly load: OwnLoad; readonly atMs: number } | null = null;
  readonly #node: string;
  readonly #kernel: KernelSet;

  constructor(node: string, kernel: KernelSet, position: SetPosition | undefined) {
    this.#node = node;
    this.#kernel = kernel;
    this.position = position ?? { boot: '', instance: '', index: 0 };
  }

  expect(load: OwnLoad): void {
    this.#ownLoad = { load, atMs: performance.now() };
  }

  /** @returns the number of elements that come back after a reload because their source is unknown */
  join(merge: SetMerge, stored: StoredSet, found: SetLoad, now: SetPosition): number {
    const load = this.#withOwnLoad(found, stored);
    const [kernel, origin, nowMs] = [this.#kernel, this.#originOf(load, now), performance.now()];
    if (origin.kind === 'reloaded') dropOutdated(merge, stored, load);
    merge.join(stored, origin, nowMs, (keys) => kernel.confirmAbsent(keys));
    // A bitmap ipset does not show whether it is still the same. A node that restarts must not take its copies for a load.
    const isLoaded =
      origin.kind === 'booted' ||
      load.evidence !== 'found' ||
      this.position.instance !== now.instance;
    let unknown = 0;
    if (isLoaded) {
      unknown = followLoad(merge, load, {
        ...{ origin, nowMs, foundHere: foundOn(this.#node) },
        conflicting: (keys, others) => kernel.conflicting?.(keys, others) ?? [],
        remainders: (keys, others) => kernel.remainders?.(keys, others) ?? new Map(),
      });
      this.loadEnd = origin.kind === 'booted' && origin.index > 0 ? now.index : 0;
    }
    [this.load, this.#hasJoined] = [new LoadWatch('found'), true];
    return unknown;
  }

  #withOwnLoad(load: SetLoad, { rows }: StoredSet): SetLoad {
    const own = this.#ownLoad;
    if (own === null || performance.now() > own.atMs + ownLoadMsMax) return load;
    return {
      ...load,
      carried: keysWith(own.load.carried, load.keys),
      restored: keysWith(own.load.restored, load.keys),
      declaredBefore: keysWith(own.load.declaredBefore, rows.keys()),
    };
  }

  #originOf({ evidence }: SetLoad, now: SetPosition): Origin {
    const { boot, instance, index } = this.position;
    if (boot !== now.boot && !this.#hasJoined) return { kind: 'booted', index };
    if (evidence !== 'found') return { kind: 'reloaded', index: now.index };
    return { kind: instance !== '' && instance === now.instance ? 'same' : 'reloaded', index };
  }
}

/** The key of a range is its start and its end. */
function keysWith(starts: readonly string[], keys: Iterable<string>): Set<string> {
  const known = new Set(starts);
  return new Set([...keys].filter((it) => known.has(it) || known.has(it.slice(0, it.length / 2))));
}
