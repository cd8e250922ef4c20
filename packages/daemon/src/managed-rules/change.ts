// The load of a file on one firewall.
import type { DeclaredSet, SetDeclarations } from './elements/declared-sets.ts';
import type { SetElement } from './elements/element.ts';
import { afterChange, differing } from './elements/merge.ts';
import { withPermanentNeighbors } from './elements/neighbors.ts';
import { hasRanges, hasSameType, refersToObjects } from './elements/set-header.ts';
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
import { elementsOf, setsIn } from './listing.ts';
import { blanked, type Outline, placeOfSet, type Span } from './outline.ts';
import { type OwnPart, removalOfParts } from './ownership.ts';
import { commitTransaction, type Transaction } from './transaction.ts';

export interface Change {
  readonly outline: Outline;
  readonly placeOf: Transaction['placeOf'];
  /** Of the rules that are replaced, and of the file. */
  readonly oldSets: SetDeclarations;
  readonly newSets: SetDeclarations;
  /** As `FAMILY TABLE SET`: the sets whose elements have a limit or a quota that the file changes. They begin empty. */
  readonly changedMeters: ReadonlySet<string>;
}

/** What becomes of the sets that the file declares. */
export interface SetPlan {
  /** These stay in the kernel, so that they lose no element that is added during the load, and no counter. */
  readonly kept: ReadonlySet<string>;
  /** The others are created again. */
  readonly loads: ReadonlyMap<string, SetLoad>;
  readonly warnings: readonly string[];
}

/** @param parts listed with their elements */
export async function planSets(change: Change, parts: readonly OwnPart[]): Promise<SetPlan> {
  const [present, candidates] = [setsIn(parts), keepable(parts)];
  const kept = new Set<string>();
  const loads = new Map<string, SetLoad>();
  const warnings: string[] = [];
  for (const [name, declared] of change.newSets) {
    const set = present.get(name);
    const isCarried =
      set !== undefined && hasSameType(set.header, declared.header) && !isReset(change, name);
    const live = isCarried ? await elementsFor(declared.header, set) : [];
    const isAlike = isCarried && candidates.get(name)?.header === declared.header;
    if (isAlike && (await needsNoLoad(change.oldSets.get(name), declared, live))) kept.add(name);
    else loads.set(name, await loadOf(change, name, live, warnings));
  }
  for (const [name, set] of present) {
    const next = change.newSets.get(name);
    if (isReset(change, name) || (next !== undefined && hasSameType(set.header, next.header)))
      continue;
    const declared = change.oldSets.get(name)?.elements ?? [];
    const lost = await without(await elementsOf(set), declared, {
      hasRanges: hasRanges(set.header),
    });
    if (lost.length > 0)
      warnings.push(
        `the set ${name} is removed, or gets another type, so it loses its run-time elements`,
      );
  }
  return { kept, loads, warnings };
}

/** @param set `FAMILY TABLE SET` */
export function isReset({ changedMeters }: Change, set: string): boolean {
  return changedMeters.has(set);
}

export async function transactionOf(
  { outline, placeOf }: Change,
  parts: readonly OwnPart[],
  { kept, loads }: Omit<SetPlan, 'warnings'>,
): Promise<Transaction> {
  const elements = new Map<string, readonly string[]>();
  for (const [name, it] of loads)
    if (it.elements !== it.declared) elements.set(name, await textsOf(it.elements));
  const body = withoutElements(outline, [...kept, ...elements.keys()]);
  return { removal: removalOfParts(parts, kept), body, elements, placeOf };
}

/**
 * Loads the file in one transaction. The sets that it creates again are listed just before.
 * @throws {Error} If nothing has changed.
 */
export async function commitChange(
  change: Change,
  parts: readonly OwnPart[],
  planned: ReadonlySet<string>,
  source: SetSource,
): Promise<void> {
  const present = keepable(parts);
  const isStillAlike = (name: string): boolean =>
    present.get(name)?.header === change.newSets.get(name)!.header;
  const commit = async (kept: ReadonlySet<string>): Promise<void> => {
    const loads = new Map<string, SetLoad>();
    for (const [name, { header }] of change.newSets) {
      if (kept.has(name)) continue;
      const set = await liveSet(
        parts,
        name,
        (it) => hasSameType(it, header) && !isReset(change, name),
      );
      loads.set(name, await loadOf(change, name, set ? await elementsFor(header, set) : []));
    }
    await announce(source, loads);
    await commitTransaction(await transactionOf(change, parts, { kept, loads }));
  };
  const kept = new Set([...planned].filter(isStillAlike));
  // A new rule may need more of a set than its header shows, and `create set` needs a set that does not exist.
  await commit(kept).catch((error) => (kept.size > 0 ? commit(new Set()) : Promise.reject(error)));
}

/** The body of a file without the elements of these sets. */
export function withoutElements(outline: Outline, sets: readonly string[]): string {
  const fillersOf = (set: string): readonly Span[] => {
    const [table, name] = placeOfSet(outline, set);
    return table?.fillers.get(name) ?? [];
  };
  return blanked(outline.body, sets.flatMap(fillersOf));
}

async function needsNoLoad(
  old: DeclaredSet | undefined,
  { header, elements }: DeclaredSet,
  live: readonly SetElement[],
): Promise<boolean> {
  if (refersToObjects(header)) return false;
  if ((await differing(old?.elements ?? [], elements)).length > 0) return false;
  return (await without(elements, live, { hasRanges: hasRanges(header) })).length === 0;
}

async function loadOf(
  { oldSets, newSets }: Change,
  name: string,
  live: readonly SetElement[],
  warnings: string[] = [],
): Promise<SetLoad> {
  const { header, elements: newFile } = newSets.get(name)!;
  const old = oldSets.get(name);
  const oldFile = old !== undefined && hasSameType(old.header, header) ? old.elements : [];
  const withRanges = hasRanges(header) || hasRanges(old?.header ?? '');
  const merged = await afterChange({ oldFile, newFile, live }, withRanges);
  const elements = merged === newFile ? merged : await withPermanentNeighbors(merged, header);
  if (elements !== merged)
    warnings.push(
      `nft merges elements of the set ${name} with adjacent ranges of the file, so they lose their timeout`,
    );
  return { elements, declared: newFile, declaredBefore: oldFile, restored: [] };
}
