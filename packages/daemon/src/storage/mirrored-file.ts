import { existsSync } from 'node:fs';
import { copyOf } from '../config/state-names.ts';
import { type FileContent, RecordFile, type RecordFileOptions } from './record-file.ts';

export interface MirroredRecord {
  readonly bytes: Uint8Array;
  /** It goes to the copy too. */
  readonly isCopied: boolean;
}

export interface MirroredContent extends FileContent {
  /** One of the two files is intact, so no copied record is missing. */
  readonly isWhole: boolean;
}

/** A stored record starts with `FIRST:NUMBER `: the number of the record that began the last replacement, and its own. */
interface NumberedRecord {
  readonly first: number;
  readonly number: number;
  readonly bytes: Buffer;
}

const numbersPattern = /^(\d+):(\d+) /;
const numbersLengthMax = 34;
/** On a full disk, half of it holds some 1,000 single deletes or 500 single bans. */
const copyReserveBytes = 256 * 1024;
/** Up to this size, the copy takes a replacement as an append. Its reserve is then not written again. */
const copyAppendBytesMax = 1024 * 1024;
/** It begins each replacement, so that an intact file is never empty. */
const firstRecord: MirroredRecord = { bytes: new Uint8Array(), isCopied: true };

/** A file of records, with a second file for those that no damage may cost, such as deletes and bans. */
export class MirroredFile {
  /** The first write that has failed since the last replacement, also if the other file has taken the records. */
  error: Error | null = null;
  /** It is assumed until `read` has found neither file. */
  exists = true;
  readonly #main: RecordFile;
  readonly #copy: RecordFile;
  #isCopyUsable = false;
  #first = 0;
  #nextNumber = 0;

  constructor(path: string, options: RecordFileOptions) {
    this.#main = new RecordFile(path, options);
    this.#copy = new RecordFile(copyOf(path), { ...options, reserveBytes: copyReserveBytes });
  }

  /** Of the records in the main file. Infinite if that is missing. */
  get bytes(): number {
    return this.#main.bytes;
  }

  /** Never throws. @returns every record that is intact in either file, in the order of the writes */
  read(): MirroredContent {
    const [main, copy] = [this.#main.read(), this.#copy.read()];
    // Beside a file of release 0.5.0, a copy is left from before a downgrade.
    const isOlder = main.records.length > 0 && numbersOf(main.records[0]!) === null;
    const files = isOlder ? [main] : [main, copy];
    const found = files.flatMap(({ records }) => records.map(parse));
    this.exists = existsSync(this.#main.path) || existsSync(this.#copy.path);
    this.#isCopyUsable = copy.damage === null && !isOlder;
    this.#first = found.reduce((max, { first }) => Math.max(max, first), 0);
    this.#nextNumber = found.reduce((max, { number }) => Math.max(max, number + 1), 0);
    const current = found.filter(({ number, bytes }) => number >= this.#first && bytes.length > 0);
    current.sort((a, b) => a.number - b.number);
    return {
      records: [...new Map(current.map(({ number, bytes }) => [number, bytes])).values()],
      damage: files.flatMap(({ damage }) => damage ?? []).join(', and ') || null,
      isWhole: files.some(({ records, damage }) => records.length > 0 && damage === null),
    };
  }

  /** @throws {Error} If a copied record is in neither file. */
  async append(records: readonly MirroredRecord[]): Promise<void> {
    if (!this.exists) return await this.replace(records);
    const { all, copied } = this.#number(records, this.#first);
    const error = await this.#attempt(this.#main.append(all));
    if (copied.length === 0) return;
    const copyError = await this.#attempt(this.#copy.append(copied));
    if (error !== null && copyError !== null) throw error;
  }

  /** @throws {Error} If the main file cannot be replaced. The earlier records stay, and appends may still succeed. */
  async replace(records: readonly MirroredRecord[]): Promise<void> {
    const first = this.#nextNumber;
    const { all, copied } = this.#number([firstRecord, ...records], first);
    const error = await this.#attempt(this.#main.replace(all));
    if (error !== null) throw error;
    const mayAppend = this.error === null && this.#isCopyUsable;
    this.#first = first;
    this.#isCopyUsable = true;
    this.exists = true;
    this.error = null;
    if (mayAppend && this.#copy.bytes < copyAppendBytesMax)
      await this.#attempt(this.#copy.append(copied));
    else await this.#attempt(this.#copy.replace(copied));
  }

  async remove(): Promise<void> {
    const error = await this.#attempt(this.#copy.remove().then(() => this.#main.remove()));
    if (error !== null) throw error;
    this.exists = false;
    this.error = null;
  }

  #number(records: readonly MirroredRecord[], first: number): Record<'all' | 'copied', Buffer[]> {
    const all = records.map(({ bytes }, at) =>
      Buffer.concat([Buffer.from(`${first}:${this.#nextNumber + at} `), bytes]),
    );
    this.#nextNumber += records.length;
    return { all, copied: all.filter((_, at) => records[at]!.isCopied) };
  }

  /** @returns the error of the write, if it fails */
  async #attempt(write: Promise<void>): Promise<Error | null> {
    try {
      await write;
      return null;
    } catch (error) {
      this.error ??= error as Error;
      return error as Error;
    }
  }
}

function numbersOf(record: Buffer): RegExpExecArray | null {
  return numbersPattern.exec(record.toString('latin1', 0, numbersLengthMax));
}

/** The records of release 0.5.0 have no numbers, so their place in the file counts. */
function parse(record: Buffer, at: number): NumberedRecord {
  const match = numbersOf(record);
  if (match === null) return { first: 0, number: at, bytes: record };
  const bytes = record.subarray(match[0].length);
  return { first: Number(match[1]), number: Number(match[2]), bytes };
}
