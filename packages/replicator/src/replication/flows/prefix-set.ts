import { AddressFamily } from '@raftwall/netlink/constants';
import { type Prefix, parsePrefix, prefixContains } from '../../base/address.ts';
import { Ipv4Set, ipv4Word } from './ipv4-set.ts';

/** Prefixes and single addresses of both families. */
export class PrefixSet {
  readonly prefixes: readonly Prefix[];
  readonly #ipv4: Ipv4Set;
  readonly #ipv6: readonly Prefix[];

  /** @throws {AddressFormatError} If a text is neither an address nor a prefix. */
  constructor(items: Iterable<string | Prefix> = []) {
    const prefixes = Array.from(items, (it) => (typeof it === 'string' ? parsePrefix(it) : it));
    this.prefixes = prefixes;
    this.#ipv4 = new Ipv4Set(prefixes.filter(({ family }) => family === AddressFamily.ipv4));
    this.#ipv6 = prefixes.filter(({ family }) => family !== AddressFamily.ipv4);
  }

  has(family: number, bytes: Uint8Array): boolean {
    if (family === AddressFamily.ipv4) return this.#ipv4.has(ipv4Word(bytes));
    for (const prefix of this.#ipv6) if (prefixContains(prefix, bytes)) return true;
    return false;
  }
}
