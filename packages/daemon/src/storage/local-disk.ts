import { createHash } from 'node:crypto';
import { constants, existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LocalDisk, Logger, Stamp } from '@raftwall/replicator';
import { copyOf, stampName } from '../config/state-names.ts';
import { thisHost } from '../health/host/host.ts';
import { replaceFile } from '../setup/replace-file.ts';
import { readStart } from './record-file.ts';
import { hasClockRun } from './wall-clock.ts';

/** One sector, which a disk writes whole. Overwriting it changes no metadata, so the file system commits no journal. */
const fileBytes = 512;
const copyIntervalMs = 60_000;

/** Whether a firewall's node has run on this directory. */
export function hasStamp(dataDir: string): boolean {
  return existsSync(join(dataDir, stampName));
}

/** The stamp's file has a line of JSON, its SHA-256, and padding. Its copy may lack the flows of the last minute, but no ban and no save. */
export async function openLocalDisk(
  dataDir: string,
  member: Pick<LocalDisk, 'log' | 'applied' | 'master'>,
  logger: Pick<Logger, 'warn'>,
): Promise<LocalDisk> {
  const file = join(dataDir, stampName);
  const stamp = readStampOrCopy(file, logger);
  let copied = { outline: '', atMs: 0 };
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
    write: async (next, isUrgent) => {
      await writeStamp(file, next);
      const now = { outline: outlineOf(next), atMs: performance.now() };
      const isCurrent = now.outline === copied.outline && now.atMs - copied.atMs < copyIntervalMs;
      if (isCurrent && !isUrgent) return;
      await writeStamp(copyOf(file), next);
      copied = now;
    },
  };
}

function readStampOrCopy(file: string, logger: Pick<Logger, 'warn'>): Stamp | null {
  const own = readStamp(file);
  if (own !== null) return own;
  const copy = readStamp(copyOf(file));
  if (copy !== null) logger.warn({}, `${file} is damaged or missing. Its copy is used`);
  else if (existsSync(file))
    logger.warn(
      {},
      `${file} and its copy are damaged. No flows are restored from this disk, and replicated sets may lack recent changes until there is a quorum`,
    );
  return copy;
}

function readStamp(file: string): Stamp | null {
  try {
    const [json = '', sum = ''] = readStart(file, 8 * fileBytes)
      .toString()
      .split('\n');
    return sum === sumOf(json) ? (JSON.parse(json) as Stamp) : null;
  } catch {
    return null;
  }
}

function writeStamp(file: string, stamp: Stamp): Promise<void> {
  const line = JSON.stringify(stamp);
  const text = `${line}\n${sumOf(line)}\n`.padEnd(fileBytes);
  const flag = constants.O_WRONLY | constants.O_DSYNC;
  return writeFile(file, text, { flag }).catch(() => replaceFile(file, text));
}

/** All but the index and the times. */
function outlineOf({ synced, saved, restored }: Stamp): string {
  return JSON.stringify([synced?.kernel, saved?.kernel, saved?.isWhole, restored]);
}

function sumOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
