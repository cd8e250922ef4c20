import { mkdir, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile } from '../setup/replace-file.ts';
import type { SavedTable } from './saved-tables.ts';

/** The last confirmed ruleset, with this firewall's includes in it. */
export interface ConfirmedRules {
  readonly id: string;
  readonly text: string;
}

/** What the kernel needs beside the confirmed ruleset, to be as it was before a change. */
export interface WayBack {
  readonly id: string;
  /** The tables of the change. */
  readonly tables: readonly string[];
  readonly saved: readonly SavedTable[];
}

/** The way back, in the folder `rules` of the data directory. It means nothing after a boot. */
export class RulesFiles {
  readonly #file: string;
  readonly #boot: string;

  constructor(dataDir: string, boot: string) {
    this.#file = join(dataDir, 'rules', 'way-back');
    this.#boot = boot;
  }

  async readWayBack(): Promise<WayBack | null> {
    const content = await readFile(this.#file, 'utf8').catch((error) =>
      error.code === 'ENOENT' ? '' : Promise.reject(error),
    );
    const start = `${this.#boot}\n`;
    return content.startsWith(start) ? JSON.parse(content.slice(start.length)) : null;
  }

  async writeWayBack(wayBack: WayBack): Promise<void> {
    await mkdir(dirname(this.#file), { recursive: true, mode: 0o700 });
    const options = { draft: `${this.#file}.draft`, isSynced: false };
    await replaceFile(this.#file, `${this.#boot}\n${JSON.stringify(wayBack)}`, options);
  }

  removeWayBack(): Promise<void> {
    return rm(this.#file, { force: true });
  }
}
