import type { KernelElement, KernelSet } from '@raftwall/netlink';
import { mayHaveExpired, type SetMerge, setLimits } from '@raftwall/replicator/sets';

const sliceMs = 5;

/** One dump of a set, in slices, so that events and other sets are served meanwhile. */
export class SetDump {
  readonly startMs = performance.now();
  /** Events and writes are newer than what the dump shows of these keys. */
  readonly changed = new Set<string>();
  /** The set was replaced after the dump began. */
  isVoid = false;
  costMs = 0;
  /** undefined while it runs; null if the set is too large. */
  elements: Map<string, KernelElement> | null | undefined;
  readonly #kernel: KernelSet;
  readonly #pages: ReturnType<KernelSet['dump']>;

  constructor(kernel: KernelSet) {
    this.#kernel = kernel;
    this.#pages = kernel.dump(setLimits.elements);
  }

  advance(): void {
    const startMs = performance.now();
    while (this.elements === undefined && performance.now() - startMs < sliceMs) {
      const step = this.#pages.next();
      if (step.done) this.elements = step.value;
    }
    this.costMs += performance.now() - startMs;
  }

  /** The first dump shows no changes, only what the set has. */
  load({ known }: SetMerge): void {
    for (const [key, element] of this.elements!)
      if (!this.changed.has(key)) known.set(key, element);
  }

  /** Deletes go first, because a new range may cover old ones. */
  compare(merge: SetMerge): void {
    const [elements, nowMs] = [this.elements!, performance.now()];
    const absent: string[] = [];
    merge.known.forEach((known, key) => {
      if (elements.has(key) || this.changed.has(key)) return;
      if (elements.size === 0 || mayHaveExpired(known, nowMs)) merge.lose(key, nowMs);
      else absent.push(key);
    });
    for (const key of this.#kernel.confirmAbsent(absent)) merge.lose(key, performance.now());
    elements.forEach((element, key) => {
      if (!this.changed.has(key)) merge.see(key, element, this.startMs);
    });
    this.costMs += performance.now() - nowMs;
  }
}
