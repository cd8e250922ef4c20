import { KeepalivedConfError, type Place } from './remarks.ts';

const MiB = 1024 * 1024;

/** Totals for a keepalived.conf with all that it includes; docs/internals/keepalived.md lists them. */
const limits = {
  bytes: [MiB, 'more than 1 MiB of configuration files'],
  files: [1_000, 'more than 1,000 included files and patterns'],
  entries: [20_000, 'include patterns search more than 20,000 directory entries'],
  steps: [100_000, 'more than 100,000 lines and substitutions after expansion'],
  characters: [4 * MiB, 'more than 4 MiB of text after expansion'],
} as const;

export const BYTES_MAX: number = limits.bytes[0];
/** Of includes, loops and multi-line parameters inside one another. */
export const DEPTH_MAX = 32;
/** keepalived reads lines into a buffer of 1,024 bytes. */
export const LINE_BYTES_MAX = 1_023;

/** Counts the work of reading one configuration. */
export class Budget {
  readonly #used = { bytes: 0, files: 0, entries: 0, steps: 0, characters: 0 };

  /** @throws {KeepalivedConfError} If the limit is exceeded. */
  spend(kind: keyof typeof limits, amount: number, place: Place): void {
    const [max, problem] = limits[kind];
    this.#used[kind] += amount;
    if (this.#used[kind] > max) throw new KeepalivedConfError(problem, place);
  }
}
