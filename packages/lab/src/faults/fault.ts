import type { Cluster, ClusterOptions } from '../cluster.ts';
import type { Conntrackd } from '../conntrackd.ts';
import type { Firewall } from '../firewall.ts';

/** Longer than keepalived needs to notice a dead raftwalld and to move the VIPs, which is about 7 s. */
export const OUTAGE_MS = 10_000;

/** Where a fault happens. */
interface Scene {
  readonly cluster: Cluster;
  /** The firewall that it happens to. */
  readonly victim: Firewall;
  /** How long a failed part of raftwall, or a broken link, stays so. */
  readonly outageMs: number;
}

/** Ends a fault: time, a person or a service manager does what they do. The cluster recovers by itself afterwards. */
export type Mend = () => Promise<void>;

/** What a firewall is for the traffic when the fault comes. */
export type VictimRole = 'active' | 'standby';

/** A way in which a firewall breaks. */
export interface Fault {
  /** In kebab-case; it selects the fault on the command line. */
  readonly name: string;
  /** What happens to the victim, for people. */
  readonly title: string;
  /** What the cluster has to be made of for it. Default: nothing special. */
  readonly cluster?: ClusterOptions;
  /** It needs or leaves another cluster than the other faults do, and is none of a soak's. Default false. */
  readonly isAlone?: boolean;
  /** Whom it can happen to. Default: both. */
  readonly roles?: readonly VictimRole[];
  /** Only a part of raftwall fails, and the firewall can still forward. Outside `strict`, that must cost no connection. Default false. */
  readonly isOwnPart?: boolean;
  /** The same fault on a pair with conntrackd: `same` if {@link inject} works there too. Default: it does not apply. */
  readonly control?: 'same' | ((scene: Scene, conntrackd: Conntrackd) => Promise<Mend>);
  /** Something to do to the machines before the daemons start. */
  prepare?(cluster: Cluster): Promise<void>;
  /** Lets it happen; it has happened when this resolves. */
  inject(scene: Scene): Promise<Mend>;
}
