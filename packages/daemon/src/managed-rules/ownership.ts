// Which parts of the kernel's rules are the site's own. A change and its undo touch nothing else.
import type { ListedTable } from './listing.ts';
import { type Outline, removalOf } from './outline.ts';

/** By table: the objects that the site's files have declared, as in `chain input`. */
export type Owned = Readonly<Record<string, readonly string[]>>;

/** The part of a table that a change replaces. */
export interface OwnPart extends ListedTable {
  /** The chains of other programs. If there are none, the part is the whole table. */
  readonly foreignChains: readonly string[];
}

/** Also those of ip6tables, arptables and ebtables. */
const tableOfIptables = /^(ip6?|arp|bridge) (filter|nat|mangle|raw|security|broute)$/;
const chainOfIptables = /^chain (INPUT|FORWARD|OUTPUT|PREROUTING|POSTROUTING|BROUTING)$/;
const shownChainsMax = 8;

export function ownedBy({ tables }: Pick<Outline, 'tables'>): Owned {
  return Object.fromEntries([...tables].map(([name, { objects }]) => [name, [...objects]]));
}

export function joinOwned(...all: readonly Owned[]): Owned {
  const joined = new Map<string, readonly string[]>();
  for (const [table, objects] of all.flatMap((it) => Object.entries(it)))
    joined.set(table, [...new Set([...(joined.get(table) ?? []), ...objects])]);
  return Object.fromEntries(joined);
}

/** In a table without foreign chains, objects that were added by hand are a part of it too. */
export function ownPartOf(table: ListedTable, owned: readonly string[]): OwnPart {
  const own = new Set(owned);
  const foreignChains = [...table.objects]
    .filter(([key, { kind }]) => kind === 'chain' && !own.has(key))
    .map(([, { name }]) => name);
  if (foreignChains.length === 0) return { ...table, foreignChains };
  const objects = new Map([...table.objects].filter(([key]) => own.has(key)));
  return { ...table, head: '', objects, foreignChains };
}

/**
 * The part that a file replaces or removes.
 * @param owned by the earlier files
 * @throws {Error} If it would remove another program's chains or rules.
 */
export function replacedPartOf(table: ListedTable, owned: Owned, outline: Outline): OwnPart {
  const { name, isOfIptables } = table;
  const isDeleted = outline.deleted.includes(name);
  if (isDeleted && !isOfIptables) return { ...table, foreignChains: [] };
  const earlier = owned[name] ?? [];
  // Programs add their rules to the built-in chains of iptables, whoever has created those.
  const mayHaveForeignRules = (object: string): boolean =>
    tableOfIptables.test(name) &&
    chainOfIptables.test(object) &&
    (isOfIptables || (!earlier.includes(object) && hasRules(table, object)));
  const objects = [...earlier, ...(outline.tables.get(name)?.objects ?? [])].filter(
    (it) => !mayHaveForeignRules(it),
  );
  const part = ownPartOf(table, objects);
  if (isDeleted)
    throw new Error(
      `the table ${name} has rules of iptables, which nft could not load again after a mistake. Remove them with iptables`,
    );
  if (outline.tables.has(name) && part.foreignChains.length > 0)
    throw new Error(
      `the table ${name} has chains of another program, or chains that were added by hand: ${shown(part.foreignChains)}. ` +
        'Move your rules into a table with another name, or delete those chains with nft',
    );
  return part;
}

/** Commands that remove these parts. @param kept sets that stay in the kernel, as `FAMILY TABLE SET` */
export function removalOfParts(parts: readonly OwnPart[], kept: ReadonlySet<string>): string {
  return parts.map((it) => removalOfPart(it, kept)).join('');
}

function removalOfPart(part: OwnPart, kept: ReadonlySet<string>): string {
  const all = [...part.objects.values()];
  const removed = all.filter(({ name, set }) => set === null || !kept.has(`${part.name} ${name}`));
  if (removed.length === all.length && part.foreignChains.length === 0)
    return removalOf([part.name]);
  const commands = (verb: string, kinds: RegExp): string[] =>
    removed
      .filter(({ kind }) => kinds.test(kind))
      .map(({ kind, name }) => `${verb} ${kind} ${part.name} ${name}\n`);
  // Rules refer to everything, and maps refer to chains and to other objects.
  return [
    ...commands('flush', /^chain$/),
    ...commands('delete', /^(set|map)$/),
    ...commands('delete', /^(?!set$|map$)/),
  ].join('');
}

function hasRules({ objects }: ListedTable, chain: string): boolean {
  return /^\t\t(?!type |comment )/m.test(objects.get(chain)?.text ?? '');
}

function shown(chains: readonly string[]): string {
  const rest = chains.length - shownChainsMax;
  return chains.slice(0, shownChainsMax).join(', ') + (rest > 0 ? ` and ${rest} more` : '');
}
