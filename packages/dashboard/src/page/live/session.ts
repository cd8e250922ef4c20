import type { AdminClient } from '@raftwall/admin-api/client';
import type { Freshness } from './freshness.ts';

/** The use of one token, or of none where the node requires none. */
export interface Session {
  readonly client: AdminClient;
  /** Aborted when the token is forgotten or refused. */
  readonly signal: AbortSignal;
}

/** What a panel with its own requests needs. */
export interface PanelContext extends Session {
  readonly freshness: Freshness;
}
