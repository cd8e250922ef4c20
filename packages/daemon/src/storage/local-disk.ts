import { createHash } from 'node:crypto';
import { constants, existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LocalDisk, Stamp } from '@raftwall/replicator';
import { stampName } from '../config/state-names.ts';
import { thisHost } from '../health/host/host.ts';
import { replaceFile } from '../setup/replace-file.ts';
import { hasClockRun } from './wall-clock.ts';

/** One sector, which a disk writes whole. Overwriting it changes no metadata, so the file system commits no journal. */
const fileBytes = 512;

/** Whether a firewall's node has run on this directory. */
export function hasStamp(dataDir: string): boolean {
  return existsSync(join(dataDir, stampName));
}

/** The stamp's file has a line of JSON, its SHA-256, and padding. */
export async function openLocalDisk(
  dataDir: string,
  member: Pick<LocalDisk, 'log' | 'applied' | 'master'>,
): Promise<LocalDisk> {
  const file = join(dataDir, stampName);
  const [json = '', sum = ''] = (await readFile(file, 'utf8').catch(() => '')).split('\n');
  const stamp = sum === sumOf(json) ? (JSON.parse(json) as Stamp) : null;
  const last = stamp?.saved ?? stamp?.synced;
  let isClockReliable = false;
  const checkClock = async (): Promise<void> => {
    isClockReliable = !last || (await hasClockRun(last, thisHost));
  };
  await checkClock();
  return {
    stamp,
    ...member,
    get isClockReliable() {
      return isClockReliable;
    },
    checkClock,
    wallMs: () => Date.now(),
    write: (next) => {
      const line = JSON.stringify(next);
      const text = `${line}\n${sumOf(line)}\n`.padEnd(fileBytes);
      const flag = constants.O_WRONLY | constants.O_DSYNC;
      return writeFile(file, text, { flag }).catch(() => replaceFile(file, text));
    },
  };
}

function sumOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
