import { existsSync } from 'node:fs';
import { readTextFile } from '@raftwall/daemon/config';
import { CommandError } from '../errors.ts';
import { FILE_BYTES_MAX, parseConntrackd, type Statement } from '../import/parser.ts';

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

/** Null if conntrackd.conf names none. */
export async function conntrackdLockFile(file: string): Promise<string | null> {
  const general = inside(await read(file), /^General$/);
  return general.find(({ keyword }) => keyword === 'LockFile')?.words[0] ?? null;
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
