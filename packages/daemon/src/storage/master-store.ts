import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { Logger, MasterStore, StoredTenures, TenureRecord } from '@raftwall/replicator';
import { copyOf, savedFlowsName, tenureName } from '../config/state-names.ts';
import { readTextFile } from '../config/text-file.ts';
import { coalesced } from '../runtime/pacing.ts';
import { replaceFile } from '../setup/replace-file.ts';
import { MirroredFile } from './mirrored-file.ts';
import { hasOlderPages, readOlderPages } from './older-pages.ts';
import { readStart } from './record-file.ts';

/** Enough for ten million flows. */
const pagesBytesMax = 512 * 1024 * 1024;
const tenureBytesMax = 16 * 1024 * 1024;

/** The files in which a MASTER keeps what the log does not have. */
export async function openMasterStore(
  dataDir: string,
  logger: Pick<Logger, 'error' | 'warn'>,
): Promise<MasterStore> {
  const tenurePaths = [tenureName, copyOf(tenureName)].map((name) => join(dataDir, name));
  const pagesPath = join(dataDir, savedFlowsName);
  // Each dump would write a reserve again. That of the copy takes the deletes on a full disk.
  const file = new MirroredFile(pagesPath, { bytesMax: pagesBytesMax, reserveBytes: 0 });
  let newest: StoredTenures;
  const writeNewest = coalesced(() => writeTenures(tenurePaths, newest, logger));
  return {
    pagesPath,
    get pagesError() {
      return file.error;
    },
    tenures: await readTenures(tenurePaths, logger),
    writeTenures: (tenures) => {
      newest = tenures;
      void writeNewest();
    },
    readPages: () => readPages(file, pagesPath, logger),
    appendPages: (pages) => file.append(pages),
    replacePages: (pages) => (pages.length === 0 ? file.remove() : file.replace(pages)),
  };
}

async function readPages(
  file: MirroredFile,
  path: string,
  logger: Pick<Logger, 'warn'>,
): Promise<readonly Uint8Array[]> {
  if (isOlderFile(path)) {
    const pages = readOlderPages(readStart(path, pagesBytesMax));
    await file.replace(pages.map((bytes) => ({ bytes, isCopied: true }))).catch(() => {});
    return pages;
  }
  const { records, damage, isWhole } = file.read();
  if (damage !== null && !isWhole) throw new Error(damage);
  if (damage !== null) logger.warn({}, `${damage}. Saved flows may be missing, but no delete is`);
  return records;
}

function isOlderFile(path: string): boolean {
  try {
    return hasOlderPages(readStart(path, 8));
  } catch {
    return false;
  }
}

/** The files are not synced, because they mean nothing after a boot. */
async function writeTenures(
  paths: readonly string[],
  tenures: StoredTenures,
  logger: Pick<Logger, 'error'>,
): Promise<void> {
  const text = `${JSON.stringify({ ...tenures, crc32: crc32(JSON.stringify(tenures)) })}\n`;
  try {
    for (const path of paths)
      await replaceFile(path, text, { draft: `${path}.new`, isSynced: false });
  } catch (err) {
    logger.error({ err }, `Could not write ${paths[0]}`);
    // They may name a tenure that has ended.
    for (const path of paths) await rm(path, { force: true }).catch(() => {});
  }
}

/** A power cut may leave the files empty. */
async function readTenures(
  paths: readonly string[],
  logger: Pick<Logger, 'warn'>,
): Promise<StoredTenures | null> {
  // An older release removes only the first file when it is outdated.
  if (!existsSync(paths[0]!)) return null;
  const texts = await Promise.all(
    paths.map((it) => readTextFile(it, tenureBytesMax).catch(() => '')),
  );
  const tenures = texts.map(parseTenures).find((it) => it !== null) ?? null;
  if (tenures === null && texts.join('').replaceAll('\0', '') !== '')
    logger.warn(
      {},
      `${paths[0]} is damaged. If you have deleted flows while raftwalld was down, repeat that`,
    );
  return tenures;
}

/** Release 0.5.0 wrote no checksum. */
function parseTenures(text: string): StoredTenures | null {
  const isRecord = (it: TenureRecord | null): boolean =>
    it === null ||
    ([it.sinceIndex, it.filledIndex].every(Number.isSafeInteger) &&
      (it.vips === null || Array.isArray(it.vips)));
  try {
    const { crc32: sum, ...stored } = JSON.parse(text) as StoredTenures & { crc32?: number };
    if (sum !== undefined && sum !== crc32(JSON.stringify(stored))) return null;
    return Object.values(stored.groups).every(isRecord) ? stored : null;
  } catch {
    return null;
  }
}
