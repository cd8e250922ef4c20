/** The newest state of one token. It has hashes, and no secret. */
export interface TokenRecord {
  readonly type: 'api' | 'join';
  readonly name: string;
  /** Orders the records of one name. */
  readonly version: number;
  /** Only raftwalld's enrollment reads it. Empty if the token is revoked. */
  readonly details: string;
}

/** For each of: API tokens, revoked API tokens, join tokens. Beyond it, the lowest version is dropped. */
export const tokenRecordsMax = 1_000;
const nameLengthMax = 63;
const detailsLengthMax = 2_000;

/** Checks a value from a file or from the network. */
export function isTokenRecord(value: unknown): value is TokenRecord {
  const { type, name, version, details } = (value ?? {}) as Partial<TokenRecord>;
  return (
    (type === 'api' || type === 'join') &&
    typeof name === 'string' &&
    name.length <= nameLengthMax &&
    /^[\w.-]+$/.test(name) &&
    Number.isSafeInteger(version) &&
    Number(version) >= 0 &&
    typeof details === 'string' &&
    details.length <= detailsLengthMax
  );
}

/**
 * Token records by type and name. They may arrive twice and in any order, so neither a replayed log nor an old backup undoes a
 * revocation.
 */
export class TokenTable {
  readonly #records = new Map<string, TokenRecord>();
  #revision = 0;

  /** Rises with each change. It is not replicated. */
  get revision(): number {
    return this.#revision;
  }

  get(type: TokenRecord['type'], name: string): TokenRecord | undefined {
    return this.#records.get(keyOf({ type, name }));
  }

  all(): readonly TokenRecord[] {
    return [...this.#records.values()];
  }

  /** Whether `merge` would change the table. */
  lacks(record: TokenRecord): boolean {
    const known = this.#records.get(keyOf(record));
    return known === undefined ? this.#displacedBy(record) !== record : supersedes(record, known);
  }

  merge({ type, name, version, details }: TokenRecord): void {
    const record = { type, name, version, details };
    if (!this.lacks(record)) return;
    this.#records.delete(keyOf(record));
    const displaced = this.#displacedBy(record);
    this.#records.set(keyOf(record), record);
    if (displaced !== null) this.#records.delete(keyOf(displaced));
    this.#revision += 1;
  }

  replaceWith(records: readonly TokenRecord[]): void {
    this.#records.clear();
    for (const record of records) this.#records.set(keyOf(record), record);
    this.#revision += 1;
  }

  /** The record that is dropped when this one is added; it may be this one. */
  #displacedBy(record: TokenRecord): TokenRecord | null {
    if (this.#records.size < tokenRecordsMax) return null;
    const rivals = this.all().filter((it) => classOf(it) === classOf(record));
    if (rivals.length < tokenRecordsMax) return null;
    return rivals.reduce((oldest, it) => (isOlder(it, oldest) ? it : oldest), record);
  }
}

function keyOf({ type, name }: Pick<TokenRecord, 'type' | 'name'>): string {
  return `${type} ${name}`;
}

function classOf({ type, details }: TokenRecord): string {
  return type === 'api' && details === '' ? 'revoked' : type;
}

function isOlder(one: TokenRecord, other: TokenRecord): boolean {
  return one.version === other.version ? one.name < other.name : one.version < other.version;
}

/** The name of a join token is never used again, so its revocation is final. At equal versions, a revocation wins. */
function supersedes(record: TokenRecord, known: TokenRecord): boolean {
  const isRevoked = record.details === '';
  if (record.type === 'join' && isRevoked !== (known.details === '')) return isRevoked;
  if (record.version !== known.version) return record.version > known.version;
  return record.details < known.details;
}
