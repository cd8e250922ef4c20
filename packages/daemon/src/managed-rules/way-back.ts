// The kernel as it was before a change, and the undo that loads it.
import { listLinks } from '@raftwall/netlink/internal';
import { type Change, isReset, type SetPlan } from './change.ts';
import { type SetElement, uptimeMs } from './elements/element.ts';
import { afterUndo } from './elements/merge.ts';
import { withPermanentNeighbors } from './elements/neighbors.ts';
import { hasInterfaceIndexes, hasRanges, hasSameType } from './elements/set-header.ts';
import {
  announce,
  elementsFor,
  keepable,
  liveSet,
  type SetLoad,
  type SetSource,
  textsOf,
} from './elements/set-loads.ts';
import { without } from './elements/subtraction.ts';
import {
  elementsOf,
  type ListedSet,
  type ListedTable,
  listPresent,
  setsIn,
  textOfTable,
} from './listing.ts';
import { type Links, LostLinks } from './lost-links.ts';
import type { Outline } from './outline.ts';
import {
  joinOwned,
  type Owned,
  type OwnPart,
  ownedBy,
  ownPartOf,
  removalOfParts,
} from './ownership.ts';
import { checkTransaction, commitTransaction, type Transaction } from './transaction.ts';

/** It is stored as JSON. */
export interface WayBack {
  /** Of the change. */
  readonly id: string;
  /** What an undo removes: the objects from before the change, and those of the change. */
  readonly owned: Owned;
  /** The tables from before the change, without the elements of `sets`. */
  readonly body: string;
  /** The same as the confirmed file has them, if the kernel had no drift. nft lists some rules wrongly, or in a form that it refuses. */
  readonly file?: string;
  /** By `FAMILY TABLE SET`. */
  readonly sets: Readonly<Record<string, SavedSet>>;
  readonly links: Links;
}

interface SavedSet {
  readonly before: ListedSet;
  /** As the change creates it; null if the change leaves it in the kernel, or removes it. */
  readonly loaded: ListedSet | null;
  /** The elements that the earlier file declares. */
  readonly declared: string;
  /** The elements that the change's rules add have another limit, so an undo does not keep them. */
  readonly isReset: boolean;
}

/** What release 0.6.0 has saved for a change that was unconfirmed when its raftwalld was killed. */
export interface FormerWayBack {
  readonly id: string;
  readonly tables: readonly string[];
  readonly saved: readonly { readonly tool: string; readonly text: string }[];
}

/** Which of the elements that were added or deleted since the change an undo keeps. */
type Kept = 'in-place' | 'all' | 'of-unchanged-sets' | 'none';

const placeOf = (line: number): string => `line ${line} of the earlier rules`;

/** @param parts listed with their elements */
export async function wayBackOf(
  id: string,
  change: Change,
  parts: readonly OwnPart[],
  { loads }: SetPlan,
): Promise<WayBack> {
  const { outline, oldSets, newSets } = change;
  const listOf = async (elements: readonly SetElement[]): Promise<string> =>
    (await textsOf(elements)).join(',');
  const sets: Record<string, SavedSet> = {};
  for (const [name, before] of setsIn(parts)) {
    const load = loads.get(name);
    const loaded = load && {
      header: newSets.get(name)!.header,
      list: await listOf(load.elements),
      atMs: uptimeMs(),
    };
    const declared = await listOf(oldSets.get(name)?.elements ?? []);
    sets[name] = { before, loaded: loaded ?? null, declared, isReset: isReset(change, name) };
  }
  return {
    id,
    owned: joinOwned(objectsOf(parts), ownedBy(outline)),
    body: parts.map(textOfTable).join(''),
    sets,
    links: Object.fromEntries(listLinks().map(({ name, index }) => [name, index])),
  };
}

/**
 * Release 0.6.0 went back to the confirmed file.
 * @returns null if that needs iptables. The change then stays until the next one, or until a boot.
 */
export async function fromFormer(
  { id, tables, saved }: FormerWayBack,
  confirmed: Outline | null,
): Promise<WayBack | null> {
  if (confirmed === null && saved.some(({ tool }) => tool !== 'nft')) return null;
  const present = await listPresent([...tables, ...(confirmed?.tables.keys() ?? [])], {
    isTerse: true,
  });
  const listings = saved.flatMap(({ tool, text }) => (tool === 'nft' ? text : []));
  const body = [confirmed?.body ?? '', ...listings].join('\n');
  return { id, owned: objectsOf(present), body, sets: {}, links: {} };
}

function objectsOf(tables: readonly ListedTable[]): Owned {
  return Object.fromEntries(tables.map(({ name, objects }) => [name, [...objects.keys()]]));
}

/** For a change on top of an undo that has failed. Its own undo must go back to before both. */
export function behind(earlier: WayBack, later: WayBack, parts: readonly OwnPart[]): WayBack {
  const others = parts.filter(({ name }) => !Object.hasOwn(earlier.owned, name));
  const sets = Object.fromEntries([...setsIn(others).keys()].map((it) => [it, later.sets[it]!]));
  for (const [name, it] of Object.entries(earlier.sets))
    sets[name] = { ...it, loaded: later.sets[name]?.loaded ?? it.loaded };
  return {
    id: later.id,
    owned: joinOwned(earlier.owned, later.owned),
    body: earlier.body + others.map(textOfTable).join(''),
    sets,
    links: { ...later.links, ...earlier.links },
  };
}

/** @param kept the sets that the change leaves in the kernel @throws {Error} If nft would not load it. */
export async function checkWayBack(
  { body, sets }: WayBack,
  parts: readonly OwnPart[],
  kept: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<void> {
  if (parts.length === 0) return;
  const elements = new Map<string, readonly string[]>();
  for (const [name, { before }] of Object.entries(sets))
    if (!kept.has(name)) elements.set(name, await textsOf(await elementsOf(before)));
  const removal = removalOfParts(parts, new Set());
  await checkTransaction({ removal, body, elements, placeOf }, signal);
}

/** It may be repeated, also if the change was never loaded. @throws {Error} If nothing has changed. */
export async function goBack(wayBack: WayBack, source: SetSource): Promise<void> {
  const tables = await listPresent(Object.keys(wayBack.owned), { isTerse: true });
  const own = tables.map((it) => ownPartOf(it, wayBack.owned[it.name]!));
  // A chain that was added since the change may use the site's chains and sets. It then goes with them.
  const whole = tables.map((it, at) => (it.isOfIptables ? own[at]! : { ...it, foreignChains: [] }));
  const scopes = own.some((it) => it.foreignChains.length > 0) ? [own, whole] : [own];
  let failure: unknown;
  // An element that was added meanwhile may not fit into the earlier set, and the earlier rules matter more.
  for (const kept of ['in-place', 'all', 'of-unchanged-sets', 'none'] as const)
    for (const parts of scopes) {
      const { transaction, loads } = await undoOf(wayBack, parts, kept);
      await announce(source, loads);
      // Only the listing can do without an interface that has gone.
      for (const body of [wayBack.file ?? [], transaction.body].flat())
        try {
          return await commitTransaction({ ...transaction, body });
        } catch (error) {
          failure = error;
        }
    }
  throw failure;
}

async function undoOf(
  { body, sets, links }: WayBack,
  parts: readonly OwnPart[],
  kept: Kept,
): Promise<{ readonly transaction: Transaction; readonly loads: ReadonlyMap<string, SetLoad> }> {
  const [present, lost] = [keepable(parts), new LostLinks(links)];
  const inPlace = new Set<string>();
  const loads = new Map<string, SetLoad>();
  const elements = new Map<string, readonly string[]>();
  for (const [name, saved] of Object.entries(sets)) {
    const { header } = saved.before;
    const hasStayed =
      saved.loaded === null && !saved.isReset && present.get(name)?.header === header;
    if (kept === 'in-place' && hasStayed) {
      inPlace.add(name);
      continue;
    }
    const isMerged = (other: string): boolean =>
      kept === 'of-unchanged-sets'
        ? other === header
        : kept !== 'none' && hasSameType(other, header);
    const set = saved.isReset ? null : await liveSet(parts, name, isMerged);
    const load = await undoOfSet(saved, set && (await elementsFor(header, set)));
    const texts = await textsOf(load.elements);
    loads.set(name, load);
    elements.set(name, hasInterfaceIndexes(header) ? texts.map((it) => lost.inElement(it)) : texts);
  }
  const removal = removalOfParts(parts, inPlace);
  return { transaction: { removal, body: lost.inRules(body), elements, placeOf }, loads };
}

async function undoOfSet(saved: SavedSet, live: readonly SetElement[] | null): Promise<SetLoad> {
  const before = await elementsOf(saved.before);
  const declared = await elementsOf({ ...saved.before, list: saved.declared });
  if (live === null) return { elements: before, declared, declaredBefore: [], restored: before };
  const loaded = saved.loaded === null ? before : await elementsOf(saved.loaded);
  const withRanges = hasRanges(saved.before.header) || hasRanges(saved.loaded?.header ?? '');
  const merged = await afterUndo({ before, loaded, live }, withRanges);
  const elements = await withPermanentNeighbors(merged, saved.before.header);
  const restored = await without(elements, live, { hasRanges: false });
  return { elements, declared, declaredBefore: [], restored };
}
