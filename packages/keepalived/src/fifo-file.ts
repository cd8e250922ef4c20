import { execFileSync } from 'node:child_process';
import {
  closeSync,
  constants,
  fstatSync,
  mkdirSync,
  openSync,
  readSync,
  type Stats,
  statSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { VrrpFifoError } from './errors.ts';

const FIFO_MODE = '600';

/**
 * Opens the FIFO at `path`, creating it and its directory if absent.
 * Non-blocking, so that no writer is needed for the open to return.
 * @throws {VrrpFifoError} If it cannot be created or opened, or something else is in its place.
 */
export function openFifo(path: string): number {
  let fd: number;
  try {
    createFifo(path);
    fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (cause) {
    throw new VrrpFifoError(path, 'cannot create or open it', cause);
  }
  if (fstatSync(fd).isFIFO()) return fd;
  closeSync(fd);
  throw new VrrpFifoError(path, 'the file there is not a FIFO');
}

/** Opens the FIFO of `fd` for writing. While that is open, `fd` reports no end of file when keepalived exits. */
export function holdOpen(fd: number): number {
  return openSync(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK);
}

/** @returns what waits in the FIFO, which is empty at the end of the file; null if a writer has it open and nothing waits */
export function readWaiting(fd: number): Buffer | null {
  const buffer = Buffer.allocUnsafe(256);
  try {
    return buffer.subarray(0, readSync(fd, buffer));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return null;
    throw error;
  }
}

/** @returns whether `fd` is still the file that `path` names */
export function isSameFile(fd: number, path: string): boolean {
  const here = statIfPresent(path);
  const held = fstatSync(fd);
  return here !== null && here.ino === held.ino && here.dev === held.dev;
}

function createFifo(path: string): void {
  if (statIfPresent(path) !== null) return;
  mkdirSync(dirname(path), { recursive: true });
  try {
    execFileSync('mkfifo', ['-m', FIFO_MODE, path], { stdio: 'pipe' });
  } catch (cause) {
    // keepalived may have created it in this very moment.
    if (statIfPresent(path) === null) throw cause;
  }
}

function statIfPresent(path: string): Stats | null {
  return statSync(path, { throwIfNoEntry: false }) ?? null;
}
