import type { StoppedSessions } from '@raftwall/replicator';

/** What one member has measured after a change. The texts follow its name. */
export interface Findings {
  /** What the cluster needs, and the new rules block. */
  readonly failures: readonly string[];
  readonly warnings: readonly string[];
  /** null on a witness. */
  readonly traffic: StoppedSessions | null;
}

export type Remarks = Omit<Findings, 'traffic'>;
