import type { LeaderDuties } from '../cluster/leader-duties.ts';
import type { FilterOptions } from '../flows/domain.ts';
import type { NodeDependencies } from '../log/node-context.ts';
import type { HooksWatch } from '../operator/checks/hooks-watch.ts';
import type { NodeOptions, ReplicatorOptions } from '../options.ts';
import type { AdmissionFilter } from '../path/admission.ts';
import type { PathChannel } from '../path/channel.ts';
import type { KernelTable } from '../ports.ts';
import type { ForeignDeletes } from '../table/capture/foreign-deletes.ts';
import type { ReplicatorDependencies } from './dependencies.ts';
import type { TrafficGroup } from './group.ts';
import { ClusterNode } from './node.ts';
import type { NodeParts } from './node-parts.ts';

/** For a data path in another thread, which has the kernel's sockets and the queues. */
interface ThreadedDependencies extends Omit<ReplicatorDependencies, 'kernel'> {
  readonly kernel: KernelTable;
  readonly dataPath: PathChannel;
}

/** The node of a firewall. */
export class Replicator extends ClusterNode<ReplicatorOptions, ReplicatorDependencies> {
  declare readonly parts: NodeParts & {
    readonly hooksWatch: HooksWatch;
    readonly foreignDeletes: ForeignDeletes;
    /** @deprecated Use `leaderDuties`. */
    readonly holderFirst: LeaderDuties;
    /** @deprecated Use `leaderDuties`. */
    readonly unfitLeader: LeaderDuties;
  };

  /** @throws {TypeError} If there is no traffic group. */
  constructor(
    options: ReplicatorOptions,
    appliedIndex: number,
    given: ReplicatorDependencies | ThreadedDependencies,
  ) {
    const dependencies = given as ReplicatorDependencies;
    if (options.groups.length === 0) throw new TypeError('a replicator needs a traffic group');
    super(options, appliedIndex, dependencies, { options, dependencies });
    const { firewall, leaderDuties } = this.parts;
    const { hooksWatch, foreignDeletes } = firewall!.context;
    const aliases = { holderFirst: leaderDuties, unfitLeader: leaderDuties };
    Object.assign(this.parts, { hooksWatch, foreignDeletes }, aliases);
  }

  /** The group whose active node takes leadership. */
  get first(): TrafficGroup {
    return this.groups[0]!;
  }

  /** Replaces the replication filter. The resync adds the flows that pass now; on the active node it drops the others from the table. */
  setFilter(filter: FilterOptions, admission?: AdmissionFilter): void {
    const { domain, capture } = this.options;
    const { tcpStates, marks } = admission ?? capture;
    this.reconfigure({
      domain: { ...domain, ignoreEndpoints: [], ...filter },
      capture: { ...capture, tcpStates, marks },
    });
  }

  /** Changes the filter, the VIPs and the replication rules, apart from `asymmetric`, of a running node. */
  reconfigure(
    changed: Partial<Pick<ReplicatorOptions, 'domain' | 'capture' | 'replication' | 'groups'>>,
  ): void {
    this.options = { ...this.options, ...changed };
    this.parts.firewall!.reconfigure(this.options);
  }

  /** This firewall's addresses that are neither virtual IPs nor presumed to be. */
  get fixedAddresses(): readonly string[] {
    const { addresses, floating } = this.parts.firewall!.ownAddresses.current;
    return addresses.filter((address) => !floating.includes(address));
  }
}

export type WitnessOptions = NodeOptions;

/** A node that votes and keeps the log and the table. It has no kernel, and is never ready or active. */
export class Witness extends ClusterNode<WitnessOptions, NodeDependencies> {
  constructor(options: WitnessOptions, appliedIndex: number, dependencies: NodeDependencies) {
    super(options, appliedIndex, dependencies, null);
  }
}
