import type { ElementEvents } from '@raftwall/netlink';
import type { SetLoad, StoredSet } from '@raftwall/replicator/sets';

/** A script has filled the set when it gains fewer elements than these in this time. */
export const quiet = { elements: 5, ms: 500 } as const;
const waitMsMax = 10_000;

/** Finds the end of a load. Until then nothing is written to the set: the script's `ipset add` would fail on an element that is back. */
export class LoadWatch {
  readonly evidence: SetLoad['evidence'];
  readonly #startMs = performance.now();
  #keys: ReadonlySet<string> | undefined;
  #grown: { readonly size: number; readonly atMs: number } | undefined;

  constructor(evidence: SetLoad['evidence'], keys?: ReadonlySet<string>) {
    this.evidence = evidence;
    this.#keys = keys;
  }

  /** For an nftables set that a transaction has created. If its list is missing from that, the next commands may bring it. */
  static after({ kind, elements }: ElementEvents, stored: StoredSet | undefined): LoadWatch {
    const hadList = (): boolean =>
      [...(stored?.rows.values() ?? [])].some((it) => it.source && !Number.isFinite(it.expiresMs));
    const isWhole = kind === 'loaded' && (elements.size > 0 || !hadList());
    return isWhole ? new LoadWatch('exact', new Set(elements.keys())) : new LoadWatch('watched');
  }

  /** @param elements the set's, as of `atMs` @returns null while the load goes on */
  result(elements: ReadonlyMap<string, unknown>, atMs: number): SetLoad | null {
    const { size } = elements;
    if (this.#grown === undefined || size >= this.#grown.size + quiet.elements)
      this.#grown = { size, atMs };
    const hasEnded = atMs >= Math.min(this.#grown.atMs + quiet.ms, this.#startMs + waitMsMax);
    if (hasEnded || this.evidence === 'found') this.#keys ??= new Set(elements.keys());
    return this.#keys ? { keys: this.#keys, evidence: this.evidence } : null;
  }
}
