import { isTokenRecord, type TokenRecord } from '@raftwall/replicator';
import { hashOf, idOf } from '../setup/join-token.ts';

/** `TokenRecord.details` of an API token, which is JSON. */
export interface ApiDetails {
  /** `ROLE sha256:HEX`, as in the tokens file. */
  readonly entry: string;
  readonly createdBy: string | null;
  /** The CA of the member that created it. Absent until release 0.6.0. */
  readonly caPin?: string;
}

/** `TokenRecord.details` of a join token. A field is null where release 0.2.0 did not record it. */
export interface JoinDetails {
  readonly hash: string;
  readonly createdAtMs: number;
  readonly expiresAtMs: number;
  /** The member that accepts it, and the index of the entry that added that member. */
  readonly issuer: string;
  readonly issuerJoinedAt: number | null;
  readonly caPin: string | null;
  readonly createdBy: string | null;
  /** It is valid only while the API tokens with these ids are admin tokens. */
  readonly creators: readonly string[];
  /** Only in the one record that names the cluster's present secret. */
  readonly secretId?: string;
  /** Only in the records of `CaBindings`: the credential that belongs to the CA `caPin`. */
  readonly credential?: string;
  readonly use: {
    readonly id: string;
    readonly receiptHash: string;
    /** Index of the entry that added the node; absent until it is known. */
    readonly joinedAt?: number | null;
  } | null;
}

/** A record that is no token has the form of an expired join token, so that members of earlier releases keep it and never accept it. */
export function expiredToken(subject: string): JoinDetails {
  return {
    hash: hashOf(subject),
    createdAtMs: 0,
    expiresAtMs: 0,
    issuer: '',
    issuerJoinedAt: null,
    caPin: null,
    createdBy: null,
    creators: [],
    use: null,
  };
}

/** Null if the token is unknown or revoked. */
export function detailsOf<Details extends ApiDetails | JoinDetails>(
  record: TokenRecord | undefined,
): Details | null {
  return record?.details ? JSON.parse(record.details) : null;
}

/** Checks a record and its details. One damaged record must not spread, or disable the other tokens. */
export function isUsable(record: unknown): record is TokenRecord {
  if (!isTokenRecord(record)) return false;
  if (record.details === '') return true;
  try {
    const { entry, hash, issuer, expiresAtMs, creators, use } = JSON.parse(record.details);
    if (record.type === 'api') return /^(reader|operator|admin) sha256:[0-9a-f]{64}$/.test(entry);
    const isComplete = typeof issuer === 'string' && Array.isArray(creators) && use !== undefined;
    return isComplete && idOf(hash) === record.name && Number.isFinite(expiresAtMs);
  } catch {
    return false;
  }
}
