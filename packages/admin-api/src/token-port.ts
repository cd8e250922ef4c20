/** A token with which one node can join. */
export interface JoinToken {
  readonly token: string;
  /** ISO 8601. */
  readonly expiresAt: string;
}

/** The outcome of a change of the API tokens on one member. */
export interface ApiTokenDelivery {
  readonly id: string;
  /** Of its API and dashboard; null after an error. */
  readonly url: string | null;
  /** It had a token of this name. */
  readonly existed: boolean;
  readonly error: string | null;
}

/** A new bearer token, and what a client needs to use it. */
export interface ApiToken {
  readonly name: string;
  readonly role: string;
  readonly token: string;
  /** The CA's certificate in PEM, and its path on the node. */
  readonly ca: string;
  readonly caFile: string;
  /** The asked node comes first. */
  readonly members: ApiTokenDelivery[];
}

/** Creates tokens. Only a node that has the CA's key offers it. */
export interface TokenPort {
  createJoinToken(ttlSeconds: number): Promise<JoinToken>;
  createApiToken(name: string, role: string): Promise<ApiToken>;
  revokeApiToken(name: string): Promise<ApiTokenDelivery[]>;
}
