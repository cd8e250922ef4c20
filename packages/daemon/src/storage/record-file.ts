import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf } from '../runtime/failure-text.ts';
import { replaceFile, syncDirectory } from '../setup/replace-file.ts';
import { decodeLines, encodeLines } from './record-lines.ts';

export interface RecordFileOptions {
  /** No more is read or written. */
  readonly bytesMax: number;
  /** Padding after the last record, at least half of which is kept free. Appends overwrite it, so they need no journal commit and no free space. */
  readonly reserveBytes: number;
}

export interface FileContent {
  readonly records: readonly Buffer[];
  /** A sentence that names the file; null if it is intact or missing. A torn last record is no damage. */
  readonly damage: string | null;
}

/** A file of records, to which the daemon appends. One write runs at a time, and resolves when it is durable. */
export class RecordFile {
  readonly path: string;
  readonly #options: RecordFileOptions;
  /** Where the next record goes. null if the file is missing or unreadable. */
  #end: number | null = null;
  #size = 0;

  constructor(path: string, options: RecordFileOptions) {
    this.path = path;
    this.#options = options;
  }

  /** Of the records. Infinite if only `replace` can write the file. */
  get bytes(): number {
    return this.#end ?? Number.POSITIVE_INFINITY;
  }

  /** Never throws. @returns every intact record */
  read(): FileContent {
    const { path } = this;
    const { bytesMax } = this.#options;
    this.#end = null;
    try {
      const bytes = readStart(path, bytesMax + 1);
      const { records, damagedLines, end } = decodeLines(bytes);
      if (bytes.length > bytesMax)
        return { records, damage: `${path} is larger than its limit of ${bytesMax} bytes` };
      this.#end = end;
      this.#size = bytes.length;
      const count = damagedLines === 1 ? 'a damaged record' : `${damagedLines} damaged records`;
      return { records, damage: damagedLines === 0 ? null : `${path} has ${count}` };
    } catch (error) {
      const isMissing = ['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code!);
      const damage = isMissing ? null : `${path} cannot be read: ${messageOf(error)}`;
      return { records: [], damage };
    }
  }

  /** @throws {Error} If the disk refuses, or the file is missing or at its limit. The earlier records stay. */
  async append(records: Iterable<Uint8Array>): Promise<void> {
    const start = this.#end;
    if (start === null) throw new Error(`${this.path} is missing or unreadable`);
    const file = await open(this.path, constants.O_WRONLY);
    try {
      let end = start;
      for (const chunk of this.#chunks(records, start)) end = await writeAt(file, chunk, end);
      await this.#renewReserve(file, end);
      await file.datasync();
      this.#end = end;
    } catch (error) {
      // Parts of these records must not be left behind the next ones.
      this.#end = null;
      await file.truncate(start);
      this.#end = this.#size = start;
      throw error;
    } finally {
      await file.close();
    }
  }

  /** A crash leaves either the old records or the new ones. @throws {Error} If the disk refuses, or they exceed the limit. */
  async replace(records: Iterable<Uint8Array>): Promise<void> {
    const chunks = this.#chunks(records, 0);
    const paddingAfter = (end: number): Buffer => this.#padding(end, end);
    let end = 0;
    function* content(): Generator<Buffer> {
      for (const chunk of chunks) {
        end += chunk.length;
        yield chunk;
      }
      yield paddingAfter(end);
    }
    try {
      await replaceFile(this.path, content(), { draft: `${this.path}.new` });
    } catch (error) {
      // The failure may have come after the rename.
      if ((error as NodeJS.ErrnoException).syscall === 'fsync') this.read();
      throw error;
    }
    this.#end = end;
    this.#size = end + paddingAfter(end).length;
  }

  async remove(): Promise<void> {
    await rm(this.path, { force: true });
    this.#end = null;
    await syncDirectory(dirname(this.path));
  }

  *#chunks(records: Iterable<Uint8Array>, start: number): Generator<Buffer> {
    const { bytesMax } = this.#options;
    let end = start;
    for (const chunk of encodeLines(records)) {
      end += chunk.length;
      if (end > bytesMax)
        throw new RangeError(`${this.path} would exceed its limit of ${bytesMax} bytes`);
      yield chunk;
    }
  }

  /** On a full disk the reserve is used up, and the append that finds none fails. */
  async #renewReserve(file: FileHandle, end: number): Promise<void> {
    const size = Math.max(this.#size, end);
    const isLow = size - end < this.#options.reserveBytes / 2;
    this.#size = isLow
      ? await writeAt(file, this.#padding(end, size), size).catch(() => size)
      : size;
  }

  /** What a file of this size lacks of its reserve. */
  #padding(end: number, size: number): Buffer {
    const { bytesMax, reserveBytes } = this.#options;
    return Buffer.alloc(Math.min(end + reserveBytes, bytesMax) - size, ' ');
  }
}

/** Reads at most so many bytes of a file. A pipe or a device in its place is refused at once. */
export function readStart(path: string, bytesMax: number): Buffer {
  const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(file);
    if (!stats.isFile()) throw new Error('it is not a regular file');
    const bytes = Buffer.alloc(Math.min(stats.size, bytesMax));
    if (readSync(file, bytes) < bytes.length) throw new Error('a read was incomplete');
    return bytes;
  } finally {
    closeSync(file);
  }
}

/** @returns the offset after the bytes */
async function writeAt(file: FileHandle, bytes: Buffer, start: number): Promise<number> {
  for (let done = 0; done < bytes.length; )
    done += (await file.write(bytes, done, bytes.length - done, start + done)).bytesWritten;
  return start + bytes.length;
}
