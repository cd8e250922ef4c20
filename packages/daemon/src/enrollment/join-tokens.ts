import { readFile } from 'node:fs/promises';
import { SetupRefusal } from '../setup/exchange.ts';
import { hashOf } from '../setup/join-token.ts';
import { replaceFile } from '../setup/replace-file.ts';

interface Use {
  readonly id: string;
  readonly receiptHash: string;
}

interface Entry {
  readonly hash: string;
  /** Release 0.2.0 did not record it. */
  readonly createdAtMs?: number;
  readonly expiresAtMs: number;
  readonly use: Use | null;
}

const openTokensMax = 100;
/** Used and expired tokens are remembered for a clear error message, and because the clock may be ahead. */
const entriesMax = 1_000;
/** A correction of the clock by less than this does not affect a new token. */
const clockSlackMs = 3_600_000;

/** The join tokens that this member has created, as hashes in a file. Callers run one change at a time. */
export class JoinTokens {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  /** @throws {SetupRefusal} If too many tokens are open. */
  async add(token: string, expiresAtMs: number): Promise<void> {
    const entries = await this.#read();
    const isOpen = (it: Entry): boolean => it.use === null && it.expiresAtMs > Date.now();
    const open = entries.filter(isOpen);
    if (open.length >= openTokensMax) {
      throw new SetupRefusal(`This member has ${openTokensMax} unused join tokens already.`);
    }
    const past = entries.filter((it) => !isOpen(it));
    const entry = { hash: hashOf(token), createdAtMs: Date.now(), expiresAtMs, use: null };
    await this.#write([...past, ...open, entry].slice(-entriesMax));
  }

  /** @returns Why the token cannot be used, or null. */
  async problemOf(token: string): Promise<string | null> {
    const wanted = hashOf(token);
    const entry = (await this.#read()).find(({ hash }) => hash === wanted);
    if (entry === undefined) return 'The token is wrong: this member did not create it.';
    if (entry.use !== null) return `The token was already used by ${entry.use.id}.`;
    // A clock that was ahead then, or is behind now, would extend the token's life.
    if ((entry.createdAtMs ?? 0) > Date.now() + clockSlackMs) {
      return "This member's clock was set back after it created the token. Check the clock, or create a new token.";
    }
    if (entry.expiresAtMs > Date.now()) return null;
    return `The token expired at ${new Date(entry.expiresAtMs).toJSON()}.`;
  }

  async use(token: string, id: string, receipt: string): Promise<void> {
    const [hash, use] = [hashOf(token), { id, receiptHash: hashOf(receipt) }];
    await this.#write((await this.#read()).map((it) => (it.hash === hash ? { ...it, use } : it)));
  }

  /** The id that joined with this receipt, or null. */
  async userOf(receipt: string): Promise<string | null> {
    return (await this.#read()).find((it) => hasReceipt(it, receipt))?.use?.id ?? null;
  }

  /** Makes the token valid again, until it expires. */
  async release(receipt: string): Promise<void> {
    const entries = await this.#read();
    await this.#write(entries.map((it) => (hasReceipt(it, receipt) ? { ...it, use: null } : it)));
  }

  /** A missing or damaged file has no tokens. */
  async #read(): Promise<readonly Entry[]> {
    const entries: unknown = await readFile(this.#file, 'utf8')
      .then(JSON.parse)
      .catch(() => null);
    return Array.isArray(entries) ? entries.filter((it) => it?.hash && it.use !== undefined) : [];
  }

  #write(entries: readonly Entry[]): Promise<void> {
    return replaceFile(this.#file, `${JSON.stringify(entries)}\n`);
  }
}

function hasReceipt({ use }: Entry, receipt: string): boolean {
  return use?.receiptHash === hashOf(receipt);
}
