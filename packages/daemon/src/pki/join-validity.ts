import type { JoinDetails } from './token-details.ts';

/** A correction of the clock by less than this does not affect a new token. */
const clockSlackMs = 3_600_000;

/** The present state of everything that a join token depends on. */
export interface JoinFacts {
  readonly nowMs: number;
  readonly caPin: string;
  readonly adminIds: readonly string[];
  /** Null if the token's issuer is not a member. */
  readonly issuerJoinedAt: number | null;
}

/** @returns Why the token cannot be used, or null. */
export function joinProblem(token: JoinDetails, facts: JoinFacts): string | null {
  const { nowMs, caPin, adminIds, issuerJoinedAt } = facts;
  if (token.use !== null) return `The token was already used by ${token.use.id}.`;
  if ((token.caPin ?? caPin) !== caPin) return 'The CA was replaced after the token was created.';
  if (!token.creators.every((id) => adminIds.includes(id))) {
    return token.createdBy === null
      ? 'An API token that may have created this token was revoked.'
      : `The API token ${token.createdBy}, which created this token, was revoked.`;
  }
  if (issuerJoinedAt === null || (token.issuerJoinedAt ?? issuerJoinedAt) !== issuerJoinedAt) {
    return `${token.issuer} was removed after it created the token.`;
  }
  // A clock that was ahead then, or is behind now, would extend the token's life.
  if (token.createdAtMs > nowMs + clockSlackMs) {
    return "This member's clock was set back after it created the token. Check the clock, or create a new token.";
  }
  if (token.expiresAtMs > nowMs) return null;
  return `The token expired at ${new Date(token.expiresAtMs).toJSON()}.`;
}
