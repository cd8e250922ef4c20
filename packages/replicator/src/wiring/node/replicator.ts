import type { NodeOptions, ReplicatorOptions } from '../../base/options.ts';
import type { KernelTable } from '../../base/ports.ts';
import type { NodeDependencies } from '../../cluster/log/node-context.ts';
import type { DataChannel } from '../../replication/data-thread/messages/channel.ts';
import type { ReplicatorDependencies } from '../dependencies.ts';
import type { TrafficGroup } from '../group/traffic-group.ts';
import { ClusterNode } from './node.ts';

/** For a data thread apart from the main one, which has the kernel's sockets and the queues. */
interface ThreadedDependencies extends Omit<ReplicatorDependencies, 'kernel'> {
  readonly kernel: KernelTable;
  readonly dataChannel: DataChannel;
}

/** The node of a firewall. */
export class Replicator extends ClusterNode<ReplicatorOptions, ReplicatorDependencies> {
  /** @throws {TypeError} If there is no traffic group. */
  constructor(
    options: ReplicatorOptions,
    appliedIndex: number,
    given: ReplicatorDependencies | ThreadedDependencies,
  ) {
    const dependencies = given as ReplicatorDependencies;
    if (options.groups.length === 0) throw new TypeError('a replicator needs a traffic group');
    super(options, appliedIndex, dependencies, { options, dependencies });
  }

  /** The group whose active node takes leadership. */
  get first(): TrafficGroup {
    return this.groups[0]!;
  }

  /** Changes the filter, the VIPs, the timers that depend on VRRP, and the replication rules, apart from `asymmetric`, of a running node. */
  reconfigure(
    changed: Partial<
      Pick<ReplicatorOptions, 'domain' | 'capture' | 'replication' | 'groups' | 'activity'>
    >,
  ): void {
    this.options = { ...this.options, ...changed };
    this.parts.firewall!.reconfigure(this.options);
    this.parts.departure.reconfigure(this.options.activity);
  }

  /** The kernel may differ from the table after such a defect, and a full resync repairs that. */
  recoverFrom(brokenInvariant: Error): void {
    this.dependencies.logger.error(
      { err: brokenInvariant },
      'raftwalld has found an internal error, and starts a resync. Please report it with `raftwall bugreport`',
    );
    for (const { parts } of this.groups) parts.schedule.request('internal error');
  }
}

export type WitnessOptions = NodeOptions;

/** A node that votes and keeps the log and the table. It has no kernel, and is never ready or active. */
export class Witness extends ClusterNode<WitnessOptions, NodeDependencies> {
  constructor(options: WitnessOptions, appliedIndex: number, dependencies: NodeDependencies) {
    super(options, appliedIndex, dependencies, null);
  }
}
