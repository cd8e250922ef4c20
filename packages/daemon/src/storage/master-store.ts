import { open, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger, MasterStore, StoredTenures, TenureRecord } from '@raftwall/replicator';
import { savedFlowsName, tenureName } from '../config/state-names.ts';
import { syncDirectory } from '../setup/replace-file.ts';

/** Each page follows its length, and the complement of that. Otherwise a damaged length would look like a write that a power cut has torn. */
const frameHeaderBytes = 8;

/** The files in which a MASTER keeps what the log does not have. */
export async function openMasterStore(
  dataDir: string,
  logger: Pick<Logger, 'error' | 'warn'>,
): Promise<MasterStore> {
  const tenurePath = join(dataDir, tenureName);
  const pagesPath = join(dataDir, savedFlowsName);
  let newest: StoredTenures | null = null;
  let writing = Promise.resolve();
  const writeNewest = async (): Promise<void> => {
    const text = `${JSON.stringify(newest)}\n`;
    newest = null;
    try {
      await writeFile(`${tenurePath}.new`, text, { mode: 0o600 });
      await rename(`${tenurePath}.new`, tenurePath);
    } catch (err) {
      logger.error({ err }, `Could not write ${tenurePath}`);
      // It may name a tenure that has ended.
      await rm(tenurePath, { force: true }).catch(() => {});
    }
  };
  return {
    pagesPath,
    tenures: await readTenures(tenurePath, logger),
    writeTenures: (tenures) => {
      if (newest === null) writing = writing.then(writeNewest);
      newest = tenures;
    },
    readPages: () => readPages(pagesPath),
    appendPages: async (pages) => {
      await writePages(pagesPath, 'a', pages);
      await syncDirectory(dataDir);
    },
    replacePages: async (pages) => {
      // The draft has a fixed name, so that power cuts leave at most one behind.
      const draft = `${pagesPath}.new`;
      try {
        if (pages.length === 0) await rm(pagesPath, { force: true });
        else await writePages(draft, 'w', pages).then(() => rename(draft, pagesPath));
      } finally {
        await rm(draft, { force: true });
      }
      await syncDirectory(dataDir);
    },
  };
}

/** The file is not synced, because it means nothing after a boot. So a power cut may leave it empty. */
async function readTenures(
  path: string,
  logger: Pick<Logger, 'warn'>,
): Promise<StoredTenures | null> {
  const text = await readFile(path, 'utf8').catch(() => '');
  if (text.replaceAll('\0', '') === '') return null;
  const tenures = parseTenures(text);
  if (tenures === null)
    logger.warn(
      {},
      `${path} is damaged. If you have deleted flows while raftwalld was down, repeat that`,
    );
  return tenures;
}

function parseTenures(text: string): StoredTenures | null {
  const isRecord = (it: TenureRecord | null): boolean =>
    it === null ||
    ([it.sinceIndex, it.filledIndex].every(Number.isSafeInteger) &&
      (it.vips === null || Array.isArray(it.vips)));
  try {
    const stored = JSON.parse(text) as StoredTenures;
    return Object.values(stored.groups).every(isRecord) ? stored : null;
  } catch {
    return null;
  }
}

async function readPages(path: string): Promise<Uint8Array[]> {
  const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    return Buffer.alloc(0);
  });
  const pages: Uint8Array[] = [];
  let at = 0;
  while (at + frameHeaderBytes <= bytes.length) {
    if (bytes.readInt32BE(at) !== ~bytes.readInt32BE(at + 4))
      throw new Error(`it is damaged at byte ${at}`);
    const end = at + frameHeaderBytes + bytes.readUInt32BE(at);
    if (end > bytes.length) break;
    pages.push(bytes.subarray(at + frameHeaderBytes, end));
    at = end;
  }
  // The next page must not follow a torn one.
  if (at < bytes.length) await truncate(path, at);
  return pages;
}

async function writePages(path: string, flag: string, pages: readonly Uint8Array[]): Promise<void> {
  const frames = pages.flatMap((page) => {
    const header = Buffer.alloc(frameHeaderBytes);
    header.writeInt32BE(page.length);
    header.writeInt32BE(~page.length, 4);
    return [header, page];
  });
  const file = await open(path, flag, 0o600);
  try {
    await file.writeFile(Buffer.concat(frames));
    await file.datasync();
  } finally {
    await file.close();
  }
}
