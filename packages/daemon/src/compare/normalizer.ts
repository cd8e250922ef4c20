import { sourceNatPorts } from '../ruleset-digest.ts';

/** The intended differences. All members derive the same ones. */
export interface Intended {
  /** The addresses that belong to one firewall alone. */
  readonly addresses: readonly string[];
  /** `comparison.ignore` of all members. */
  readonly ignore: readonly string[];
}

const addressLike = /\b\d+\.\d+\.\d+\.\d+\b|\b[\da-f]{1,4}:[\da-f]{0,4}:[\da-f:]*/g;

/** Removes the intended differences from lines. */
export class Normalizer {
  readonly #addresses: ReadonlySet<string>;
  /** The parts of each text between its wildcards. They are searched one by one, which needs no backtracking. */
  readonly #ignored: readonly (readonly RegExp[])[];

  constructor({ addresses, ignore }: Intended) {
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

  ignores(text: string): boolean {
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

  /** Every firewall's address becomes the same word: a rule may name the own one, the others, or all. @returns null if it is ignored */
  line(text: string): string | null {
    const line = text
      .replace(sourceNatPorts, '$1 PORTS')
      .replace(addressLike, (it) => (this.#addresses.has(it) ? 'FIREWALL' : it));
    return this.ignores(text) || (line !== text && this.ignores(line)) ? null : line;
  }
}
