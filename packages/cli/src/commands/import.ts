import { readTextFile } from '@raftwall/daemon/config';
import type { Run } from '../context.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { type Conversion, convert, type VrrpHints } from '../import/convert.ts';
import { importKeepalived } from '../import/keepalived.ts';
import { FILE_BYTES_MAX, parseConntrackd } from '../import/parser.ts';
import { SyntaxFault } from '../import/token.ts';
import { configText } from '../import/yaml.ts';
import { jsonText } from '../output/table.ts';

const nothingKnown: VrrpHints = { virtualAddresses: [], instance: null };

/** `import FILE`: the raftwall configuration that does what a conntrackd.conf did, and what became of each of its statements. */
export function importConfig(
  file: string,
  keepalivedFile: string | undefined,
  keepalivedId?: string,
): Run {
  return async ({ terminal, json }) => {
    const hints =
      keepalivedFile === undefined ? nothingKnown : importKeepalived(keepalivedFile, keepalivedId);
    const conversion = await conversionOf(file, hints);
    const config = configText(conversion, hints);
    for (const line of hints.warnings ?? []) terminal.err(`${line}\n`);
    await terminal.out(json ? jsonText({ config, notes: conversion.notes }) : config);
    return EXIT.done;
  };
}

const NEXT = 'Check that the file exists and is readable.';

/** @throws {CommandError} If the file cannot be read, has an error, or has no Sync section. */
export async function conversionOf(file: string, hints: VrrpHints): Promise<Conversion> {
  const text = await readTextFile(file, FILE_BYTES_MAX).catch((cause: Error) => {
    throw new CommandError(`A file could not be read: ${cause.message}`, NEXT, { cause });
  });
  try {
    const statements = parseConntrackd(text);
    if (statements.some(({ keyword }) => keyword === 'Sync')) return convert(statements, hints);
    throw new CommandError(
      `${file} has no Sync section, so it replicates nothing`,
      'There is nothing to import. Give the file that has the Sync section, or write a new configuration.',
    );
  } catch (cause) {
    if (!(cause instanceof SyntaxFault)) throw cause;
    const next = 'Fix the file and try again.';
    throw new CommandError(`${file}: ${cause.message}`, next, { cause });
  }
}
