import { createHash } from 'node:crypto';
import { accessSync, constants, existsSync, mkdirSync, statSync } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type BootFiles, revisionHeader } from '../../config/rules-options.ts';
import { replaceFile } from '../../setup/replace-file.ts';
import { outlineOf, removalOf } from '../outline.ts';

/** The ruleset that a boot loads. */
export interface BootRuleset {
  /** null for the nftables.conf that the setup has taken over. That text may have includes and `flush ruleset`. */
  readonly id: string | null;
  readonly text: string;
}

/** A whole copy of it. */
export interface Copy extends BootRuleset {
  readonly file: string;
  /** All of the file. */
  readonly content: string;
}

const sumMark = '# SHA-256 of the lines below: ';
const bodyMark = '# The ruleset:\n';

/** The two files with the ruleset of the next boot. `deploy/systemd/guard` chooses between them in the same way. */
export class Copies {
  readonly #files: BootFiles;

  constructor(files: BootFiles) {
    this.#files = files;
  }

  /** false in a container with a read-only configuration, for example. */
  get hasSecondCopy(): boolean {
    const { secondCopy } = this.#files;
    try {
      accessSync(dirname(secondCopy), constants.W_OK);
      return true;
    } catch {
      // A copy that cannot be replaced must fail the write, or a boot would load old rules.
      return existsSync(secondCopy);
    }
  }

  /** It changes when one of the files does. */
  get fingerprint(): string {
    return fingerprintOf([this.#files.secondCopy, this.#files.dataCopy]);
  }

  /** The package has made it. Otherwise it is made if the rights allow that. */
  makeDirectory(): void {
    try {
      mkdirSync(dirname(this.#files.secondCopy));
    } catch {
      // `hasSecondCopy` has the result.
    }
  }

  /** A revision comes before the file that the setup has taken over. @returns null if no copy is whole */
  async choose(): Promise<Copy | null> {
    const { secondCopy, dataCopy } = this.#files;
    const [second, data] = await Promise.all([contentOf(secondCopy), contentOf(dataCopy)]);
    if ([second, data].some((it) => it?.startsWith(revisionHeader)))
      return revisionIn(secondCopy, second, true) ?? revisionIn(dataCopy, data, false);
    const [file, content] = data === null ? [secondCopy, second] : [dataCopy, data];
    return content === null ? null : { id: null, text: content, file, content };
  }

  /** @param tables They are removed first, so that a second load replaces them. */
  async write(id: string, text: string, tables: readonly string[]): Promise<Copy> {
    const rest = `${removalOf(tables)}${bodyMark}${text}`;
    const content = `${revisionHeader}${id}\n${sumMark}${sumOf(rest)}\n${rest}`;
    const copy = { id, text, content, file: this.#files.dataCopy };
    await this.#store(copy);
    return copy;
  }

  /** Makes both files equal to this copy. A revision without a checksum gets one, and loses its `flush ruleset`. */
  async repair(copy: Copy): Promise<Copy> {
    if (copy.id !== null && !copy.content.includes(`\n${sumMark}`)) {
      const { body, tables } = await outlineOf(copy.text);
      return await this.write(copy.id, body, [...tables.keys()]);
    }
    await this.#store(copy);
    return copy;
  }

  async #store({ id, content }: Copy): Promise<void> {
    const { secondCopy, dataCopy, notInForce } = this.#files;
    // Under SELinux, nft may lack the capability to read another user's file. The directory above keeps other users out.
    if (this.hasSecondCopy) await update(secondCopy, content, 0o644);
    await mkdir(dirname(dataCopy), { recursive: true, mode: 0o700 });
    await update(dataCopy, content, 0o600);
    if (id !== null && existsSync(notInForce)) await rm(notInForce);
  }
}

/** It changes when one of the files is written, replaced or removed. */
export function fingerprintOf(files: readonly string[]): string {
  const versionOf = (file: string): string => {
    if (!existsSync(file)) return '';
    const { ino, size, ctimeMs } = statSync(file, { throwIfNoEntry: false }) ?? {};
    return `${ino} ${size} ${ctimeMs}`;
  };
  return files.map(versionOf).join();
}

/** @returns null if the file cannot be read, whatever the cause */
export function contentOf(file: string): Promise<string | null> {
  return readFile(file, 'utf8').catch(() => null);
}

function revisionIn(file: string, content: string | null, needsSum: boolean): Copy | null {
  if (!content?.startsWith(revisionHeader) || !content.includes(bodyMark)) return null;
  const [first = '', second = ''] = content.split('\n', 2);
  const rest = content.slice(first.length + second.length + 2);
  const isWhole = second.startsWith(sumMark) ? second === sumMark + sumOf(rest) : !needsSum;
  if (!isWhole) return null;
  const text = content.slice(content.indexOf(bodyMark) + bodyMark.length);
  return { id: first.slice(revisionHeader.length), text, file, content };
}

function sumOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

async function update(file: string, content: string, mode: number): Promise<void> {
  if ((await contentOf(file)) === content) return;
  await replaceFile(file, content, { mode, draft: `${file}.draft` });
}
