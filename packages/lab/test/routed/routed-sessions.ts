import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import {
  type ClusterOptions,
  conntrackView,
  differences,
  type Firewall,
  type Namespace,
  RoutedSite,
  type RoutedSiteOptions,
  routedPlan,
  type Traffic,
  waitFor,
} from '../../src/index.ts';
import { ProtocolFlows } from '../support/protocol-flows.ts';
import { withMachines } from '../support/with-cluster.ts';

const { inside, outside } = routedPlan;
const UDP_PORT = 7200;
/** Between two new sessions. Each is work for every firewall, and all share this machine's CPU. Without idle time, replies miss their deadline. */
const GAP_MS_PER_FIREWALL = 10;

export function withSite(
  { sysctls = {}, ...options }: RoutedSiteOptions & Pick<ClusterOptions, 'sysctls'>,
  scenario: (site: RoutedSite) => Promise<void>,
): Promise<void> {
  return withMachines({ ...RoutedSite.clusterOptions(options), sysctls }, async (cluster) =>
    scenario(await RoutedSite.start(cluster, options)),
  );
}

/** TCP and UDP sessions from the client to the server, half of them over IPv6. */
export class Sessions {
  readonly #site: RoutedSite;
  readonly #tcp: readonly Traffic[];
  readonly #udp: ProtocolFlows;

  private constructor(site: RoutedSite, tcp: readonly Traffic[], udp: ProtocolFlows) {
    this.#site = site;
    this.#tcp = tcp;
    this.#udp = udp;
  }

  /** @param round Each set of sessions on a site has its own. */
  static async open(site: RoutedSite, counts: { tcp: number; udp: number }, round = 0) {
    const gapMs = GAP_MS_PER_FIREWALL * site.cluster.firewalls.length;
    const flows = Array.from({ length: counts.udp }, (_, at) => ({
      delayMs: gapMs * at,
      ...{ label: `udp ${at}`, kind: 'udp' as const, localPort: 4_000 + 500 * round + at },
      ...{
        source: inside.host[at % 2]!,
        destination: outside.host[at % 2]!,
        port: UDP_PORT + round,
      },
    }));
    const pace = { sessions: counts.tcp / 2, intervalMs: 1_000, openingMs: gapMs * counts.tcp };
    const tcp = await Promise.all(
      outside.host.map((host, at) =>
        site.cluster.openSessions({ ...pace, host, echoPort: 7_000 + 2 * round + at }),
      ),
    );
    const udp = await ProtocolFlows.open(site.hosts, UDP_PORT + round, flows, outside.host);
    return new Sessions(site, tcp, udp);
  }

  /** Every session gets an answer to what it sends from now on. */
  async expectAllGoOn(): Promise<void> {
    await Promise.all(this.#tcp.map((traffic) => traffic.mark()));
    for (const traffic of this.#tcp) {
      await traffic.assertSurvival();
    }
    await this.#udp.goOn();
    this.#site.cluster.timeline.note('all sessions go on');
  }

  /** By the counters of both hosts' kernels. */
  async losses(): Promise<{ retransmitted: number; unanswered: number }> {
    const { a, b } = this.#site.hosts;
    await this.#udp.send('none');
    await sleep(500);
    const [client, server] = await Promise.all([countersOf(a), countersOf(b)]);
    await this.#udp.send('all');
    const both = (name: string): number => client(`Udp${name}`) + client(`Udp6${name}`);
    expect(Math.min(client('TcpOutSegs'), both('OutDatagrams'))).toBeGreaterThan(0);
    return {
      retransmitted: client('TcpRetransSegs') + server('TcpRetransSegs'),
      unanswered: both('OutDatagrams') - both('InDatagrams'),
    };
  }

  async close(): Promise<void> {
    this.#udp.close();
    await Promise.all(this.#tcp.map((traffic) => traffic.close()));
  }
}

async function countersOf(host: Namespace): Promise<(name: string) => number> {
  const { kernel } = JSON.parse(await host.exec('nstat', ['-j', '-a', '-s', '-z']));
  return (name) => kernel[name];
}

/** From now on a flow that this kernel lacks is lost, also one of UDP, which a packet could begin again. */
export async function admitNoNewFlows({ namespace }: Firewall): Promise<void> {
  for (const tool of ['iptables', 'ip6tables']) {
    await namespace.exec(tool, '-w -I FORWARD -m state --state NEW -j DROP'.split(' '));
  }
}

/** The client's flows in a firewall's kernel, as conntrack lists them. */
export async function flowsOf({ namespace }: Firewall): Promise<string[]> {
  const views = inside.host.map((source) => conntrackView(namespace, { source }));
  return (await Promise.all(views)).flat();
}

/** Both tuples of each flow. A UDP flow that was lost and began again has another NAT port. */
export function tuplesOf(flows: readonly string[]): string[] {
  return flows.map((flow) => /src=.*dport=\d+/.exec(flow)![0]).sort();
}

/** Every table and every kernel has so many flows, with the same states and NAT. @returns them, as conntrack lists them */
export async function expectAgreement({ cluster }: RoutedSite, flows: number): Promise<string[]> {
  let first: string[] = [];
  const look = async (it: Firewall) => ({
    id: it.id,
    kernel: await flowsOf(it),
    table: (await it.raftwall.status()).flows,
  });
  const disagreements = async (): Promise<string[]> => {
    const all = await Promise.all(cluster.powered.map(look));
    first = all[0]!.kernel;
    return all.flatMap(({ id, kernel, table }) => [
      ...(table === flows ? [] : [`${id}: ${table} in the table`]),
      ...(kernel.length === flows
        ? []
        : [`${id}: ${kernel.length} in the kernel, as ${kernel[0]}`]),
      ...differences(first, kernel)
        .slice(0, 3)
        .map((line) => `${id}: ${line}`),
    ]);
  };
  await expect.poll(disagreements, { interval: 1_000, timeout: 55_000 }).toEqual([]);
  const report = JSON.parse(await cluster.powered[0]!.raftwall.command(['verify', '--json']));
  expect(report).toMatchObject({ equal: true, nodes: cluster.powered.map(() => ({})) });
  cluster.timeline.note(`all kernels and tables agree on ${flows} flows`);
  return first;
}

export async function activeOf({ cluster }: RoutedSite): Promise<Firewall> {
  const active = async () => {
    const named = new Set([...(await cluster.statuses()).values()].map((it) => it.active));
    const firewall = cluster.powered.find(({ id }) => named.size === 1 && named.has(id));
    return firewall?.raftwall.running ? firewall : null;
  };
  return waitFor('all members name one active node', active);
}

export function without(firewalls: readonly Firewall[], ...left: Firewall[]): Firewall[] {
  return firewalls.filter((it) => !left.includes(it));
}
