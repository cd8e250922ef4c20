/** A token with which one node can join. */
export interface JoinToken {
  readonly token: string;
  /** For listing and revoking. */
  readonly id: string;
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
  /** It did not answer, but the change is committed: it applies the change when it catches up. */
  readonly pending?: boolean;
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

/** A join token that can still be used. */
export interface JoinTokenView {
  readonly id: string;
  /** The member that accepts it. */
  readonly member: string;
  /** Null if it is not known. */
  readonly createdBy: string | null;
  /** ISO 8601. */
  readonly expiresAt: string;
}

/** An API token that this node accepts. */
export interface ApiTokenView {
  readonly name: string;
  readonly role: string;
  /** Null if it is not known. */
  readonly createdBy: string | null;
  /** False if it is only in this node's files. */
  readonly replicated: boolean;
}

/** The requester of a new token. */
export interface TokenCreator {
  readonly name: string;
  /** Of its API token; absent on the Unix socket. */
  readonly hash?: string;
}

/** Manages tokens. Only a node that has the CA's key offers it. */
export interface TokenPort {
  createJoinToken(ttlSeconds: number, by?: TokenCreator): Promise<JoinToken>;
  /** Without `replace`, it rejects a name that is in use, with the code `token-exists`. */
  createApiToken(
    name: string,
    role: string,
    by?: TokenCreator,
    options?: { readonly replace: boolean },
  ): Promise<ApiToken>;
  revokeApiToken(name: string): Promise<ApiTokenDelivery[]>;
  listJoinTokens(): Promise<JoinTokenView[]>;
  revokeJoinToken(id: string): Promise<{ readonly id: string }>;
  listApiTokens(): Promise<ApiTokenView[]>;
  /** Resolves when the API has every change of the tokens that was committed before the call. Rejects without a quorum. */
  catchUp(): Promise<void>;
}
