import { listLinks } from '@raftwall/netlink/internal';

/** The indexes of the interfaces, by their names. */
export type Links = Readonly<Record<string, number>>;

/** A quoted name after one of these words stands for an index. */
const indexWords = ['iif', 'oif', 'sdif', 'to', 'device'];
const wordOrString = /"[^"]*"|\b(?:[io]if|sdif|to|device|\w+name|comment|prefix|helper)\b/g;

/** Adapts a listing to the interfaces that have gone since, as the kernel adapts its rules. nft would refuse their names. */
export class LostLinks {
  readonly #indexes: Map<string, number>;

  constructor(before: Links) {
    this.#indexes = new Map(Object.entries(before));
    for (const { name } of listLinks()) this.#indexes.delete(name);
  }

  inRules(listing: string): string {
    if (this.#indexes.size === 0) return listing;
    const adapt = (line: string): string =>
      /^\t\t(?:type \w+ hook |devices = )/.test(line) ? this.#inHook(line) : this.#inRule(line);
    return listing.split('\n').map(adapt).join('\n');
  }

  inElement(text: string): string {
    return text.replace(/"[^"]*"/g, (it) => this.#indexOr(it));
  }

  #inRule(line: string): string {
    let isIndex = false;
    return line.replace(wordOrString, (found) => {
      if (found.startsWith('"')) return isIndex ? this.#indexOr(found) : found;
      isIndex = indexWords.includes(found);
      return found;
    });
  }

  /** A chain or a flowtable without devices gets no packets. */
  #inHook(line: string): string {
    const [found, one, several = one] = /\bdevice (\S+)|\bdevices = \{ (.*?) \}/.exec(line) ?? [];
    if (found === undefined) return line;
    const left = several!.split(', ').filter((it) => !this.#indexes.has(it.replaceAll('"', '')));
    if (left.length === 0) return '';
    return one === undefined ? line.replace(found, `devices = { ${left.join(', ')} }`) : line;
  }

  #indexOr(quoted: string): string {
    return `${this.#indexes.get(quoted.slice(1, -1)) ?? quoted}`;
  }
}
