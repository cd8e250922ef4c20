import { canonicalElements, canonicalTables } from '../../rules/canonical-form.ts';
import type { Tables } from '../../rules/rule-lines.ts';
import { InterfaceNames } from './interface-names.ts';
import { Method } from './method.ts';

/** Each firewall has its own port range for source NAT. */
const sourceNatPorts =
  /(-j SNAT --to-source \S*?|-j MASQUERADE --to-ports|\b(?:snat|masquerade) (?:ip6? )?to .*?)(?::|(?<=--to-ports) )\d+-\d+(?!\S)/g;

/** The intended differences. All members derive the same ones. */
export interface Intended {
  /** The addresses that belong to one firewall alone. */
  readonly addresses: readonly string[];
  /** The members' ids. */
  readonly names?: readonly string[];
  /** Of the cluster settings, which the members apply one after the other. */
  readonly revision?: number;
  /** The replicated sets, which have their own checks. */
  readonly sets?: readonly string[];
  /** `comparison.ignore` of all members. */
  readonly ignore: readonly string[];
  /** By default the newest. */
  readonly method?: number;
}

const addressLike = /\b\d+\.\d+\.\d+\.\d+\b|\b[\da-f]{1,4}:[\da-f]{0,4}:[\da-f:]*/g;
/** nft merges adjacent elements into a prefix or a range. */
const merged = /(?<=[{,] )(\d+\.\d+\.\d+\.)(\d+)(?:\/(3[01])|-\1(\d+))(?=,| \})/g;
const remark = /(?<=\b(?:comment|prefix) )(?:"[^"]*"|[^\s-]\S*)/g;

/** Removes the intended differences from lines. */
export class Normalizer {
  /** The lines that it gets have these names already. */
  readonly interfaces: InterfaceNames;
  readonly #intended: Intended;
  readonly #addresses: ReadonlySet<string>;
  readonly #names: readonly RegExp[];
  /** The parts of each text between its wildcards. They are searched one by one, which needs no backtracking. */
  readonly #ignored: readonly (readonly RegExp[])[];

  readonly #sets: readonly string[];

  constructor(intended: Intended, interfaces: InterfaceNames = new InterfaceNames()) {
    const { addresses, names = [], sets = [], ignore } = intended;
    this.interfaces = interfaces;
    this.#intended = intended;
    this.#sets = sets;
    this.#names = names
      .toSorted((a, b) => b.length - a.length)
      .map((id) => new RegExp(`\\b${id.replace(/\W/g, '\\$&')}\\b`, 'g'));
    this.#addresses = new Set(addresses);
    this.#ignored = ignore.map((text) =>
      text
        .replace(/[^\w*]/g, '\\$&')
        .replace(/^\w/, '\\b$&')
        .replace(/\w$/, '$&\\b')
        .split('*')
        .map((part) => new RegExp(part, 'g')),
    );
  }

  withInterfaces(interfaces: InterfaceNames): Normalizer {
    return new Normalizer(this.#intended, interfaces);
  }

  /** The tables with the names and the notation of the comparison. It yields after each line. */
  *tables(listed: Tables): Generator<void, Tables> {
    const named = yield* this.interfaces.tables(listed);
    if (this.#intended.method === Method.printed) return named;
    // An operator copies an entry of `comparison.ignore` from the output of nft, so its lines must stay as they are.
    return yield* canonicalTables(named, (it) => this.ignores(it));
  }

  /** As `tables`, for the elements of a set. @param listing what nft or ipset has printed for it */
  elements(listed: Iterable<string>, listing: string): Iterable<string> {
    const named = this.interfaces.elements(listed, listing);
    const isOfNft = listing.startsWith('table ');
    if (!isOfNft || this.#intended.method === Method.printed) return named;
    return canonicalElements(named, listing, (it) => this.ignores(it));
  }

  ignoresSet(name: string): boolean {
    return this.#sets.includes(name.replace(/^(?:set|map) /, 'nft ')) || this.ignores(name);
  }

  /** An entry may name an interface as any of the firewalls does. */
  ignores(text: string): boolean {
    if (this.#ignored.length === 0) return false;
    return [text, ...this.interfaces.spellings(text)].some((it) => this.#isListed(it));
  }

  /** Every firewall's address becomes the same word: a rule may name the own one, the others, or all. @returns null if it is ignored */
  line(text: string): string | null {
    const line = text
      .replace(sourceNatPorts, '$1 PORTS')
      .replace(remark, (it) =>
        this.#names.reduce((rest, id) => rest.replaceAll(id, 'FIREWALL'), it),
      )
      .replace(merged, (it, network, first, bits, last) => {
        const length = bits ? 2 ** (32 - bits) : last - first + 1;
        const all = Array.from(
          { length: Math.min(length, 256) },
          (_, at) => `${network}${Number(first) + at}`,
        );
        return all.every((address) => this.#addresses.has(address)) ? all.join(', ') : it;
      })
      .replace(addressLike, (it) => (this.#addresses.has(it) ? 'FIREWALL' : it));
    return this.ignores(text) || (line !== text && this.ignores(line)) ? null : line;
  }

  #isListed(text: string): boolean {
    return this.#ignored.some((parts) => {
      let at = 0;
      return parts.every((part) => {
        part.lastIndex = at;
        const isFound = part.test(text);
        at = part.lastIndex;
        return isFound;
      });
    });
  }
}
