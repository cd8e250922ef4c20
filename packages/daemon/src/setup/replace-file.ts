import { randomBytes } from 'node:crypto';
import { open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

export interface FileRights {
  readonly mode: number;
  /** Default: this process. */
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
}

/** Writes a file durably. A reader, or a restart after a crash, finds the old content or the new one. */
export async function replaceFile(
  path: string,
  content: string | Uint8Array,
  { mode, owner }: FileRights = { mode: 0o600 },
): Promise<void> {
  const draft = join(dirname(path), `.${basename(path)}.${randomBytes(4).toString('hex')}`);
  const file = await open(draft, 'wx', 0o600);
  try {
    await file.writeFile(content);
    if (owner !== undefined) await file.chown(owner.uid, owner.gid);
    await file.chmod(mode);
    await file.sync();
    await rename(draft, path);
  } catch (error) {
    await rm(draft, { force: true });
    throw error;
  } finally {
    await file.close();
  }
  await syncDirectory(dirname(path));
}

export async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path);
  await directory.sync().finally(() => directory.close());
}
