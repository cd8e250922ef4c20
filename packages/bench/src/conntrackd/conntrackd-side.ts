import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, firewallAddresses } from '@raftwall/lab';
import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import type { ConntrackdMode } from './conntrackd-config.ts';
import { ConntrackdDaemon } from './conntrackd-daemon.ts';
import { parseCache } from './conntrackd-output.ts';
import type { Side, SideNode } from './side.ts';

/** How the firewalls with conntrackd are set up. */
export interface ConntrackdSideOptions {
  readonly mode: ConntrackdMode;
  readonly disableExternalCache: boolean;
  /** 2, or more in mode `notrack`, which then speaks by multicast. */
  readonly firewalls: number;
}

/** Three adverts of the lab's keepalived. */
const masterDownMs = 900;

interface ConntrackdNode extends SideNode {
  readonly daemon: ConntrackdDaemon;
}

/** conntrackd on the same firewalls of the lab; the first one carries the traffic. */
export class ConntrackdSide implements Side {
  readonly #options: ConntrackdSideOptions;
  readonly #cluster: Cluster;
  readonly #nodes: readonly ConntrackdNode[];

  private constructor(
    options: ConntrackdSideOptions,
    cluster: Cluster,
    nodes: readonly ConntrackdNode[],
  ) {
    this.#options = options;
    this.#cluster = cluster;
    this.#nodes = nodes;
  }

  static async start(options: ConntrackdSideOptions): Promise<ConntrackdSide> {
    const { firewalls } = options;
    const cluster = await Cluster.create({
      firewalls,
      replication: false,
      sysctls: { 'net.netfilter.nf_conntrack_events': 1 },
    });
    try {
      const nodes = cluster.firewalls.map((firewall): ConntrackdNode => {
        const { namespace, directory, index } = firewall;
        const daemon = new ConntrackdDaemon(namespace, {
          ...options,
          address: firewallAddresses(index).members,
          peer: firewalls === 2 ? firewallAddresses(3 - index).members : null,
          directory: join(directory, 'conntrackd'),
        });
        return { daemon, namespace: `/run/netns/${namespace.name}`, pid: daemon.pid };
      });
      await Promise.all(nodes.map(({ daemon }) => daemon.waitReady()));
      return new ConntrackdSide(options, cluster, nodes);
    } catch (error) {
      cluster.remove();
      throw error;
    }
  }

  get active(): SideNode {
    return this.#nodes[0]!;
  }

  get standbys(): readonly SideNode[] {
    return this.#nodes.slice(1);
  }

  get isKernelFollowing(): boolean {
    return this.#options.disableExternalCache;
  }

  async replicated(standby: SideNode): Promise<FlowSet> {
    if (this.isKernelFollowing) return repliedFlows(standby.namespace);
    return parseCache(await this.#daemonOf(standby).command(['-e', 'ct']));
  }

  /** No keepalived runs: the addresses count as moved when it would have moved them. */
  async fail(): Promise<SideNode> {
    await this.#cluster.firewalls[0]!.powerLoss();
    await sleep(masterDownMs);
    return this.#nodes[1]!;
  }

  async takeOver(): Promise<void> {
    if (!this.isKernelFollowing) await this.#nodes[1]!.daemon.command(['-c', 'ct']);
  }

  async remarks(): Promise<readonly string[]> {
    const all = await Promise.all(this.#nodes.map(({ daemon }) => daemon.statistics()));
    return all.flatMap(({ packetsLost, netlinkOverruns }, index) =>
      packetsLost === 0 && netlinkOverruns === 0
        ? []
        : [`node ${index + 1}: ${packetsLost} messages lost, ${netlinkOverruns} netlink overruns`],
    );
  }

  remove(): void {
    this.#cluster.remove();
  }

  #daemonOf(node: SideNode): ConntrackdDaemon {
    return this.#nodes.find(({ pid }) => pid === node.pid)!.daemon;
  }
}
