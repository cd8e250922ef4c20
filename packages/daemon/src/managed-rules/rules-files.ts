import { mkdir, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { confirmedRulesFile } from '../config/rules-options.ts';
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

const header = '# Written by raftwalld. Change it with `raftwall rules apply`. Id:';
const bodyMark = '# The ruleset:\n';

/** The files in the folder `rules` of the data directory. Only the confirmed ruleset means anything after a boot. */
export class RulesFiles {
  readonly confirmedFile: string;
  readonly #directory: string;
  readonly #boot: string;

  constructor(dataDir: string, boot: string) {
    this.confirmedFile = confirmedRulesFile(dataDir);
    this.#directory = dirname(this.confirmedFile);
    this.#boot = boot;
  }

  /** null also for the file that the setup has made of nftables.conf. */
  async readConfirmed(): Promise<ConfirmedRules | null> {
    const content = await read(this.confirmedFile);
    if (!content.startsWith(header) || !content.includes(bodyMark)) return null;
    return {
      id: content.slice(header.length + 1, content.indexOf('\n')),
      text: content.slice(content.indexOf(bodyMark) + bodyMark.length),
    };
  }

  /** @param removal commands that let `systemctl reload nftables` replace the tables too */
  writeConfirmed({ id, text }: ConfirmedRules, removal: string): Promise<void> {
    return this.#write(this.confirmedFile, `${header} ${id}\n${removal}${bodyMark}${text}`, true);
  }

  async readWayBack(): Promise<WayBack | null> {
    const content = await read(this.#wayBackFile);
    const start = `${this.#boot}\n`;
    return content.startsWith(start) ? JSON.parse(content.slice(start.length)) : null;
  }

  writeWayBack(wayBack: WayBack): Promise<void> {
    return this.#write(this.#wayBackFile, `${this.#boot}\n${JSON.stringify(wayBack)}`, false);
  }

  removeWayBack(): Promise<void> {
    return rm(this.#wayBackFile, { force: true });
  }

  /** Whether `noteBoot` was called since the machine has booted. */
  async knowsBoot(): Promise<boolean> {
    return (await read(this.#bootFile)) === this.#boot;
  }

  noteBoot(): Promise<void> {
    return this.#write(this.#bootFile, this.#boot, false);
  }

  get #wayBackFile(): string {
    return join(this.#directory, 'way-back');
  }

  get #bootFile(): string {
    return join(this.#directory, 'boot');
  }

  async #write(path: string, content: string, isSynced: boolean): Promise<void> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    await replaceFile(path, content, { draft: `${path}.draft`, isSynced });
  }
}

/** Empty if the file does not exist. */
function read(path: string): Promise<string> {
  return readFile(path, 'utf8').catch((error) =>
    error.code === 'ENOENT' ? '' : Promise.reject(error),
  );
}
