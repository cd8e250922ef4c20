import { createHash } from 'node:crypto';
import { Turns } from '@raftwall/replicator';
import { inSlices } from '../../runtime/pacing.ts';
import { elementsOf, type ListedTable, listTable, setsIn } from '../listing.ts';
import { type Outline, removalOf, scratchOf, skeletonOf } from '../outline.ts';
import { commitTransaction } from '../transaction.ts';
import type { SetElement } from './element.ts';

/** A set as a file alone would make it. */
export interface DeclaredSet {
  readonly header: string;
  readonly elements: readonly SetElement[];
}

/** By `FAMILY TABLE SET`. */
export type SetDeclarations = ReadonlyMap<string, DeclaredSet>;

/** Those of the confirmed rules, of a change, and of a diff. */
const rememberedMax = 3;

/**
 * Finds the elements that a file declares, spelled as nft lists them. A file may name them by variables, services or ranges that nft
 * merges, so nft loads its sets into a scratch table. That table has no rule and no hook.
 */
export class DeclaredSets {
  readonly #turns = new Turns();
  /** By a digest of their skeletons, the most recently used last. Most changes leave the skeletons as they are. */
  readonly #remembered = new Map<string, SetDeclarations>();

  /** @param outline of a file that nft has accepted @throws {Error} If nft fails. */
  async of(outline: Outline, signal: AbortSignal): Promise<SetDeclarations> {
    const hash = createHash('sha256');
    await inSlices(skeletonsOf(outline), ([table, body]) => hash.update(`${table}\n${body}\n`));
    const key = hash.digest('hex');
    const sets = this.#remembered.get(key) ?? (await this.#turns.take(() => read(outline, signal)));
    this.#remembered.delete(key);
    this.#remembered.set(key, sets);
    for (const it of [...this.#remembered.keys()].slice(0, -rememberedMax))
      this.#remembered.delete(it);
    return sets;
  }
}

/** Of the tables that have sets. */
function* skeletonsOf(outline: Outline): Generator<readonly [string, string]> {
  for (const [name, table] of outline.tables)
    if ([...table.objects].some((it) => /^(set|map) /.test(it)))
      yield [name, skeletonOf(outline, table)];
}

async function read(outline: Outline, signal: AbortSignal): Promise<SetDeclarations> {
  const sets = new Map<string, DeclaredSet>();
  for (const [table, body] of skeletonsOf(outline)) {
    signal.throwIfAborted();
    const listed = await listSkeleton(table, body, signal);
    for (const [name, set] of setsIn([{ ...listed, name: table }])) {
      const elements = (await elementsOf(set)).map((it) => ({ ...it, expiresMs: null }));
      sets.set(name, { header: set.header, elements });
    }
  }
  return sets;
}

async function listSkeleton(
  table: string,
  body: string,
  signal: AbortSignal,
): Promise<ListedTable> {
  const scratch = scratchOf(table);
  const load = { removal: removalOf([scratch]), placeOf: () => `the sets of the table ${table}` };
  await commitTransaction({ ...load, body });
  try {
    return await listTable(scratch, { signal });
  } finally {
    await commitTransaction({ ...load, body: '' });
  }
}
