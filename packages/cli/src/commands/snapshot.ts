import { lstat } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { BackupInfo, SnapshotDownload } from '@raftwall/admin-api/client';
import { replaceFile } from '@raftwall/daemon/setup';
import type { CommandContext, Run } from '../context.ts';
import { CommandError, UsageError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { Progress } from '../output/progress.ts';
import { jsonText } from '../output/table.ts';
import { runRaftwalld } from '../raftwalld.ts';

/** `snapshot create`: returns when it is durable on the node that was asked. */
export const createSnapshot: Run = async ({ client, terminal, json }) => {
  const info = await client.takeSnapshot();
  await terminal.out(json ? jsonText(info) : `${sentence(info)}\n`);
  return EXIT.done;
};

/** `snapshot save FILE`: a snapshot of what is applied now, as a file that appears only when it is whole. */
export function saveSnapshot(file: string): Run {
  return async (context) => {
    const { client, terminal, json } = context;
    await refuseOtherThanFile(file);
    const info = await client.takeSnapshot();
    await write(await client.downloadSnapshot(terminal.stopped), file, context);
    const text = `${sentence(info)}, in ${file}\n`;
    await terminal.out(json ? jsonText({ ...info, file: resolve(file) }) : text);
    return EXIT.done;
  };
}

/** `snapshot restore FILE`: fills the empty data directory of a daemon that does not run. */
export function restoreSnapshot(
  file: string,
  { config, alone }: { readonly config: string | undefined; readonly alone: boolean },
): Run {
  const args = ['--restore', file, ...(alone ? ['--alone'] : []), ...configArguments(config)];
  return async ({ terminal }) => {
    await terminal.out(await runRaftwalld(args));
    return EXIT.done;
  };
}

/** `recover`: makes a cluster of this member alone, on the person's word that the others are lost. */
export function recover(config: string | undefined, isSure: boolean): Run {
  return async ({ terminal }) => {
    if (!isSure) {
      throw new UsageError(
        'recover makes this member a one-node cluster. Changes that only the other members have are lost. Run it on one member, after stopping all others permanently. To confirm, add --yes',
      );
    }
    await terminal.out(await runRaftwalld(['--recover', ...configArguments(config)]));
    return EXIT.done;
  };
}

function configArguments(file: string | undefined): readonly string[] {
  return file === undefined ? [] : ['--config', file];
}

function sentence({ index, bytes, members }: BackupInfo): string {
  return `snapshot of log index ${index}, ${bytes} bytes, members ${members.join(', ')}`;
}

/** The backup takes the place of what has its name: that must not be a device, a pipe or a directory. */
async function refuseOtherThanFile(file: string): Promise<void> {
  const found = await lstat(file).catch(() => null);
  if (found === null || found.isFile()) return;
  throw new CommandError(`${file} exists and is not a regular file`, 'Choose another file name.');
}

async function write(
  { bytes, content }: SnapshotDownload,
  file: string,
  { terminal }: CommandContext,
): Promise<void> {
  const progress = new Progress(terminal, 'saving');
  try {
    const chunks = counted(content, (done) => progress.show(done, bytes));
    await replaceFile(file, chunks, { draft: `${file}.part` });
  } catch (cause) {
    if (!isFileError(cause)) throw cause;
    const next = 'Check that the directory exists and has free space.';
    throw new CommandError(`The backup could not be written: ${cause.message}`, next, { cause });
  } finally {
    progress.end();
  }
}

async function* counted(
  content: AsyncIterable<Uint8Array>,
  onProgress: (doneBytes: number) => void,
): AsyncGenerator<Uint8Array> {
  let doneBytes = 0;
  for await (const chunk of content) {
    yield chunk;
    doneBytes += chunk.length;
    onProgress(doneBytes);
  }
}

function isFileError(cause: unknown): cause is NodeJS.ErrnoException {
  return cause instanceof Error && 'syscall' in cause && 'path' in cause;
}
