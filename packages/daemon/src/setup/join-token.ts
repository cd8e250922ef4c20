import { createHash, randomBytes } from 'node:crypto';
import { type Endpoint, parseEndpoint } from '../config/net-fields.ts';

/** What a joining node reads from a token. The rest of it is 128 random bits. */
export interface JoinTokenFields {
  /** The member that created the token. No other member accepts it. */
  readonly issuer: Endpoint;
  readonly caPin: string;
}

export function newJoinToken(issuerAddress: string, caPin: string): string {
  const address = Buffer.from(issuerAddress).toString('base64url');
  return `rw1.${address}.${caPin}.${randomBytes(16).toString('hex')}`;
}

/** @returns Null if `token` does not have the form of a join token. */
export function parseJoinToken(token: string): JoinTokenFields | null {
  const [, address = '', caPin = ''] = /^rw1\.([\w-]{1,128})\.(\w{32})\.\w{32}$/.exec(token) ?? [];
  const issuer = parseEndpoint(Buffer.from(address, 'base64url').toString(), 0);
  return issuer === null || !/^[\w.:%-]+$/.test(issuer.host) ? null : { issuer, caPin };
}

/** The form in which a secret is stored. */
export function hashOf(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}

/** The public part of a token's hash. */
export function idOf(hash: string): string {
  return hash.slice(0, 12);
}
