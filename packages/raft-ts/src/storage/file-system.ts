import fs from 'node:fs';
import { type FileHandle, open, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import type { Done } from '../ports.ts';

export type { Done };

/** `create` fails when the file exists, `update`, and `read`, which cannot write, when it does not. */
export type OpenMode = 'create' | 'update' | 'read';

const { O_CREAT, O_DSYNC, O_EXCL, O_RDONLY, O_RDWR } = fs.constants;
const openFlags: Readonly<Record<OpenMode, number>> = {
  create: O_RDWR | O_CREAT | O_EXCL,
  update: O_RDWR,
  read: O_RDONLY,
};

/** What the one who opens a file will do with it. */
export interface OpenHints {
  /** Each `write` is followed by a `dataSync` before it counts: the disk may do both at once. */
  readonly isSyncedPerWrite?: boolean;
}

/**
 * The calls by which the store touches the disk, and nothing else: the place for faults in tests.
 * Hot calls take callbacks. A call that fails may have done a part of its work.
 */
export interface FileSystem {
  /** Makes the directory and its parents, durably. */
  makeDirectory(directory: string): Promise<void>;
  /** Names in the directory, in any order. */
  list(directory: string): Promise<readonly string[]>;
  /** Opens the file; returns its descriptor. */
  open(file: string, mode: OpenMode, hints?: OpenHints): Promise<number>;
  /** Gives the descriptor back. */
  close(file: number): Promise<void>;
  /** Length of the file. */
  sizeBytes(file: number): Promise<number>;
  /** Reads at `position` until `target` is full or the file ends; returns the bytes read. */
  read(file: number, target: Uint8Array, position: number): number;
  /** As `read`, without holding the loop. */
  readAsync(file: number, target: Uint8Array, position: number): Promise<number>;
  /** Writes all of `data` at `position`. */
  write(file: number, data: Uint8Array, position: number, done: Done): void;
  /** fdatasync(2). */
  dataSync(file: number, done: Done): void;
  /** Sets the length of the file. */
  truncate(file: number, sizeBytes: number): Promise<void>;
  /** Atomic; durable only after `syncDirectory`. */
  rename(from: string, to: string): Promise<void>;
  /** Removes the name; durable only after `syncDirectory`. With its last name the content may go, also for who has the file open. */
  remove(file: string): Promise<void>;
  /** fsync(2) of the directory: what was made, renamed and removed in it is durable. */
  syncDirectory(directory: string): Promise<void>;
}

function readFully(file: number, target: Uint8Array, position: number): number {
  let total = 0;
  while (total < target.length) {
    const bytes = fs.readSync(file, target, total, target.length - total, position + total);
    if (bytes === 0) break;
    total += bytes;
  }
  return total;
}

function readFullyAsync(file: number, target: Uint8Array, position: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const readFrom = (total: number): void => {
      fs.read(file, target, total, target.length - total, position + total, (error, bytes) => {
        if (error) reject(error);
        else if (bytes === 0 || total + bytes === target.length) resolve(total + bytes);
        else readFrom(total + bytes);
      });
    };
    readFrom(0);
  });
}

function writeFully(file: number, data: Uint8Array, position: number, done: Done): void {
  fs.write(file, data, 0, data.length, position, (error, written) => {
    if (error) done(error);
    else if (written === data.length) done(null);
    else if (written === 0) done(new Error('write(2) wrote nothing'));
    else writeFully(file, data.subarray(written), position + written, done);
  });
}

async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

async function makeDirectory(directory: string): Promise<void> {
  if (fs.existsSync(directory)) return;
  const parent = path.dirname(path.resolve(directory));
  await makeDirectory(parent);
  await fs.promises.mkdir(directory, { mode: 0o700, recursive: true });
  await syncDirectory(parent);
}

/**
 * Descriptors with O_DSYNC (open(2)): a write is durable when it returns, in one call of a thread instead of two. True while
 * something else may wait for a sync: what the file held before it was opened, and a change of its length.
 */
const syncedPerWrite = new Map<number, boolean>();

function openFile(file: string, mode: OpenMode, hints: OpenHints = {}): Promise<number> {
  // Elsewhere the flag may promise less than fdatasync does there.
  const isSynced = hints.isSyncedPerWrite === true && process.platform === 'linux';
  const flags = openFlags[mode] | (isSynced ? O_DSYNC : 0);
  return new Promise((resolve, reject) => {
    fs.open(file, flags, 0o600, (error, descriptor) => {
      if (error) return reject(error);
      if (isSynced) syncedPerWrite.set(descriptor, true);
      resolve(descriptor);
    });
  });
}

function closeFile(file: number): Promise<void> {
  syncedPerWrite.delete(file);
  return new Promise((resolve, reject) => {
    fs.close(file, (error) => (error ? reject(error) : resolve()));
  });
}

function dataSync(file: number, done: Done): void {
  if (syncedPerWrite.get(file) === false) {
    queueMicrotask(() => done(null));
    return;
  }
  fs.fdatasync(file, (error) => {
    if (!error && syncedPerWrite.has(file)) syncedPerWrite.set(file, false);
    done(error);
  });
}

function truncateFile(file: number, sizeBytes: number): Promise<void> {
  if (syncedPerWrite.has(file)) syncedPerWrite.set(file, true);
  return new Promise((resolve, reject) => {
    fs.ftruncate(file, sizeBytes, (error) => (error ? reject(error) : resolve()));
  });
}

/** Of a file that is removed, so much is freed at once: a disk that discards the blocks of a whole segment holds a sync of the log for 30 ms. */
const freeStepBytes = 1024 * 1024;

async function removeFile(file: string): Promise<void> {
  const handle = await open(file, 'r+').catch(() => null);
  try {
    await rm(file);
    if (handle !== null) await freeInSteps(handle, path.dirname(file));
  } finally {
    await handle?.close();
  }
}

async function freeInSteps(handle: FileHandle, directory: string): Promise<void> {
  const { size, nlink } = await handle.stat();
  // Another name may be somebody's backup.
  if (size <= freeStepBytes || nlink > 0) return;
  // No power cut may bring the name back with a part of the content.
  await syncDirectory(directory);
  for (let bytes = size - freeStepBytes; bytes > 0; bytes -= freeStepBytes) {
    // A full disk may refuse it; closing frees what is left.
    await handle.truncate(bytes).catch(() => undefined);
  }
}

/** The disk itself. */
export const nodeFileSystem: FileSystem = Object.freeze({
  makeDirectory,
  list: (directory: string) => readdir(directory),
  open: openFile,
  close: closeFile,
  sizeBytes: async (file: number) => fs.fstatSync(file).size,
  read: readFully,
  readAsync: readFullyAsync,
  write: writeFully,
  dataSync,
  truncate: truncateFile,
  rename,
  remove: removeFile,
  syncDirectory,
});

/** `write` as a promise, for the paths where a group is not waiting. */
export function writeAsync(
  fileSystem: FileSystem,
  file: number,
  data: Uint8Array,
  position: number,
): Promise<void> {
  return new Promise((resolve, reject) => {
    fileSystem.write(file, data, position, (error) => (error ? reject(error) : resolve()));
  });
}

/** `dataSync` as a promise, for the paths where a group is not waiting. */
export function dataSyncAsync(fileSystem: FileSystem, file: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fileSystem.dataSync(file, (error) => (error ? reject(error) : resolve()));
  });
}
