import type { Prefix } from '../../base/address.ts';

/** The first four bytes as a number; signed, as bit operations give it. */
export function ipv4Word(bytes: Uint8Array): number {
  return (bytes[0]! << 24) | (bytes[1]! << 16) | (bytes[2]! << 8) | bytes[3]!;
}

/** A set of IPv4 prefixes, stored as sorted ranges. `has` must be fast, because it runs for the addresses of every event. */
export class Ipv4Set {
  /** The first address of each range, sorted. `#reaches[i]` is the highest address in any of the ranges 0 to i. */
  readonly #firsts: Uint32Array;
  readonly #reaches: Uint32Array;
  /** Prefilters that avoid most searches: the first bytes that occur in the prefixes, and the last bytes of the single addresses. */
  readonly #heads = new Uint8Array(256);
  readonly #tails = new Uint8Array(256);

  constructor(prefixes: readonly Prefix[]) {
    const ranges = prefixes.map(rangeOf).sort((left, right) => left.first - right.first);
    this.#firsts = Uint32Array.from(ranges, ({ first }) => first);
    this.#reaches = new Uint32Array(ranges.length);
    for (const [at, { first, last }] of ranges.entries()) {
      if (first === last) this.#tails[first & 0xff] = 1;
      else this.#heads.fill(1, first >>> 24, (last >>> 24) + 1);
      this.#reaches[at] = Math.max(last, this.#reaches[at - 1] ?? 0);
    }
  }

  /** @param word as {@link ipv4Word} gives it. */
  has(word: number): boolean {
    return (this.#heads[word >>> 24]! | this.#tails[word & 0xff]!) !== 0 && this.#search(word);
  }

  #search(word: number): boolean {
    const address = word >>> 0;
    const firsts = this.#firsts;
    let begun = 0;
    for (let end = firsts.length; begun < end; ) {
      const middle = (begun + end) >> 1;
      if (firsts[middle]! <= address) begun = middle + 1;
      else end = middle;
    }
    return begun > 0 && address <= this.#reaches[begun - 1]!;
  }
}

function rangeOf({ bytes, bits }: Prefix): { readonly first: number; readonly last: number } {
  const size = 2 ** (32 - bits);
  const first = (ipv4Word(bytes) & -size) >>> 0;
  return { first, last: first + size - 1 };
}
