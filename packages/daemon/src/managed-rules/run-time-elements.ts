import { Source, type StoredSet } from '@raftwall/replicator/sets';
import { inSlices } from '../runtime/pacing.ts';
import { runTool } from '../runtime/tool-output.ts';
import { declaredStarts, elementsIn, startsOf, withElements } from './element-texts.ts';

/** The replicated sets, by the names of `setName`. */
export interface SetSource {
  names(): readonly string[];
  /** undefined while the log has no such set, or is not read yet. */
  stored(name: string): StoredSet | undefined;
  /** The next load of the set brings these elements along, and does not declare them. */
  expectCarried(name: string, starts: readonly string[]): void;
}

/** The run-time elements of one set, as nft has listed them. */
export interface Carried {
  /** `FAMILY TABLE SET` */
  readonly set: string;
  readonly elements: readonly string[];
}

/** Finds the elements, such as bans, that must be in a set again when a load has replaced it. */
export class RunTimeElements {
  readonly #sets: SetSource;

  constructor(sets: SetSource) {
    this.#sets = sets;
  }

  /** @param rulesets the one in the kernel, and the next one @param tables those of the next one */
  async collect(
    rulesets: readonly string[],
    tables: readonly string[],
  ): Promise<readonly Carried[]> {
    const carried: Carried[] = [];
    for (const set of tables.flatMap((it) => this.#setsIn(it))) {
      const listed = elementsIn(await listingOf(set));
      const isRunTime = await this.#testFor(set, rulesets);
      const elements: string[] = [];
      const starts: string[] = [];
      await inSlices(listed.values(), (element) => {
        if (!isRunTime(element)) return;
        elements.push(element);
        starts.push(...startsOf(element));
      });
      this.#sets.expectCarried(`nft ${set}`, starts);
      if (elements.length > 0) carried.push({ set, elements });
    }
    return carried;
  }

  /** The listing of a table, with only those elements that `collect` would leave behind. */
  async removeFrom(listing: string, table: string, rulesets: readonly string[]): Promise<string> {
    let text = listing;
    for (const set of this.#setsIn(table)) {
      const isRunTime = await this.#testFor(set, rulesets);
      text = withElements(text, nameOf(set), (it) => !isRunTime(it));
    }
    return text;
  }

  #setsIn(table: string): string[] {
    const names = this.#sets.names().filter((it) => it.startsWith(`nft ${table} `));
    return names.map((it) => it.slice('nft '.length));
  }

  /** An element is not of run time if the last load has declared it, or if the next one does. */
  async #testFor(set: string, rulesets: readonly string[]): Promise<(it: string) => boolean> {
    const declared = new Set<string>();
    for (const ruleset of rulesets)
      await inSlices(declaredStarts(ruleset, nameOf(set)), (it) => declared.add(it));
    for (const [key, { source, expiresMs }] of this.#sets.stored(`nft ${set}`)?.rows ?? []) {
      const isFromLoad = source === Source.declared || source === Source.merged;
      // The key of a range is its start and its end.
      if (isFromLoad && expiresMs > 0) declared.add(key).add(key.slice(0, key.length / 2));
    }
    return (element) => !startsOf(element).some((it) => declared.has(it));
  }
}

function nameOf(set: string): string {
  return set.split(' ')[2]!;
}

/** Empty if the kernel has no such set. */
async function listingOf(set: string): Promise<string> {
  const list = (kind: string): ReturnType<typeof runTool> =>
    runTool('nft', ['--numeric', 'list', kind, ...set.split(' ')]);
  return (await list('set')).text || (await list('map')).text;
}
