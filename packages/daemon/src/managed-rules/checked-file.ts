// The checks of a file that do not depend on the rules in the kernel.
import { validatedRulesMax } from './jumps.ts';
import { type Outline, outlineOf, removalOf } from './outline.ts';
import { lineAt, type Script } from './script.ts';
import { PlacedError, withoutComments } from './statements.ts';
import { checkTransaction } from './transaction.ts';

export interface CheckedFile {
  readonly outline: Outline;
  readonly placeOf: (line: number) => string;
  readonly warnings: readonly string[];
}

/** `iif` and `oif` with anything but the loopback interface. */
const interfaceIndex = /(?<!\bfib [^\n;]*)(?<![\w"$@.-])([io]if)\s+(?![!=\s]*"?lo\b)/;

/**
 * @param replaced the tables that go besides those of the file. They may hold a device or a helper that the file needs.
 * @throws {Error} With the file and the line.
 */
export async function checkFile(
  script: Script,
  name: string,
  replaced: readonly string[],
  signal: AbortSignal,
): Promise<CheckedFile> {
  const placeOf = (line: number): string => script.placeOf(line);
  const fail = (error: unknown): never => {
    if (!(error instanceof PlacedError)) throw error;
    throw new Error(`${placeOf(lineAt(script.text, error.offset))}: ${error.message}`);
  };
  const outline = await outlineOf(script.text).catch(fail);
  const { tables, deleted, flushed, body, validatedRules, foreignChange } = outline;
  if (validatedRules > validatedRulesMax)
    throw new Error(
      `${name} has too many paths through its chains: the kernel would validate more than ${validatedRulesMax} rules`,
    );
  const removal = removalOf([...new Set([...tables.keys(), ...deleted, ...replaced])]);
  await checkTransaction({ removal, body, placeOf }, signal);
  if (foreignChange !== null) fail(foreignChange);
  if (tables.size + deleted.length + flushed.length === 0)
    throw new Error(`${name} has no table. To remove all rules, write: flush ruleset`);
  return { outline, placeOf, warnings: indexWarnings(body, placeOf) };
}

function indexWarnings(body: string, placeOf: CheckedFile['placeOf']): string[] {
  const lines = withoutComments(body).split('\n');
  const at = lines.findIndex(
    (it) => /[io]if\s/.test(it) && interfaceIndex.test(it.slice(0, 1_000)),
  );
  if (at < 0) return [];
  const word = interfaceIndex.exec(lines[at]!)![1];
  return [
    `${placeOf(at + 1)}: ${word} needs its interface when the rules are loaded, and no longer matches when that is created again. Use ${word}name`,
  ];
}
