import { closeSync, constants, openSync, readSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { Glob, hasWildcard } from './glob.ts';
import { type Budget, BYTES_MAX, LINE_BYTES_MAX } from './limits.ts';
import { realPathOf } from './own-files.ts';
import { KeepalivedConfError, type Place, type Remarks } from './remarks.ts';

/** One line of text and where it is from. */
export interface Line extends Place {
  readonly text: string;
}

export interface ConfFile {
  /** Device and inode: equal for all names of one file. */
  readonly identity: string;
  /** Without symbolic links. Relative includes start here. */
  readonly directory: string;
  readonly lines: readonly Line[];
}

/** New contents of files, by their paths without symbolic links. */
export type Drafts = ReadonlyMap<string, Buffer>;

/** Finds and reads the files of one configuration. All methods throw `KeepalivedConfError`. */
export class ConfFiles {
  readonly #budget: Budget;
  readonly #remarks: Remarks;
  readonly #drafts: Drafts;
  readonly #buffer = Buffer.allocUnsafe(BYTES_MAX + 1);

  constructor(budget: Budget, remarks: Remarks, drafts: Drafts) {
    this.#drafts = drafts;
    this.#budget = budget;
    this.#remarks = remarks;
  }

  /** The files that an include names, without those that keepalived skips. */
  included(pattern: string, directory: string, place: Place): readonly string[] {
    return reading(pattern, place, () => {
      const glob = new Glob(this.#budget, place);
      return glob.alternatives(pattern).flatMap((it) => {
        const paths = glob.matches(it, directory);
        this.#budget.spend('files', Math.max(1, paths.length), place);
        // An empty conf.d is normal. A missing one means that only part of the configuration is here.
        const isOptional = hasWildcard(it) && glob.matches(dirname(it), directory).length > 0;
        if (paths.length === 0 && !isOptional) this.#remarks.add(place, `no file matches ${it}`);
        return paths.filter((path) => this.#isIncluded(path, place));
      });
    });
  }

  /** Whether a file is on disk or among the drafts. @param path Without symbolic links. */
  has(path: string, place: Place): boolean {
    this.#budget.spend('files', 1, place);
    const stats = reading(path, place, () => statSync(path, { throwIfNoEntry: false }));
    return stats !== undefined || this.#drafts.has(path);
  }

  /** @param from The include that names the file; null for the main file. */
  read(file: string, from: Place | null): ConfFile {
    return reading(file, from, () => {
      const draft = this.#drafts.size > 0 ? this.#drafts.get(realPathOf(file)) : undefined;
      const stats = statSync(file, { throwIfNoEntry: draft === undefined });
      if (stats?.isFile() === false) {
        throw new KeepalivedConfError(`${file} is not a regular file`, from);
      }
      const start = { file, line: 1 };
      if (stats !== undefined && isExecutable(stats.mode)) {
        this.#remarks.add(start, 'keepalived refuses an executable file: run chmod a-x', 'error');
      }
      const bytes = draft ?? this.#bytesOf(file);
      this.#budget.spend('bytes', bytes.length, start);
      if (bytes.includes(0)) {
        throw new KeepalivedConfError('the file is UTF-16 or binary: save it as UTF-8', start);
      }
      return {
        identity: stats === undefined ? file : `${stats.dev}:${stats.ino}`,
        directory: realPathOf(dirname(file)),
        lines: this.#linesOf(bytes.toString(), start),
      };
    });
  }

  #isIncluded(path: string, place: Place): boolean {
    const stats = statSync(path, { throwIfNoEntry: false });
    let kind: string | null = null;
    if (stats === undefined) kind = 'a broken link';
    else if (stats.isDirectory()) kind = 'a directory';
    else if (stats.isFile() && isExecutable(stats.mode)) kind = 'executable';
    if (kind !== null) this.#remarks.add(place, `keepalived skips ${path}, which is ${kind}`);
    return kind === null;
  }

  /** At most one byte more than the limit. */
  #bytesOf(file: string): Buffer {
    const fd = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      for (let length = 0; ; ) {
        const count = readSync(fd, this.#buffer, length, this.#buffer.length - length, null);
        if (count === 0) return this.#buffer.subarray(0, length);
        length += count;
      }
    } finally {
      closeSync(fd);
    }
  }

  #linesOf(text: string, start: Place): readonly Line[] {
    if (text.startsWith('\ufeff')) {
      // Before a comment or on an empty line, the mark is only an unknown keyword.
      const isHarmless = /^\ufeff[ \t]*([#!\r\n]|$)/.test(text);
      const problem = `keepalived ignores this line because of its byte-order mark: save the file without one`;
      this.#remarks.add(start, problem, isHarmless ? 'warning' : 'error');
    }
    const isCrOnly = !text.includes('\n') && /\r[^\r]/.test(text);
    if (isCrOnly) {
      const problem = 'lines end with CR, so keepalived reads one line: save the file with LF';
      this.#remarks.add(start, problem, 'error');
    }
    const lines = text.replace(/^\ufeff/, '').split(isCrOnly ? '\r' : '\n');
    this.#budget.spend('steps', lines.length, start);
    return lines.flatMap((line, i) => this.#pieces(line, { file: start.file, line: i + 1 }));
  }

  #pieces(line: string, place: Place): readonly Line[] {
    if (Buffer.byteLength(line) <= LINE_BYTES_MAX) {
      return [{ ...place, text: line.replace(/(?<!\r)\r+$/, '') }];
    }
    this.#remarks.add(place, `keepalived splits this line after ${LINE_BYTES_MAX} bytes`);
    const bytes = Buffer.from(line);
    return Array.from({ length: Math.ceil(bytes.length / LINE_BYTES_MAX) }, (_, i) => {
      return {
        ...place,
        text: bytes.toString('utf8', i * LINE_BYTES_MAX, (i + 1) * LINE_BYTES_MAX),
      };
    });
  }
}

function isExecutable(mode: number): boolean {
  return (mode & 0o111) !== 0;
}

function reading<T>(name: string, place: Place | null, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (!(cause instanceof Error && 'syscall' in cause)) throw cause;
    throw new KeepalivedConfError(`${name} cannot be read: ${cause.message}`, place, { cause });
  }
}
