import { type ElementWrite, elementWritesMax, errnoName, type KernelSet } from '@raftwall/netlink';
import { deleted, type SetMerge } from '@raftwall/replicator/sets';

const retryMsMin = 2_000;
const [full, overlaps] = ['the set is full', 'a range overlaps another'];
/** ipset has its own numbers. */
const causes: Readonly<Record<string, string>> = {
  ENFILE: full,
  E4352: `${full}, or its range is too small`,
  EEXIST: overlaps,
  ENOTEMPTY: overlaps,
  ENOENT: 'a chain or an object is missing',
};

/** Writes the log's changes to one set, and repeats those that fail. */
export class SetWriter {
  readonly #kernel: KernelSet;
  readonly #merge: SetMerge;
  /** The errno by key. */
  readonly #failed = new Map<string, number>();
  #retryAtMs = 0;

  constructor(kernel: KernelSet, merge: SetMerge) {
    this.#kernel = kernel;
    this.#merge = merge;
  }

  get failures(): number {
    return this.#failed.size;
  }

  get cause(): string {
    const [errno = 0] = this.#failed.values();
    return causes[errnoName(errno)] ?? errnoName(errno);
  }

  retry(): void {
    if (this.#failed.size === 0 || performance.now() < this.#retryAtMs) return;
    this.#retryAtMs = performance.now() + Math.max(retryMsMin, this.#failed.size);
    for (const key of this.#failed.keys()) this.#merge.dirty.add(key);
  }

  /** Writes one batch. @returns its keys */
  write(): readonly string[] {
    const startMs = performance.now();
    const writes = this.#next(startMs);
    if (writes.length === 0) return [];
    for (const { key } of writes) this.#failed.set(key, 0);
    const errnos = this.#kernel.write(writes);
    const errorMs = this.#kernel.roundingMs + performance.now() - startMs;
    for (const { key, element: it } of writes) {
      if (errnos.has(key)) this.#failed.set(key, errnos.get(key)!);
      else {
        this.#failed.delete(key);
        this.#merge.wrote(
          key,
          it && {
            value: it.value,
            expiresMs: it.expiresMs,
            timeoutMs: it.timeoutMs,
            statements: it.statements,
            errorMs,
          },
        );
      }
    }
    return writes.map(({ key }) => key);
  }

  #next(nowMs: number): ElementWrite[] {
    const merge = this.#merge;
    const writes: ElementWrite[] = [];
    for (const key of merge.dirty) {
      if (writes.length === elementWritesMax) break;
      merge.dirty.delete(key);
      const wanted = merge.wanted(key, nowMs);
      if (wanted === undefined) this.#failed.delete(key);
      else if (wanted === deleted) writes.push({ key, element: null, isPresent: true });
      else
        writes.push({
          key,
          element: wanted,
          isPresent: (merge.known.get(key)?.expiresMs ?? 0) > nowMs,
        });
    }
    return writes;
  }
}
