import { existsSync } from 'node:fs';
import { readTextFile } from '@raftwall/daemon/config';
import { CommandError } from '../errors.ts';
import { FILE_BYTES_MAX, parseConntrackd } from '../import/parser.ts';
import type { KeepalivedSource } from '../keepalived/conf.ts';
import { placeText } from '../keepalived/remarks.ts';
import type { SourceEditor } from '../keepalived/source-editor.ts';
import { descendants } from '../keepalived/statements.ts';
import { scriptWordsOf } from '../keepalived/words.ts';

/** The scripts that come with conntrackd. They start it again at the next change to BACKUP. */
const ownScript = /(^|\/)(primary-backup|multiprimary)\.sh$/;

/** The top-level sections of a conntrackd.conf; none if there is no such file. */
export async function conntrackdSections(file: string): Promise<readonly string[]> {
  if (!existsSync(file)) return [];
  try {
    return parseConntrackd(await readTextFile(file, FILE_BYTES_MAX)).map((it) => it.keyword);
  } catch (cause) {
    const next = 'Fix the file, or name another with --conntrackd.';
    throw new CommandError(`${file}: ${(cause as Error).message}`, next, { cause });
  }
}

/** Disables the calls of conntrackd's notify scripts. @returns notes on other scripts that use conntrackd */
export async function disableConntrackdScripts(
  { top }: KeepalivedSource,
  editor: SourceEditor,
): Promise<readonly string[]> {
  const notes = new Map<string, string>();
  for (const it of descendants(top)) {
    if (!/^notify(_master|_backup|_fault|_stop)?$/.test(it.keyword)) continue;
    const [program = ''] = scriptWordsOf(it.words[0] ?? '') ?? [];
    if (ownScript.test(program)) editor.disable(it);
    else if (/conntrackd/.test(it.text + (await readTextFile(program, 1 << 20).catch(() => '')))) {
      notes.set(program, `${placeText(it)}: ${program} uses conntrackd. Remove those calls.`);
    }
  }
  return [...notes.values()];
}
