import { rm } from 'node:fs/promises';
import { type TokenRecord, TokenTable } from '@raftwall/replicator';
import { Turns } from '@raftwall/replicator/tasks';
import { copyOf } from '../config/state-names.ts';
import { readTextFile } from '../config/text-file.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { replaceFile } from '../setup/replace-file.ts';
import { type ApiDetails, isUsable, type JoinDetails } from './token-details.ts';

const fileBytesMax = 8 << 20;

export interface TokenStoreDependencies {
  /** The records have changed. It must not reject. */
  readonly onChange: () => Promise<void>;
  readonly warn: (message: string) => void;
}

/** This node's token records, in a file: those of the log, and those that are not committed yet. */
export class TokenStore {
  readonly #file: string;
  readonly #dependencies: TokenStoreDependencies;
  readonly #table = new TokenTable();
  readonly #turns = new Turns();
  #savedRevision = 0;

  constructor({ file }: { readonly file: string }, dependencies: TokenStoreDependencies) {
    this.#file = file;
    this.#dependencies = dependencies;
  }

  get records(): Pick<TokenTable, 'revision' | 'all' | 'get'> {
    return this.#table;
  }

  /** The file has no checksum, so its copy is always merged too. A damaged revocation would let a token in again. */
  async load(): Promise<void> {
    const isNewMembership = (await this.#read(this.#file))?.length === 0;
    if (isNewMembership) await rm(copyOf(this.#file), { force: true });
    else await this.#read(copyOf(this.#file));
  }

  /** Stores the result of `newest`. */
  async put(...args: Parameters<TokenStore['newest']>): Promise<TokenRecord> {
    const record = this.newest(...args);
    await this.merge([record]);
    return record;
  }

  /**
   * Makes a record that is newer than all known ones. The clock only orders it against those that this node has missed.
   * @param details Null revokes the token.
   */
  newest(
    type: TokenRecord['type'],
    name: string,
    details: ApiDetails | JoinDetails | null,
  ): TokenRecord {
    const version = Math.max(Date.now(), ...this.#table.all().map((it) => it.version + 1));
    const record = {
      type,
      name,
      version,
      details: details === null ? '' : JSON.stringify(details),
    };
    if (!isUsable(record)) throw new RangeError(`the record of the token ${name} is not valid`);
    return record;
  }

  /** @throws {Error} If the file cannot be written. The records are in effect all the same. */
  merge(records: readonly TokenRecord[]): Promise<void> {
    const table = this.#table;
    for (const record of records) if (table.lacks(record) && isUsable(record)) table.merge(record);
    return this.#turns.take(async () => {
      const { revision } = table;
      if (revision === this.#savedRevision) return;
      const text = `${JSON.stringify(table.all())}\n`;
      try {
        for (const file of [this.#file, copyOf(this.#file)]) await replaceFile(file, text);
      } finally {
        await this.#dependencies.onChange();
      }
      this.#savedRevision = revision;
    });
  }

  /** Merges the usable records of a file. @returns null if it is missing or damaged */
  async #read(file: string): Promise<readonly TokenRecord[] | null> {
    try {
      const records: unknown = JSON.parse(await readTextFile(file, fileBytesMax));
      if (!Array.isArray(records)) throw new Error('it is not a list');
      for (const record of records) if (isUsable(record)) this.#table.merge(record);
      if (!records.every(isUsable)) throw new Error('a record is damaged');
      return records;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.#dependencies.warn(
          `Could not read ${file}: ${messageOf(error)}. It is rebuilt from the log and the other file.`,
        );
      return null;
    }
  }
}
