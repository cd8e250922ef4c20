import { constants, readFileSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { messageOf } from '../../runtime/failure-text.ts';
import { replaceFile } from '../../setup/replace-file.ts';
import { applyLine, type SavedChanges } from './change-lines.ts';

/** Shows that the file is complete. */
const lastLine = 'end of format 1';
const paddingBytesMin = 64 * 1024;

/** The file of the uncommitted changes. New lines overwrite its padding. That changes no metadata, so the file system commits no journal. */
export class ChangeFile {
  exists = false;
  readonly #path: string;
  #offset = 0;
  #paddingBytes = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** @returns the intact changes, by the id of their set */
  read(warn: (message: string) => void): Map<string, SavedChanges> {
    const sets = new Map<string, SavedChanges>();
    let damage: string | null;
    try {
      damage = applyText(readFileSync(this.#path, 'utf8'), sets);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return sets;
      damage = messageOf(error);
    }
    this.exists = true;
    if (damage !== null)
      warn(
        `${this.#path} is damaged: ${damage}. Changes of sets that were made without a quorum may be lost. Check the sets, and repeat the missing changes`,
      );
    return sets;
  }

  canAppend(lines: string): boolean {
    return Buffer.byteLength(lines) <= this.#paddingBytes;
  }

  async append(lines: string): Promise<void> {
    const file = await open(this.#path, constants.O_WRONLY | constants.O_DSYNC);
    const { bytesWritten } = await file.write(lines, this.#offset).finally(() => file.close());
    if (bytesWritten < Buffer.byteLength(lines)) throw new Error('a write was incomplete');
    this.#offset += bytesWritten;
    this.#paddingBytes -= bytesWritten;
  }

  async replace(lines: string): Promise<void> {
    this.exists = true;
    this.#offset = Buffer.byteLength(lines);
    this.#paddingBytes = Math.max(paddingBytesMin, this.#offset);
    await replaceFile(this.#path, `${lines}${' '.repeat(this.#paddingBytes)}\n${lastLine}\n`);
  }

  async remove(): Promise<void> {
    this.#paddingBytes = 0;
    await rm(this.#path, { force: true });
    this.exists = false;
  }
}

/** @returns the damage, if there is any */
function applyText(text: string, sets: Map<string, SavedChanges>): string | null {
  const lines = text.split('\n').map((it) => it.trim());
  const damaged: number[] = [];
  for (const [at, line] of lines.entries())
    if (line !== '' && line !== lastLine && !applyLine(line, sets)) damaged.push(at + 1);
  if (damaged.length === 0) return lines.includes(lastLine) ? null : 'its end is missing';
  const others = damaged.length > 1 ? ` and ${damaged.length - 1} more` : '';
  return `wrong checksum in line ${damaged[0]}${others}`;
}
