import { randomBytes } from 'node:crypto';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

export interface FileRights {
  readonly mode: number;
  /** Default: this process. */
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
}

export interface ReplaceOptions extends Partial<FileRights> {
  /** For a file with only one writer. A fixed name lets power cuts leave at most one draft behind. Default: a random name. */
  readonly draft?: string;
  /** false for a file that means nothing after a boot. A power cut may leave it empty. Default: true. */
  readonly isSynced?: boolean;
}

/** Writes a file durably, by default with the mode 0600. A reader, or a restart after a crash, finds the old content or the new one. */
export async function replaceFile(
  path: string,
  content: string | Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  { mode = 0o600, owner, draft = randomDraft(path), isSynced = true }: ReplaceOptions = {},
): Promise<void> {
  await rm(draft, { force: true });
  const file = await open(draft, 'wx', 0o600);
  try {
    await writeFile(file, content);
    if (owner !== undefined) await file.chown(owner.uid, owner.gid);
    await file.chmod(mode);
    if (isSynced) await file.sync();
    await rename(draft, path);
  } catch (error) {
    await rm(draft, { force: true });
    throw error;
  } finally {
    await file.close();
  }
  if (isSynced) await syncDirectory(dirname(path));
}

export async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path);
  await directory.sync().finally(() => directory.close());
}

function randomDraft(path: string): string {
  return join(dirname(path), `.${basename(path)}.${randomBytes(4).toString('hex')}`);
}
