import type { ElementVisitor, KernelElement, KernelSet } from '@raftwall/netlink';
import { mayHaveExpired, type SetMerge, setLimits } from '@raftwall/replicator/sets';

const sliceMs = 5;

/** One dump of a set, in slices, so that events and other sets are served meanwhile. */
export class SetDump {
  readonly startMs = performance.now();
  /** Events and writes are newer than what the dump shows of these keys. */
  readonly changed = new Set<string>();
  /** The set was replaced after the dump began. */
  isVoid = false;
  /** Of an ipset: rules kept it from being destroyed when the dump began. */
  isProtected = false;
  costMs = 0;
  state: 'running' | 'done' | 'too-large' = 'running';
  #count = 0;
  /** Only new and changed elements are kept, which spares the garbage collector. */
  readonly #news = new Map<string, KernelElement>();
  readonly #stamp = {};
  readonly #kernel: KernelSet;
  readonly #merge: SetMerge;
  readonly #pages: ReturnType<KernelSet['dump']>;

  /** @param source `events` does not read the kernel: it takes the known elements that have not expired. */
  constructor(kernel: KernelSet, merge: SetMerge, source: 'kernel' | 'events') {
    this.#kernel = kernel;
    this.#merge = merge;
    const visit: ElementVisitor = (element, key) => {
      this.#count += 1;
      if (!merge.confirm(key, element, this.#stamp)) this.#news.set(key, element);
    };
    this.#pages =
      source === 'kernel' ? kernel.dump(setLimits.elements, visit) : unexpired(merge, visit);
  }

  get hasOtherKeys(): boolean {
    if (this.#news.size === 0 && this.#count === this.#merge.known.size) return false;
    const nowMs = performance.now();
    if ([...this.#news.keys()].some((key) => !this.#merge.known.has(key))) return true;
    return [...this.#merge.known].some(
      ([key, it]) =>
        it.seenIn !== this.#stamp && !this.changed.has(key) && !mayHaveExpired(it, nowMs),
    );
  }

  advance(): void {
    const startMs = performance.now();
    while (this.state === 'running' && performance.now() - startMs < sliceMs) {
      const step = this.#pages.next();
      if (step.done) this.state = step.value ? 'done' : 'too-large';
    }
    this.costMs += performance.now() - startMs;
  }

  /** The first dump shows no changes, only what the set has. */
  load(): void {
    for (const [key, element] of this.#news)
      if (!this.changed.has(key)) this.#merge.known.set(key, element);
  }

  /** Deletes go first, because a new range may cover old ones. */
  compare(): void {
    const [merge, nowMs] = [this.#merge, performance.now()];
    const absent: string[] = [];
    merge.known.forEach((known, key) => {
      if (known.seenIn === this.#stamp || this.changed.has(key)) return;
      if (this.#count === 0 || mayHaveExpired(known, nowMs)) merge.lose(key, nowMs);
      else absent.push(key);
    });
    for (const key of this.#kernel.confirmAbsent(absent)) merge.lose(key, performance.now());
    for (const [key, element] of this.#news)
      if (!this.changed.has(key)) merge.see(key, element, this.startMs);
    this.costMs += performance.now() - nowMs;
  }
}

function* unexpired({ known }: SetMerge, visit: ElementVisitor): Generator<void, boolean> {
  const nowMs = performance.now();
  for (const [key, element] of known) {
    if (element.expiresMs + element.errorMs > nowMs) visit(element, key);
  }
  yield;
  return true;
}
