// The sets of one transaction.
import { inSlices } from '../../runtime/pacing.ts';
import type { OwnLoad } from '../../sets/set-messages.ts';
import { elementsOf, type ListedSet, type ListedTable, listSet, setsIn } from '../listing.ts';
import {
  elementText,
  type SetElement,
  uptimeMs,
  withOwnTimeout,
  withoutStatements,
} from './element.ts';
import { startsOfAll } from './kernel-keys.ts';
import { defaultTimeoutOf, statementsIn } from './set-header.ts';

/** In a set with a default timeout, no element is permanent. */
const longestTimeout = '36500d';

/** The replicated sets, by the names of `setName`. */
export interface SetSource {
  names(): readonly string[];
  expectLoad(name: string, load: OwnLoad): void;
}

/** A set that a transaction creates again. */
export interface SetLoad {
  readonly elements: readonly SetElement[];
  /** The elements of the file that comes into force, and those of the file that goes. */
  readonly declared: readonly SetElement[];
  readonly declaredBefore: readonly SetElement[];
  /** The elements that an undo brings back, although the change has removed them. */
  readonly restored: readonly SetElement[];
}

/**
 * Lists a set again.
 * @returns null if the kernel has no such set, or one whose header does not pass the test
 * @throws {Error} If nft fails.
 */
export async function liveSet(
  tables: readonly ListedTable[],
  name: string,
  test: (header: string) => boolean,
): Promise<ListedSet | null> {
  for (const table of tables)
    for (const object of table.objects.values())
      if (object.set !== null && `${table.name} ${object.name}` === name && test(object.set.header))
        return await listSet(table.name, object);
  return null;
}

/** The elements of a set, in the form that a set with this header takes. They keep the time that they have left. */
export async function elementsFor(header: string, set: ListedSet): Promise<readonly SetElement[]> {
  let elements = await elementsOf(set);
  const [before, next] = [defaultTimeoutOf(set.header), defaultTimeoutOf(header)];
  const keepingTime = (it: SetElement): SetElement => {
    const timeout = it.expiresMs === null ? next && longestTimeout : before;
    return timeout === null ? it : withOwnTimeout(it, timeout);
  };
  if (before !== next) elements = elements.map(keepingTime);
  return statementsIn(set.header) === statementsIn(header)
    ? elements
    : elements.map(withoutStatements);
}

/** The sets that can stay in the kernel while their table is emptied. A table with flags is created again. */
export function keepable(tables: readonly ListedTable[]): ReadonlyMap<string, ListedSet> {
  return setsIn(tables.filter(({ head }) => !head.includes('\tflags ')));
}

export async function textsOf(elements: readonly SetElement[]): Promise<string[]> {
  const [texts, nowMs] = [[] as string[], uptimeMs()];
  await inSlices(elements.values(), (it) => {
    const text = elementText(it, nowMs);
    if (text !== null) texts.push(text);
  });
  return texts;
}

/** Without this, the thread of the replicated sets would take every element of a load for a declared one. */
export async function announce(
  source: SetSource,
  loads: ReadonlyMap<string, SetLoad>,
): Promise<void> {
  for (const [name, { elements, declared, declaredBefore, restored }] of loads) {
    if (!source.names().includes(`nft ${name}`)) continue;
    const ofFile = new Set(await startsOfAll(declared));
    const ofRunTime = async (some: readonly SetElement[]): Promise<string[]> =>
      (await startsOfAll(some)).filter((it) => !ofFile.has(it));
    source.expectLoad(`nft ${name}`, {
      carried: await ofRunTime(elements),
      restored: await ofRunTime(restored),
      declaredBefore: await startsOfAll(declaredBefore),
    });
  }
}
