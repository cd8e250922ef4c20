import { constants } from 'node:fs';
import { libc, nativeBytes } from './libc.ts';

/** What all processes together have done with a file. */
export interface FileAccesses {
  readonly reads: number;
  /** How often it was opened for reading, and closed without a read. */
  readonly bareOpens: number;
}

const [IN_ACCESS, IN_CLOSE_WRITE, IN_CLOSE_NOWRITE, IN_OPEN] = [0x01, 0x08, 0x10, 0x20];
const IN_CLOEXEC = 0x80000;
/** An event of a watched file has no name. */
const eventBytes = 16;
/** For one call. More wait in the kernel, up to fs.inotify.max_queued_events. */
const eventsMax = 1_024;

/** Counts the accesses to a file with inotify. `fs.watch` reports only changes. */
export class FileAccessCounter {
  readonly #path: string;
  readonly #bytes = nativeBytes(eventBytes * eventsMax);
  #fd = -1;
  #watch = -1;
  #lastMask = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** The accesses since the last call. Null: the file is new, replaced or missing, or a limit of inotify is reached. */
  take(): FileAccesses | null {
    if (this.#fd < 0) this.#fd = libc.inotifyInit(constants.O_NONBLOCK | IN_CLOEXEC);
    if (this.#fd < 0) return null;
    const before = this.#watch;
    const mask = IN_ACCESS | IN_CLOSE_WRITE | IN_CLOSE_NOWRITE | IN_OPEN;
    this.#watch = libc.inotifyAddWatch(this.#fd, this.#path, mask);
    const accesses = this.#count();
    return this.#watch >= 0 && this.#watch === before ? accesses : null;
  }

  close(): void {
    if (this.#fd >= 0) libc.close(this.#fd);
    this.#fd = -1;
    this.#watch = -1;
  }

  #count(): FileAccesses {
    const length = libc.read(this.#fd, this.#bytes, this.#bytes.length);
    const events = new DataView(this.#bytes.buffer);
    let [reads, bareOpens] = [0, 0];
    for (let at = 0; at < length; at += eventBytes) {
      if (events.getInt32(at, true) !== this.#watch) continue;
      const mask = events.getUint32(at + 4, true);
      if (mask === IN_ACCESS) reads += 1;
      if (mask === IN_CLOSE_NOWRITE && this.#lastMask === IN_OPEN) bareOpens += 1;
      this.#lastMask = mask;
    }
    return { reads, bareOpens };
  }
}
