import type { Tables } from '../../rules/rule-lines.ts';

/** By a firewall's own name for an interface: the name that it gets in the comparison. A wildcard ends with `*`. */
export type Renames = ReadonlyMap<string, string>;

/** The names under which the firewalls compare their interfaces. */
export interface Naming {
  /** By member. Those that keep their own names are left out. */
  readonly renames: ReadonlyMap<string, Renames>;
  /** Empty if every firewall keeps its own names. */
  readonly digest: string;
}

export const ownNaming: Naming = { renames: new Map(), digest: '' };

/** Each pattern has the text before a name and the name as its groups. It also matches what has to be skipped. */
const inIptables = /"(?:[^"\\]|\\.)*"|( (?:-[io]|--physdev-(?:in|out)|--oif) )(\S+)/g;
const inNft = /\b(?:comment|prefix|name|helper|set|type) "[^"]*"|(")([^"]*)"/g;
const inSysctl = /(net\.ipv[46]\.conf\.)([^.]+)/;
const inIpset = /(,(?:physdev:)?)([^\s,]+)/;
/** Of a flowtable or an ingress hook. Older versions of nft print them without quotes. */
const deviceList = /(?<=devices = \{ )[^{}]*(?= \})/g;
const elementList = /(?<=\{ )[^{}]*"[^{}]*(?= \})/g;
const negationList = /\b([io]if(?:name)?) != "[^"]*"(?: \1 != "[^"]*")+/g;

/** Rewrites the rules, sets and sysctls of one firewall with the names of the comparison. */
export class InterfaceNames {
  readonly naming: Naming;
  readonly #renames: Renames;
  /** From the names of the comparison to those of each firewall. */
  readonly #inverses: readonly Renames[];

  constructor(naming: Naming = ownNaming, member = '') {
    this.naming = naming;
    this.#renames = naming.renames.get(member) ?? new Map();
    this.#inverses = [...naming.renames.values()].map(inverseOf);
  }

  /** The name of the comparison for one of this firewall's interfaces. */
  of(name: string): string {
    return this.#renames.get(name) ?? name;
  }

  /** A text with the name of a sysctl, as this firewall has it. */
  ownSysctl(text: string): string {
    return renamedSysctl(text, inverseOf(this.#renames));
  }

  sysctls(values: ReadonlyMap<string, string>): Record<string, string> {
    const all = Array.from(values, ([name, it]) => [renamedSysctl(name, this.#renames), it]);
    return Object.fromEntries(all);
  }

  byInterface(values: Readonly<Record<string, string>>): Record<string, string> {
    return Object.fromEntries(Object.entries(values).map(([name, it]) => [this.of(name), it]));
  }

  /** It yields after each line. */
  *tables(tables: Tables): Generator<void, Tables> {
    if (this.naming.digest === '') return tables;
    const all = new Map<string, string[]>();
    for (const [name, lines] of tables) {
      all.set(name, []);
      for (const line of lines) {
        all.get(name)!.push(this.line(line));
        yield;
      }
    }
    return all;
  }

  line(line: string): string {
    if (this.naming.digest === '') return line;
    const renamed = renamedLine(line, this.#renames);
    if (line.startsWith('-')) return renamed;
    return renamed
      .replace(elementList, (it) => ordered(it.split(', ')).join(', '))
      .replace(deviceList, (it) => ordered(it.split(', ')).join(', '))
      .replace(negationList, (it) => ordered(it.split(/(?<=") /)).join(' '));
  }

  /** The elements of a set or map. @param listing What nft or ipset has printed for it. */
  elements(elements: Iterable<string>, listing: string): Iterable<string> {
    const isIpset = /^create \S+ hash:net,iface /.test(listing);
    const hasNames =
      isIpset || /^\t\ttype(?:of)? .*(?:ifname|iface_index|\b[io]if\b)/m.test(listing);
    if (this.naming.digest === '' || !hasNames) return elements;
    const renamed = [...elements].map((it) =>
      isIpset ? renamedIn(it, inIpset, this.#renames) : renamedLine(it, this.#renames),
    );
    return ordered(renamed);
  }

  /** A rule or a sysctl with the names of the comparison, as each firewall with other names writes it. */
  spellings(text: string): string[] {
    return this.#inverses.map((it) =>
      text.startsWith('sysctl ') ? renamedSysctl(text, it) : renamedLine(text, it),
    );
  }
}

/** nft sorts a list by the names in it, so the order changes with them. */
function ordered(names: readonly string[]): string[] {
  const keyed = names.map((text) => ({ text, key: sortKeyOf(text) }));
  return keyed.sort((a, b) => (a.key < b.key ? -1 : 1)).map(({ text }) => text);
}

/** The order in which nft 1.0 prints the names in a rule: by their length, and then from their last letter. */
function sortKeyOf(element: string): string {
  const name = /"([^"]*)"/.exec(element)?.[1] ?? '';
  return `${String(name.length).padStart(4)}${[...name].reverse().join('')} ${element}`;
}

function inverseOf(renames: Renames): Renames {
  return new Map(Array.from(renames, ([own, common]) => [common, own]));
}

function renamedLine(line: string, renames: Renames): string {
  if (renames.size === 0) return line;
  if (line.startsWith('-')) return renamedIn(line, inIptables, renames, '+');
  return renamedIn(line, inNft, renames).replace(deviceList, (list) =>
    list.replace(/(?<=^|, )[^\s",]+/g, (it) => renames.get(it) ?? it),
  );
}

function renamedIn(text: string, pattern: RegExp, renames: Renames, wildcard = '*'): string {
  return text.replace(pattern, (whole, before: string | undefined, name: string) => {
    const renamed = before && renames.get(name.replace(/\+$/, '*'));
    if (!renamed) return whole;
    const after = whole.slice(before.length + name.length);
    return before + renamed.replace(/\*$/, wildcard) + after;
  });
}

/** The dot of a VLAN interface is a slash there. */
function renamedSysctl(text: string, renames: Renames): string {
  return text.replace(inSysctl, (whole, before: string, name: string) => {
    const renamed = renames.get(name.replaceAll('/', '.'));
    return renamed === undefined ? whole : before + renamed.replaceAll('.', '/');
  });
}
