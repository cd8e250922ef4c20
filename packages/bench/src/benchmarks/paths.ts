import { setTimeout as sleep } from 'node:timers/promises';
import { type Firewall, firewallAddresses, plan, waitFor } from '@raftwall/lab';
import type { Benchmark, Options, Sample, Side } from '../benchmark.ts';
import { Lab } from '../lab/lab.ts';
import { rest } from './idle.ts';

const networks = Array.from({ length: 200 }, (_, at) => at + 1);
const routeCount = 500_000;
const flowsPerNetwork = 25;

export const paths: Benchmark = {
  name: 'paths',
  title: 'Path checks',
  method: `A pair has 200 more interfaces, each with a host and 25 flows, and 500,000 routes. Some sessions are busy, and a connection opens every second.
The control runs beside it, and is the same site with \`cluster.pathChecks: off\`. Means of slices of 12 s, from 45 s after the site is built.`,
  rows: [
    { key: 'addedActive', title: 'added on the active node, % of a core', isMean: true },
    { key: 'addedStandby', title: 'added on the standby, % of a core', isMean: true },
  ],
  sides: ['raftwall', 'release'],
  settings: ['seconds', 'warm-up'],
  measure: (side, options) =>
    withSite(side, 'off', options, (control) =>
      withSite(side, 'move', options, (lab) => compare(lab, control, options)),
    ),
};

/** The machine's speed drifts by more than the checks cost, so both sites are measured in the same slices. */
async function compare(lab: Lab, control: Lab, options: Options): Promise<Sample[]> {
  await sleep(1_000 * (options['warm-up'] ?? 45));
  await waitAllWork(lab.active);
  const [samples, without] = await Promise.all([
    rest(lab, options.runs, options.seconds),
    rest(control, options.runs, options.seconds),
  ]);
  return samples.map(({ restActive, restStandby }, run) => ({
    active: restActive!,
    standby: restStandby!,
    addedActive: restActive! - without[run]!['restActive']!,
    addedStandby: restStandby! - without[run]!['restStandby']!,
  }));
}

function withSite(
  side: Side,
  pathChecks: 'move' | 'off',
  options: Options,
  work: (lab: Lab) => Promise<Sample[]>,
): Promise<Sample[]> {
  const members = [1, 2].map((it) => ({ id: `fw${it}`, address: firewallAddresses(it).members }));
  const virtualAddresses = [plan.virtualLeft, plan.virtualRight];
  const sections = { cluster: { name: 'lab', members, virtualAddresses, pathChecks } };
  const profile = pathChecks === 'off' ? null : options.profile;
  return Lab.use(
    side,
    { ...options, profile, cluster: { firewalls: 2, sections } },
    async (lab) => {
      await addNetworks(lab);
      await Promise.all(lab.cluster.firewalls.map(addRoutes));
      await addFlows(lab.active);
      const sessions = await lab.cluster.openSessions({ sessions: 5 });
      await sessions.visit(1);
      const samples = await work(lab);
      await sessions.close();
      return samples;
    },
  );
}

/** Each network is a bridge, which is also its host. */
async function addNetworks({ cluster }: Lab): Promise<void> {
  const hosts = await cluster.addMachine('hosts');
  // All namespaces share the kernel's neighbor table, which the multicast groups of so many interfaces would fill.
  for (const it of [hosts, ...cluster.firewalls.map(({ namespace }) => namespace)])
    await it.sysctl({ 'net.ipv6.conf.default.disable_ipv6': 1 });
  await hosts.ip(
    networks.flatMap((it) => [
      `link add net${it} up type bridge mcast_snooping 0`,
      `address add 172.20.${it}.9/24 dev net${it}`,
    ]),
  );
  for (const { id, index, namespace } of cluster.firewalls) {
    await hosts.ip(
      networks.map(
        (it) =>
          `link add ${id}-${it} up master net${it} type veth peer name lan${it} netns ${namespace.name}`,
      ),
    );
    await namespace.ip(
      networks.flatMap((it) => [
        `link set lan${it} up`,
        `address add 172.20.${it}.${index}/24 dev lan${it}`,
      ]),
    );
  }
}

/** The first three bytes of a route's network. */
function prefixOf(route: number): string {
  return `${20 + (route >> 16)}.${(route >> 8) & 0xff}.${route & 0xff}`;
}

async function addRoutes({ namespace }: Firewall): Promise<void> {
  const batch = 50_000;
  for (let first = 0; first < routeCount; first += batch) {
    const lineOf = (_: unknown, at: number): string =>
      `route add ${prefixOf(first + at)}.0/24 via ${plan.hostB} proto bgp`;
    await namespace.ip(Array.from({ length: batch }, lineOf));
  }
}

async function addFlows({ namespace }: Firewall): Promise<void> {
  const lines = Array.from({ length: networks.length * flowsPerNetwork }, (_, at) => {
    const ends = `-s 172.20.${networks[at % networks.length]}.9 -d ${prefixOf(97 * at)}.1`;
    return `-I -p tcp ${ends} --sport 40000 --dport 443 --state ESTABLISHED -u SEEN_REPLY,ASSURED -t 3600\n`;
  });
  // conntrack opens its input by name, which needs a pipe.
  await namespace.exec('sh', ['-c', 'cat | conntrack --load-file -'], { input: lines.join('') });
  await namespace.ip(networks.map((it) => `neighbor replace 172.20.${it}.9 dev lan${it} managed`));
}

/** Checks that skip interfaces would be cheap for the wrong reason. */
async function waitAllWork({ raftwall }: Firewall): Promise<void> {
  type Member = { readonly paths?: { readonly interfaces: readonly { readonly state: string }[] } };
  const countOf = ({ paths }: Member): number =>
    paths?.interfaces.filter(({ state }) => state === 'works').length ?? 0;
  await waitFor('every interface works on both firewalls', async () => {
    const counts: number[] = JSON.parse(await raftwall.read('/v1/status')).members.map(countOf);
    if (counts.every((it) => it === networks.length + 2)) return true;
    throw new Error(`${counts.join(' and ')} work`);
  });
}
