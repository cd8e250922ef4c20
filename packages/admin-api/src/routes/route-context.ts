import type { AdminPort } from '@raftwall/replicator';
import type { Registry } from 'prom-client';
import type { ClusterPorts } from '../cluster-ports.ts';
import type { Turn } from '../load/loop-share.ts';
import type { TimeBudget } from '../load/time-budget.ts';
import type { ApiLimits } from '../options.ts';
import type { TokenPort } from '../token-port.ts';

/** What the routes are made from. */
export interface RouteContext extends ClusterPorts {
  readonly node: AdminPort;
  readonly registry: Registry;
  readonly limits: ApiLimits;
  /** A handler starts in a turn. It waits for another one before each further piece of work. */
  readonly turn: Turn;
  readonly flowEventBudget: TimeBudget;
  /** The running configuration, or a function that returns it. */
  readonly config: object | (() => object);
  readonly dashboardFiles: Readonly<Record<string, string>>;
  /** Ends the daemon in order; null where there is none. */
  readonly shutDown: (() => void) | null;
  readonly tokens?: TokenPort | undefined;
  /** Aborted when the API stops; streams then end. */
  readonly stopping: AbortSignal;
}
