import type { NodeRegistry } from '@raftwall/admin-api';
import type { MoveBlockers, Replicator, Witness } from '@raftwall/replicator';
import type { SystemClock } from 'raft-ts';
import type { DaemonConfig } from '../config/options.ts';
import type { JoinGate } from '../health/members/join-gate.ts';
import type { NodeCertificates } from '../pki/node-certificates.ts';
import type { Logger } from '../runtime/logger.ts';
import type { Seams } from '../seams.ts';
import type { TimelineParts } from './timeline.ts';

/** What all parts of a node are built with. */
export interface Wiring {
  /** The configuration in force, which a reload or the cluster's settings change. */
  readonly config: () => DaemonConfig;
  readonly configFile: string | undefined;
  readonly logger: Logger;
  readonly seams: Seams;
  readonly clock: SystemClock;
  readonly metrics: NodeRegistry;
  readonly certificates: NodeCertificates;
  readonly joinGate: JoinGate;
  readonly moveBlockers: MoveBlockers;
  readonly timeline: TimelineParts;
  /** Binds a TCP socket for a listener. With null, the listener binds its own. */
  readonly bind: (address: { host: string; port: number }) => number | null;
  /** Ends the daemon. */
  readonly onFailure: (error: Error) => void;
  /** How to stop what has started, the newest last. */
  readonly stops: (() => Promise<unknown>)[];
}

/** What this node is in its cluster. */
export type Member = Replicator | Witness;
