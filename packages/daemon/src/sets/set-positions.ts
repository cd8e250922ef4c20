import { readFileSync } from 'node:fs';
import { coalesced } from '../runtime/pacing.ts';
import { replaceFile } from '../setup/replace-file.ts';

/** This set, in this boot of the kernel, had all changes up to this log index. */
export interface SetPosition {
  readonly boot: string;
  readonly instance: string;
  readonly index: number;
}

/** The positions by the name of the set, for the next run. Where one is old or lost, the log wins, so the file is not synced. */
export class SetPositions {
  readonly #file: string;
  #positions = new Map<string, SetPosition>();
  #written = '';

  constructor(file: string) {
    this.#file = file;
    try {
      this.#positions = new Map(JSON.parse(readFileSync(file, 'utf8')));
    } catch {
      // There is none yet, or a crash has left it empty.
    }
  }

  get(name: string): SetPosition | undefined {
    return this.#positions.get(name);
  }

  save(positions: Iterable<readonly [string, SetPosition]>): Promise<void> {
    this.#positions = new Map(positions);
    return this.#write();
  }

  readonly #write = coalesced(async () => {
    const text = JSON.stringify([...this.#positions]);
    if (text === this.#written) return;
    try {
      await replaceFile(this.#file, text, { draft: `${this.#file}.new`, isSynced: false });
      this.#written = text;
    } catch {
      // The log reports a failed disk.
    }
  });
}
