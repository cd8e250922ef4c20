import { createHash, timingSafeEqual } from 'node:crypto';
import { TokensFileError } from './errors.ts';

/** What a requester may do; each role includes those before it. */
const ROLES = ['reader', 'operator', 'admin'] as const;

export type Role = (typeof ROLES)[number];

/** Who asks, as the audit log names them. */
export interface Requester {
  readonly name: string;
  readonly role: Role;
  /** SHA-256 of the token, in hex; absent without a token. */
  readonly hash?: string;
}

interface StoredToken extends Required<Requester> {
  readonly sha256: Buffer;
}

/** The bearer tokens of one file; only their hashes are stored. */
export class Tokens {
  readonly #tokens: readonly StoredToken[];

  /**
   * @param text Lines `NAME ROLE sha256:HEX`; empty lines and comments, which begin with `#`, are skipped.
   * @throws {TokensFileError} If a line is not understood.
   */
  constructor(text: string) {
    this.#tokens = text.split('\n').flatMap((raw, index) => {
      // sha256sum prints a dash after the hash of its standard input.
      const line = raw
        .replace(/(^|\s)#.*/s, '')
        .trim()
        .replace(/\s\*?-$/, '')
        .trim();
      return line === '' ? [] : [parseLine(line, index + 1)];
    });
  }

  /** @returns Whose token an `Authorization` header carries, or null. */
  find(header: string | undefined): Requester | null {
    const token = /^Bearer ([^\s]+)$/i.exec(header ?? '')?.[1];
    if (token === undefined) return null;
    const sha256 = createHash('sha256').update(token).digest();
    return this.#tokens.find((stored) => timingSafeEqual(stored.sha256, sha256)) ?? null;
  }

  list(): readonly Required<Requester>[] {
    return this.#tokens;
  }

  /** Whether every token of `earlier` is still valid, with at least the same role. */
  includes(earlier: Tokens): boolean {
    return earlier.#tokens.every(({ sha256, role }) => {
      const now = this.#tokens.find((stored) => stored.sha256.equals(sha256));
      return now !== undefined && includesRole(now.role, role);
    });
  }
}

/** Whether a role includes another. */
export function includesRole(role: Role, needed: Role): boolean {
  return ROLES.indexOf(role) >= ROLES.indexOf(needed);
}

function parseLine(line: string, number: number): StoredToken {
  const [name = '', roleName = 'nothing', hash = '', ...rest] = line.split(/\s+/);
  const role = ROLES.find((known) => known === roleName.toLowerCase());
  if (rest.length > 0) throw new TokensFileError(number, 'has more than three fields');
  if (role === undefined) throw new TokensFileError(number, `has no valid role: found ${roleName}`);
  if (!/^sha256:[0-9a-f]{64}$/i.test(hash))
    throw new TokensFileError(number, 'has no valid SHA-256 hash');
  const sha256 = Buffer.from(hash.slice('sha256:'.length), 'hex');
  return { name, role, sha256, hash: sha256.toString('hex') };
}
