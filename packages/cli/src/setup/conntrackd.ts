import { existsSync } from 'node:fs';
import { readTextFile } from '@raftwall/daemon/config';
import {
  descendants,
  type KeepalivedSource,
  placeText,
  scriptWordsOf,
} from '@raftwall/daemon/keepalived-conf';
import { CommandError } from '../errors.ts';
import { FILE_BYTES_MAX, parseConntrackd, type Statement } from '../import/parser.ts';
import type { SourceEditor } from './source-editor.ts';

/** The scripts that come with conntrackd. They start it again at the next change to BACKUP. */
const ownScript = /(^|\/)(primary-backup|multiprimary)\.sh$/;

/** The top-level sections of a conntrackd.conf; none if there is no such file. */
export async function conntrackdSections(file: string): Promise<readonly string[]> {
  return (await read(file)).map(({ keyword }) => keyword);
}

/** The ports of its sync links. */
export async function conntrackdPorts(file: string): Promise<readonly number[]> {
  const settings = inside(inside(await read(file), /^Sync$/), /^(Multicast|UDP|TCP)$/);
  const ports = settings.filter(({ keyword }) => /^(Port|Group)$/.test(keyword));
  return ports.map(({ words }) => Number(words[0])).filter((it) => it >= 1 && it <= 65_535);
}

/** Whether a BACKUP keeps the MASTER's flows out of its kernel until a failover. */
export async function hasExternalCache(file: string): Promise<boolean> {
  const mode = inside(inside(await read(file), /^Sync$/), /^Mode$/);
  return !mode.some(
    ({ keyword, words }) =>
      keyword === 'DisableExternalCache' && /^(on|yes)$/i.test(words[0] ?? ''),
  );
}

function inside(list: readonly Statement[], keyword: RegExp): readonly Statement[] {
  return list.filter((it) => keyword.test(it.keyword)).flatMap(({ body }) => body ?? []);
}

async function read(file: string): Promise<readonly Statement[]> {
  if (!existsSync(file)) return [];
  try {
    return parseConntrackd(await readTextFile(file, FILE_BYTES_MAX));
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
    if (it.isUnknown || !/^notify(_master|_backup|_fault|_stop)?$/.test(it.keyword)) continue;
    const [program = ''] = scriptWordsOf(it.words[0] ?? '') ?? [];
    if (ownScript.test(program)) editor.disable(it);
    else if (/conntrackd/.test(it.text + (await readTextFile(program, 1 << 20).catch(() => '')))) {
      notes.set(program, `${placeText(it)}: ${program} uses conntrackd. Remove those calls.`);
    }
  }
  return [...notes.values()];
}
