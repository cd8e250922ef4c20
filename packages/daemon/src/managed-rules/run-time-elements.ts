import { Source, type StoredSet } from '@raftwall/replicator/sets';
import { inSlices } from '../runtime/pacing.ts';
import { runTool } from '../runtime/tool-output.ts';
import type { OwnLoad } from '../sets/set-messages.ts';
import { Declaration } from './declaration.ts';
import { elementsIn, startsOf, withElements } from './element-texts.ts';

/** The replicated sets, by the names of `setName`. */
export interface SetSource {
  names(): readonly string[];
  /** undefined while the log has no such set, or is not read yet. */
  stored(name: string): StoredSet | undefined;
  expectLoad(name: string, load: OwnLoad): void;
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

  /** @param present the ruleset in the kernel @param tables those of the next ruleset */
  async collect(
    present: string,
    next: string,
    tables: readonly string[],
  ): Promise<readonly Carried[]> {
    const carried: Carried[] = [];
    for (const set of tables.flatMap((it) => this.#setsIn(it))) {
      const { starts: declaredBefore } = await Declaration.read(present, nameOf(set));
      const declaration = await Declaration.read(next, nameOf(set));
      const listed = elementsIn(await listingOf(set));
      const isRunTime = this.#testFor(set, declaredBefore.concat(declaration.starts));
      const elements: string[] = [];
      const starts: string[] = [];
      await inSlices(listed.values(), (element) => {
        const own = startsOf(element);
        if (!isRunTime(element) || own.some((it) => declaration.covers(it))) return;
        elements.push(element);
        starts.push(...own);
      });
      this.#sets.expectLoad(`nft ${set}`, { carried: starts, declaredBefore });
      if (elements.length > 0) carried.push({ set, elements });
    }
    return carried;
  }

  /** The listing of a table, with only those elements that `collect` would leave behind. */
  async removeFrom(listing: string, table: string, next: string): Promise<string> {
    let text = listing;
    for (const set of this.#setsIn(table)) {
      const { starts } = await Declaration.read(next, nameOf(set));
      const isRunTime = this.#testFor(set, starts);
      text = withElements(text, nameOf(set), (it) => !isRunTime(it));
    }
    return text;
  }

  #setsIn(table: string): string[] {
    const names = this.#sets.names().filter((it) => it.startsWith(`nft ${table} `));
    return names.map((it) => it.slice('nft '.length));
  }

  /** An element is not of run time if the log knows it as declared, or if it has one of these starts. */
  #testFor(set: string, starts: readonly string[]): (element: string) => boolean {
    const declared = new Set(starts);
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
