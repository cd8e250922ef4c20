// Which elements a set has after a change of the rules, and after its undo.
//
// A file declares 10.0.0.0/24, and 10.0.1.5 is banned at run time. The next file declares 10.0.1.0/24 instead.
// After the change, the set has only that range. After an undo, it has the old range and the ban again.
import { inSlices } from '../../runtime/pacing.ts';
import { identityOf, type SetElement } from './element.ts';
import { without } from './subtraction.ts';

type Elements = readonly SetElement[];

/** The elements of the new file, and those of run time. Where the file has changed an element, the file wins. */
export async function afterChange(
  { oldFile, newFile, live }: Readonly<Record<'oldFile' | 'newFile' | 'live', Elements>>,
  hasRanges: boolean,
): Promise<Elements> {
  const ofRunTime = await without(live, oldFile, { hasRanges, needsEqualValue: true });
  if (ofRunTime.length === 0) return newFile;
  const carried = await without(ofRunTime, await differing(oldFile, newFile), { hasRanges });
  return [...(await without(newFile, carried, { hasRanges })), ...carried];
}

/** The elements from before the change, with what was added or deleted since its load. */
export async function afterUndo(
  { before, loaded, live }: Readonly<Record<'before' | 'loaded' | 'live', Elements>>,
  hasRanges: boolean,
): Promise<Elements> {
  const added = await without(live, loaded, { hasRanges, needsEqualValue: true });
  const deleted = await without(loaded, live, { hasRanges, needsEqualValue: true });
  const unchanged = await without(before, [...added, ...deleted], { hasRanges });
  // Packets may have renewed a timeout.
  const newest = await byIdentity(live);
  const renewed: SetElement[] = [];
  await inSlices(unchanged.values(), (it) => renewed.push(newest.get(identityOf(it)) ?? it));
  return [...renewed, ...added];
}

/** The elements that only one of the two lists has. */
export async function differing(a: Elements, b: Elements): Promise<Elements> {
  if (a === b) return [];
  const [inA, inB] = [await byIdentity(a), await byIdentity(b)];
  const result: SetElement[] = [];
  await inSlices(inA.entries(), ([identity, it]) => inB.delete(identity) || result.push(it));
  return result.concat([...inB.values()]);
}

async function byIdentity(elements: Elements): Promise<Map<string, SetElement>> {
  const result = new Map<string, SetElement>();
  await inSlices(elements.values(), (it) => result.set(identityOf(it), it));
  return result;
}
