import { join } from 'node:path';
import { firewallAddresses } from '../address-plan.ts';
import type { Cluster, ClusterOptions } from '../cluster.ts';
import type { Firewall } from '../firewall.ts';
import type { Namespace } from '../namespace.ts';
import { waitFor } from '../wait.ts';
import { nextHops, startRouter } from './router.ts';
import { type RoutingConfig, startRoutingDaemon } from './routing-daemon.ts';
import { steeredInterfaces } from './steering.ts';

/** The addresses of `deploy/routing`. The NAT addresses are in the inside prefixes. */
export const routedPlan = {
  inside: {
    link: 'left',
    as: 65_001,
    loopback: '10.255.0.1',
    hashFields: 0x37,
    prefixes: ['10.1.0.0/16', '2001:db8:1::/48'],
    host: ['10.1.0.2', '2001:db8:1::2'],
  },
  outside: {
    link: 'right',
    as: 65_002,
    loopback: '10.255.0.2',
    hashFields: 0x33,
    prefixes: ['0.0.0.0/0', '::/0'],
    host: ['198.51.100.2', '2001:db8:2::2'],
  },
  nat: ['10.1.255.1', '2001:db8:1:ffff::1'],
} as const;

export interface RoutedSiteOptions {
  readonly firewalls: number;
  readonly config: RoutingConfig;
  readonly snat: boolean;
  /** Whether keepalived chooses the active node. Default false. */
  readonly vrrp?: boolean;
  /** `steering` and one plain SNAT rule, in place of `replication.asymmetric` and port ranges. Default false. */
  readonly steering?: boolean;
}

/** The flows that have reached a firewall in each direction, named by their ports before NAT. */
export type Paths = Readonly<Record<'out' | 'back', ReadonlySet<string>>>;

const { inside, outside } = routedPlan;
const PLAIN_SNAT = `table inet plain {
  chain out {
    type nat hook postrouting priority 100;
    oifname eth0 ip saddr ${inside.prefixes[0]} snat ip to ${routedPlan.nat[0]}
    oifname eth0 ip6 saddr ${inside.prefixes[1]} snat ip6 to ${routedPlan.nat[1]}
  }
}`;
const PATH_RECORDER = `table inet paths {
  set out { type inet_service . inet_service; flags dynamic; }
  set back { type inet_service . inet_service; flags dynamic; }
  chain forward {
    type filter hook forward priority -10;
    iifname eth1 meta l4proto { tcp, udp } add @out { th sport . th dport }
    iifname eth0 meta l4proto { tcp, udp } add @back { th dport . th sport }
  }
}`;

/** A cluster between two BIRD routers, with a client behind one and a server behind the other. The routers are its hosts A and B. */
export class RoutedSite {
  readonly cluster: Cluster;
  readonly #options: RoutedSiteOptions;
  /** By firewall: what `raftwall nat-rules` has printed, as it is saved for the next boot. */
  readonly #natRules = new Map<string, string>();

  private constructor(cluster: Cluster, options: RoutedSiteOptions) {
    this.cluster = cluster;
    this.#options = options;
  }

  /** The client and the server. */
  get hosts(): Cluster['hosts'] {
    return this.cluster.hosts;
  }

  /** What the cluster of such a site is created with. Its rules drop INVALID packets, and pick up no TCP connection. */
  static clusterOptions({ firewalls, config, vrrp, steering }: RoutedSiteOptions): ClusterOptions {
    const udp = ['-A FORWARD -i eth1 -p udp -m state --state NEW,ESTABLISHED -j ACCEPT'];
    const routing = { routers: [inside.loopback, outside.loopback] };
    return {
      firewalls,
      rules: { ipv6: true, extra: udp, extra6: udp },
      replicationModes: { asymmetric: config.endsWith('ecmp') && !steering },
      sections: {
        routing,
        ...(steering && { steering: steeredInterfaces }),
        ...(!vrrp && { vrrp: undefined }),
      },
    };
  }

  /** Starts all daemons of a cluster that was created with `clusterOptions`. The site is removed with the cluster. */
  static async start(cluster: Cluster, options: RoutedSiteOptions): Promise<RoutedSite> {
    const [a, b] = [await cluster.addMachine('client'), await cluster.addMachine('server')];
    cluster.hosts = { a, b };
    const site = new RoutedSite(cluster, options);
    const { hostA, hostB } = cluster.topology;
    const firewalls = cluster.firewalls.map(({ index }) => index);
    const placeOf = (name: string) => ({ firewalls, directory: join(cluster.directory, name) });
    await startRouter(inside, { router: hostA, host: a }, placeOf('inside'));
    await startRouter(outside, { router: hostB, host: b }, placeOf('outside'));
    await Promise.all(cluster.firewalls.map((firewall) => site.#loadRules(firewall)));
    await Promise.all(cluster.firewalls.map((it) => startRoutingDaemon(it, options.config)));
    if (options.vrrp) await cluster.start();
    else for (const firewall of cluster.firewalls) firewall.startRaftwall();
    await cluster.waitReady();
    if (options.snat) for (const firewall of cluster.firewalls) await site.#addNat(firewall);
    return site;
  }

  /** Boots a firewall that has lost power, with an empty kernel. BIRD or FRR starts after raftwalld, as the unit orders it. */
  async reboot(firewall: Firewall, prepare?: () => Promise<void>): Promise<void> {
    await firewall.powerOn();
    await this.#loadRules(firewall);
    await prepare?.();
    firewall.startRaftwall();
    await waitFor(`raftwalld of ${firewall.id} is up`, () => firewall.raftwall.status());
    if (this.#options.vrrp) firewall.startKeepalived();
    // A real firewall keeps its MAC addresses.
    const { hostA, hostB } = this.cluster.topology;
    const neighbors = [hostA, hostB, ...this.cluster.powered.map((it) => it.namespace)];
    await Promise.all(neighbors.map((it) => forgetNeighbor(it, firewall)));
    await startRoutingDaemon(firewall, this.#options.config);
  }

  /** Waits until both routers send IPv4 and IPv6 over exactly these firewalls. */
  async waitRoutes(firewalls: readonly Firewall[], timeoutMs = 30_000): Promise<void> {
    const wanted = String(firewalls.map(({ index }) => index).sort());
    const isSo = async (): Promise<true> => {
      const found = await this.routes();
      if (found.every((hops) => String(hops) === wanted)) return true;
      throw new Error(`next hops: ${JSON.stringify(found)}`);
    };
    await waitFor(`the routes lead over the firewalls ${wanted}`, isSo, {
      timeoutMs,
      intervalMs: 200,
    });
    this.cluster.timeline.note(`the routes lead over the firewalls ${wanted}`);
  }

  /** The indexes of the firewalls in each router's route to the other side, for each address family. */
  routes(): Promise<number[][]> {
    const { hostA, hostB } = this.cluster.topology;
    return Promise.all([
      ...outside.prefixes.map((prefix) => nextHops(hostA, prefix)),
      ...inside.prefixes.map((prefix) => nextHops(hostB, prefix)),
    ]);
  }

  /** Since its boot or the last call. */
  async takePaths({ namespace }: Firewall): Promise<Paths> {
    const take = async (set: string): Promise<ReadonlySet<string>> => {
      const text = await namespace.exec('nft', [`list set inet paths ${set}`]);
      await namespace.exec('nft', [`flush set inet paths ${set}`]);
      return new Set(text.match(/\d+ \. \d+/g));
    };
    return { out: await take('out'), back: await take('back') };
  }

  async #loadRules({ namespace, id }: Firewall): Promise<void> {
    const input = `${PATH_RECORDER}\n${this.#natRules.get(id) ?? ''}`;
    await namespace.exec('nft', ['-f', '-'], { input });
  }

  async #addNat({ namespace, raftwall, id }: Firewall): Promise<void> {
    const sources = inside.prefixes.flatMap((prefix) => ['--source', prefix]);
    const input = this.#options.steering
      ? PLAIN_SNAT
      : await raftwall.command(['nat-rules', 'eth0', ...routedPlan.nat, ...sources]);
    this.#natRules.set(id, input);
    await namespace.exec('nft', ['-f', '-'], { input });
  }
}

function forgetNeighbor(machine: Namespace, { index }: Firewall): Promise<void> {
  const addresses = Object.values(firewallAddresses(index));
  return machine.ip(addresses.map((address) => `neighbor flush to ${address}`));
}
