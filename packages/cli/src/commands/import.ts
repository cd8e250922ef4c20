import { readFile } from 'node:fs/promises';
import type { Run } from '../context.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { type Conversion, convert, type VrrpHints } from '../import/convert.ts';
import { importKeepalived } from '../import/keepalived.ts';
import { parseConntrackd } from '../import/parser.ts';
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
    const conversion = conversionOf(file, await readText(file), hints);
    const config = configText(conversion, hints);
    for (const line of hints.warnings ?? []) terminal.err(`${line}\n`);
    await terminal.out(json ? jsonText({ config, notes: conversion.notes }) : config);
    return EXIT.done;
  };
}

const NEXT = 'Name a file that exists and that you may read.';

function conversionOf(file: string, text: string, hints: VrrpHints): Conversion {
  try {
    return convert(parseConntrackd(text), hints);
  } catch (cause) {
    if (!(cause instanceof SyntaxFault)) throw cause;
    const next = 'Mend the file there, and ask again.';
    throw new CommandError(`${file}: ${cause.message}`, next, { cause });
  }
}

async function readText(file: string): Promise<string> {
  try {
    return await readFile(file, 'utf8');
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CommandError(`A file could not be read: ${reason}`, NEXT, {
      cause,
    });
  }
}
