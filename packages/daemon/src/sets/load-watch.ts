import type { ElementEvents, SetFacts } from '@raftwall/netlink';
import { type SetLoad, Source, type StoredSet } from '@raftwall/replicator/sets';

/** A script has filled the set when it gains fewer elements than these in this time. */
export const quiet = { elements: 5, ms: 500 } as const;
const waitMsMax = 10_000;

/**
 * Finds the end of a load. Until then nothing is written to the set: the script's `ipset add` would fail on an element that is back.
 * A script declares the elements that it adds before a rule uses the set. Any later one may be a ban.
 */
export class LoadWatch {
  readonly evidence: SetLoad['evidence'];
  readonly #startMs = performance.now();
  #load: SetLoad | undefined;
  #grown: { readonly size: number; readonly atMs: number } | undefined;
  /** The keys that were added before the first rule, and those that were added after it. */
  #early = new Set<string>();
  readonly #late = new Set<string>();
  /** Of an ipset, when it was first seen in use. */
  #usedSize: number | undefined;

  constructor(evidence: SetLoad['evidence']) {
    this.evidence = evidence;
  }

  /** For an nftables set that a transaction has created. If its list is missing from that, the next commands may bring it. */
  static after({ kind, elements }: ElementEvents, stored: StoredSet | undefined): LoadWatch {
    const hadList = (): boolean =>
      [...(stored?.rows.values() ?? [])].some(
        (it) => it.source === Source.declared && !Number.isFinite(it.expiresMs),
      );
    const isWhole = kind === 'loaded' && (elements.size > 0 || !hadList());
    const watch = new LoadWatch(isWhole ? 'exact' : 'watched');
    const keys = new Set(elements.keys());
    watch.#early = keys;
    if (isWhole) watch.#load = { keys, declared: keys, evidence: 'exact' };
    return watch;
  }

  onElements({ elements, isAdded, isUsed }: ElementEvents): void {
    if (!this.#isWatching || !isAdded) return;
    for (const key of elements.keys()) (isUsed ? this.#late : this.#early).add(key);
  }

  onDescribed({ ipset }: SetFacts): void {
    if (ipset?.isUsed) this.#usedSize ??= ipset.size;
  }

  /** An ipset has no events. fail2ban creates one with timeouts, and adds its rule and its first ban faster than a check can tell them apart. */
  onDumped(elements: ReadonlyMap<string, unknown>, { ipset }: SetFacts): void {
    if (!this.#isWatching || ipset === undefined || ipset.hasTimeouts) return;
    if (elements.size <= (this.#usedSize ?? elements.size)) this.#early = new Set(elements.keys());
  }

  /** @param elements the set's, as of `atMs` @returns null while the load goes on */
  result(elements: ReadonlyMap<string, unknown>, atMs: number, facts: SetFacts): SetLoad | null {
    const { size } = elements;
    if (this.#grown === undefined || size >= this.#grown.size + quiet.elements)
      this.#grown = { size, atMs };
    const hasEnded = atMs >= Math.min(this.#grown.atMs + quiet.ms, this.#startMs + waitMsMax);
    if (hasEnded || this.evidence === 'found')
      this.#load ??= this.#loadOf([...elements.keys()], facts);
    return this.#load ?? null;
  }

  get #isWatching(): boolean {
    return this.evidence === 'watched' && this.#load === undefined;
  }

  #loadOf(keys: readonly string[], { needsPolling }: SetFacts): SetLoad {
    // A very large load overflows the buffer for events. Unless packets fill the set, it has brought all elements that no later event shows.
    const isDeclared = (key: string): boolean =>
      needsPolling ? this.#early.has(key) : !this.#late.has(key);
    const declared = this.#isWatching ? keys.filter(isDeclared) : [];
    return { keys: new Set(keys), declared: new Set(declared), evidence: this.evidence };
  }
}
