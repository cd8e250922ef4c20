import { existsSync } from 'node:fs';
import { rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { ballastName } from '../config/state-names.ts';
import { replaceFile } from '../setup/replace-file.ts';

/** LevelDB writes its two buffers to new files when it opens. */
const ballastBytes = 8 * 1024 * 1024;
/** With less, the ballast would take the space that it is meant to provide. */
const freeBytesMin = 4 * ballastBytes;

/** A start needs some free space, also to restore the flows. On a full disk it takes that of the ballast. Never rejects. */
export async function releaseBallastIfFull(dataDir: string): Promise<void> {
  const freeBytes = await freeBytesOf(dataDir);
  if (freeBytes !== null && freeBytes < ballastBytes)
    await rm(join(dataDir, ballastName), { force: true }).catch(() => {});
}

/** Call it when the data directory is locked. Never rejects: the node works without a ballast. */
export async function keepBallast(dataDir: string): Promise<void> {
  const file = join(dataDir, ballastName);
  if (existsSync(file) || ((await freeBytesOf(dataDir)) ?? 0) < freeBytesMin) return;
  await replaceFile(file, Buffer.alloc(ballastBytes), { draft: `${file}.new` }).catch(() => {});
}

async function freeBytesOf(directory: string): Promise<number | null> {
  const stats = await statfs(directory).catch(() => null);
  return stats && stats.bavail * stats.bsize;
}
