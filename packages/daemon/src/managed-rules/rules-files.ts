import { mkdir, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile } from '../setup/replace-file.ts';
import type { Baseline } from './drift.ts';
import type { FormerWayBack, WayBack } from './way-back.ts';

/** What raftwalld knows of this kernel's rules. The files are beside the second copy of the ruleset, so they outlast the data directory. */
export class RulesFiles {
  readonly #directory: () => string;
  readonly #formerWayBack: string;
  readonly #boot: string;

  /** @param boot A way back means nothing in another one. */
  constructor(directory: () => string, dataDir: string, boot: string) {
    this.#directory = directory;
    this.#formerWayBack = join(dataDir, 'rules', 'way-back');
    this.#boot = boot;
  }

  readWayBack(): Promise<WayBack | null> {
    return this.#readOfBoot(this.#pathOf('undo'));
  }

  readFormerWayBack(): Promise<FormerWayBack | null> {
    return this.#readOfBoot(this.#formerWayBack);
  }

  writeWayBack(wayBack: WayBack): Promise<void> {
    return write(this.#pathOf('undo'), `${this.#boot}\n${JSON.stringify(wayBack)}`);
  }

  async removeWayBack(): Promise<void> {
    for (const it of [this.#pathOf('undo'), this.#formerWayBack])
      if ((await read(it)) !== null) await rm(it);
  }

  /** A power cut may have left the file empty. */
  async readBaseline(): Promise<Baseline | null> {
    try {
      return JSON.parse((await read(this.#pathOf('loaded.json'))) ?? 'null');
    } catch {
      return null;
    }
  }

  writeBaseline(baseline: Baseline): Promise<void> {
    return write(this.#pathOf('loaded.json'), JSON.stringify(baseline));
  }

  #pathOf(name: string): string {
    return join(this.#directory(), name);
  }

  async #readOfBoot<Content>(path: string): Promise<Content | null> {
    const [content, start] = [await read(path), `${this.#boot}\n`];
    return content?.startsWith(start) ? JSON.parse(content.slice(start.length)) : null;
  }
}

/** @returns null if the file does not exist */
function read(path: string): Promise<string | null> {
  return readFile(path, 'utf8').catch((error) =>
    error.code === 'ENOENT' ? null : Promise.reject(error),
  );
}

async function write(path: string, content: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await replaceFile(path, content, { draft: `${path}.draft`, isSynced: false });
}
