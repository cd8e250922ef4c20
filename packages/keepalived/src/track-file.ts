import {
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  unlinkSync,
  utimes,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { TrackFileError } from './errors.ts';
import { checkAbsolute } from './options.ts';

/** 0 not ready, 1 ready, 2 ready and Raft leader (mode `lead` alone). */
export type TrackValue = 0 | 1 | 2;

/**
 * The file by which keepalived learns whether this node may hold the virtual addresses.
 * keepalived watches the directory (inotify), not the file, so the directory must outlive the daemon
 * and is never removed here; the file, whose absence means 0, only where 0 cannot be written. Each
 * value arrives by rename: keepalived never reads half of one.
 */
export class TrackFile {
  readonly #path: string;
  /** What was written last; null when that is not known. */
  #last: TrackValue | null = null;
  #reads = 0;
  #isRenewing = false;
  #renewalError: Error | null = null;

  /** @throws {VrrpOptionsError} If the path is relative. */
  constructor(options: { readonly path: string }) {
    checkAbsolute('trackFile', options.path);
    this.#path = options.path;
  }

  /** What the file says: an absent or empty one, or one with anything else than our values, counts as 0. */
  value(): TrackValue {
    const text = this.#written()?.trim();
    return text === '1' ? 1 : text === '2' ? 2 : 0;
  }

  /** How often this object has read the file. */
  get reads(): number {
    return this.#reads;
  }

  /** Makes keepalived read the file again, which it does whenever a writer closes it. Nothing is changed. @returns false on an error */
  async announce(): Promise<boolean> {
    try {
      await (await open(this.#path, 'r+')).close();
      return true;
    } catch {
      return false;
    }
  }

  /** Infinite if the file is not there. */
  ageMs(): number {
    try {
      return Date.now() - statSync(this.#path).mtimeMs;
    } catch {
      return Number.POSITIVE_INFINITY;
    }
  }

  /** Writes the value unless it is there already.
   * @throws {TrackFileError} If the file cannot be written; it reads as 0 all the same if that was the value and it could be removed. */
  set(value: TrackValue): void {
    const directory = dirname(this.#path);
    const draft = join(directory, `.${basename(this.#path)}.${process.pid}`);
    this.#last = null;
    try {
      if (this.#written() !== `${value}\n`) {
        mkdirSync(directory, { recursive: true });
        writeFileSync(draft, `${value}\n`, { mode: 0o644 });
        renameSync(draft, this.#path);
      }
      this.#last = value;
    } catch (cause) {
      remove(draft);
      // A full disk takes no new file, but lets go of one. An old 1 that stayed would be renewed, and keep the addresses here.
      const isRemoved = value === 0 && remove(this.#path);
      const problem = `cannot write ${value}${isRemoved ? ', removed instead' : ''}`;
      throw new TrackFileError(this.#path, problem, cause);
    }
  }

  /** Renews the file's age, the daemon's sign of life for a `vrrp_script` (rule V3). What somebody else wrote into it gets none, but
   * goes: keepalived's `init_file` may write any number, and each counts (5 is five times the weight, `1x` is 1).
   * @param ageMs The age that it gets. One that fails the script lowers the priority further than the value 0 does.
   * @throws {TrackFileError} If the file is not there, or cannot be written. */
  renew(ageMs = 0): void {
    if (this.#restore()) return;
    try {
      const now = new Date(Date.now() - ageMs);
      utimesSync(this.#path, now, now);
    } catch (cause) {
      throw new TrackFileError(this.#path, 'cannot renew its age', cause);
    }
  }

  /** As `renew`, but a stalled disk does not block the caller.
   * @throws {TrackFileError} If the renewal before this one has failed. */
  renewInBackground(ageMs = 0): void {
    const cause = this.#renewalError;
    this.#renewalError = null;
    if (cause !== null) throw new TrackFileError(this.#path, 'cannot renew its age', cause);
    if (this.#isRenewing || this.#restore()) return;
    this.#isRenewing = true;
    const now = new Date(Date.now() - ageMs);
    utimes(this.#path, now, now, (error) => {
      this.#isRenewing = false;
      this.#renewalError = error;
    });
  }

  /** A clean stop: not ready any more. */
  close(): void {
    this.set(0);
  }

  /** @returns whether another program had changed the value */
  #restore(): boolean {
    const written = this.#written();
    if (this.#last === null || written === null || written === `${this.#last}\n`) return false;
    this.set(this.#last);
    return true;
  }

  #written(): string | null {
    try {
      const text = readFileSync(this.#path, 'utf8');
      this.#reads += 1;
      return text;
    } catch {
      return null;
    }
  }
}

/** @returns whether the file is gone by this; a failure must not hide the one before it */
function remove(path: string): boolean {
  try {
    unlinkSync(path);
    return true;
  } catch {
    return false;
  }
}
