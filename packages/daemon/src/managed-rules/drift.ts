// The differences between the rules that a firewall has loaded and those that its kernel has now.
import { isDeepStrictEqual } from 'node:util';
import { runTool } from '../runtime/tool-output.ts';
import type { ListedTable } from './listing.ts';

/** By `FAMILY TABLE CHAIN` or the like: the lines of that object. */
type Lines = Readonly<Record<string, readonly string[]>>;

/** The tables of a ruleset, as nft has listed them after the load. It is stored as JSON. */
export interface Baseline {
  /** Of the ruleset. */
  readonly id: string;
  /** The version of nft. Another one may list the same rules differently. */
  readonly nft: string;
  /** It was listed long after the load, so it may have changes by hand. */
  readonly isLate: boolean;
  readonly lines: Lines;
}

const shownLinesMax = 50;
/** Packets change these. The first branch passes over a string. */
const state = /("[^"]*")| ?packets \d+ bytes \d+| used \w+(?: \w?bytes)?|\s*# count \d+/g;

/** @throws {Error} If nft fails. */
export async function baselineOf(
  id: string,
  tables: readonly ListedTable[],
  isLate: boolean,
): Promise<Baseline> {
  return { id, nft: await nftVersion(), isLate, lines: linesOf(tables) };
}

export async function nftVersion(): Promise<string> {
  const { text, error } = await runTool('nft', ['--version']);
  if (error !== null) throw new Error(error);
  return text.trim();
}

/** @returns lines such as `+ inet fw forward: tcp dport 22 accept` */
export function driftOf({ lines: loaded }: Baseline, tables: readonly ListedTable[]): string[] {
  const found = linesOf(tables);
  const drift: string[] = [];
  for (const place of new Set([...Object.keys(found), ...Object.keys(loaded)])) {
    const [before, now] = [loaded[place], found[place]];
    if (before === undefined)
      drift.push(`+ ${place}${now!.length > 0 ? `: ${now!.join('; ')}` : ''}`);
    else if (now === undefined) drift.push(`- ${place}`);
    else if (before.join('\n') !== now.join('\n')) {
      const changes = [
        ...missingFrom(before, now).map((it) => `+ ${place}: ${it}`),
        ...missingFrom(now, before).map((it) => `- ${place}: ${it}`),
      ];
      for (const it of changes) drift.push(it);
      if (changes.length === 0) drift.push(`~ ${place}: the rules are in another order`);
    }
  }
  if (drift.length <= shownLinesMax) return drift;
  return [...drift.slice(0, shownLinesMax), `and ${drift.length - shownLinesMax} more`];
}

export function differ(a: readonly ListedTable[], b: readonly ListedTable[]): boolean {
  return !isDeepStrictEqual(linesOf(a), linesOf(b));
}

/** The elements of sets are left out, because programs and packets change them. */
function linesOf(tables: readonly ListedTable[]): Lines {
  const lines: Record<string, readonly string[]> = {};
  for (const table of tables) {
    lines[`table ${table.name}`] = table.head.match(/flags .*/g) ?? [];
    for (const { kind, name, text, set } of table.objects.values()) {
      const inside = (set?.header ?? text)
        .replace(/^\t\telements = \{.*/ms, '\t}\n')
        .replace(state, '$1')
        .split('\n')
        .slice(1, -2);
      const place = kind === 'chain' ? `${table.name} ${name}` : `${table.name} ${kind} ${name}`;
      lines[place] = inside.map((it) => it.trim()).filter((it) => it !== '');
    }
  }
  return lines;
}

/** Those of the lines that the list lacks, or has less often. */
function missingFrom(list: readonly string[], lines: readonly string[]): string[] {
  const counts = new Map<string, number>();
  for (const it of list) counts.set(it, (counts.get(it) ?? 0) + 1);
  return lines.filter((it) => {
    const left = counts.get(it) ?? 0;
    counts.set(it, left - 1);
    return left <= 0;
  });
}
