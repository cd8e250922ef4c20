import { runTool } from '../runtime/tool-output.ts';
import { addressRangeOf } from './element-texts.ts';
import { removalOf } from './outline.ts';
import type { Carried } from './run-time-elements.ts';
import { lineAt } from './script.ts';

/** One change of the kernel's rules. */
export interface Transaction {
  /** These tables are removed first. */
  readonly removed: readonly string[];
  readonly body: string;
  /** For a line of the body. */
  readonly placeOf: (line: number) => string;
}

/** An error of nft. Its line counts from the start of the body. */
interface NftError {
  readonly line: number;
  readonly message: string;
}

/** nft reports few of the elements that do not fit in one run. */
const attemptsMax = 12;
const shownLengthMax = 160;

/** Has nft and the kernel check it, and changes nothing. @throws {Error} With one line for each error. */
export async function checkTransaction(transaction: Transaction): Promise<void> {
  const errors = await runNft(['--check'], transaction, []);
  if (errors.length > 0) throw failureOf(errors, transaction);
}

/**
 * Loads it together with the elements. An element that does not fit the new set is left out.
 * @returns the sets that lack elements
 * @throws {Error} With one line for each error. Nothing has changed then.
 */
export async function commitTransaction(
  transaction: Transaction,
  carried: readonly Carried[],
): Promise<readonly string[]> {
  const bodyLines = lineAt(transaction.body, transaction.body.length);
  let sets = carried;
  for (let attempt = 1; ; attempt += 1) {
    const errors = await runNft([], transaction, sets);
    if (errors.length === 0) break;
    if (sets.length === 0) throw failureOf(errors, transaction);
    const lines = new Set(errors.map(({ line }) => line - bodyLines));
    const fitting = attempt < attemptsMax ? withoutLines(sets, lines) : sets;
    const hasCulprit = sizeOf(fitting) < sizeOf(sets);
    sets = hasCulprit ? fitting : await fittingSets(transaction, sets);
  }
  const sizeIn = (all: readonly Carried[], set: string): number =>
    sizeOf(all.filter((it) => it.set === set));
  return carried.map(({ set }) => set).filter((it) => sizeIn(sets, it) < sizeIn(carried, it));
}

/** For an error that names no element, as when a run-time range contains a declared one. It always leaves something out. */
async function fittingSets(
  transaction: Transaction,
  sets: readonly Carried[],
): Promise<readonly Carried[]> {
  const fits = async (it: Carried): Promise<boolean> =>
    (await runNft(['--check'], transaction, [it])).length === 0;
  const fitting: Carried[] = [];
  for (const whole of sets) {
    const singles = { ...whole, elements: whole.elements.filter((it) => !addressRangeOf(it)) };
    if (await fits(whole)) fitting.push(whole);
    else if (await fits(singles)) fitting.push(singles);
  }
  return sizeOf(fitting) < sizeOf(sets) ? fitting : [];
}

/** Each set has a line for its command, one for each element, and one for the brace. */
function elementLines(sets: readonly Carried[]): string {
  return sets.map((it) => `add element ${it.set} {\n${it.elements.join(',\n')}\n}\n`).join('');
}

/** @param lines of `elementLines`, from 1 */
function withoutLines(sets: readonly Carried[], lines: ReadonlySet<number>): readonly Carried[] {
  let nextHead = 1;
  return sets.flatMap(({ set, elements }) => {
    const head = nextHead;
    nextHead += elements.length + 2;
    if (lines.has(head)) return [];
    return { set, elements: elements.filter((_, at) => !lines.has(head + 1 + at)) };
  });
}

function sizeOf(sets: readonly Carried[]): number {
  return sets.reduce((sum, { elements }) => sum + elements.length, 0);
}

async function runNft(
  options: readonly string[],
  { removed, body }: Transaction,
  sets: readonly Carried[],
): Promise<readonly NftError[]> {
  const removal = removalOf(removed);
  const filled = sets.filter(({ elements }) => elements.length > 0);
  const input = `${removal}${body}\n${elementLines(filled)}`;
  const { error, stderr = '' } = await runTool('nft', [...options, '-f', '-'], { input });
  if (error === null) return [];
  const errors = [...stderr.matchAll(/^\/dev\/stdin:(\d+):[\d-]+: Error: (.*)/gm)];
  if (errors.length === 0) return [{ line: 0, message: error }];
  return errors.map(([, line, message = '']) => ({
    line: Number(line) - 2 * removed.length,
    message,
  }));
}

function failureOf(errors: readonly NftError[], { body, placeOf }: Transaction): Error {
  const lines = body.split('\n');
  const texts = errors.map(({ line, message }) => {
    if (line < 1) return message;
    const source = lines[line - 1]?.trim().slice(0, shownLengthMax);
    return `${placeOf(line)}: ${message}${source ? ` (${source})` : ''}`;
  });
  return new Error([...new Set(texts)].join('\n'));
}
