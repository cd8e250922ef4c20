import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { startBird } from '../../src/routed/routing-daemon.ts';
import { errorsIn, statusesDuring } from '../support/health-poll.ts';
import { waitNoRisk, waitUnproven } from '../support/verdict.ts';
import { withCluster } from '../support/with-cluster.ts';
import {
  addServers,
  addVxlanEnd,
  gatewaySite,
  moveTo,
  notifying,
  remote,
  statesOn,
  vxlan,
} from './gateway-site.ts';

const via = `via ${plan.hostB}`;
const toServer = `${remote.plain}/32`;

/** A program that keepalived does not know follows the VIP, and runs an `ip` command. */
function followVip({ firewalls }, add: string, remove: string) {
  const hasVip = `ip -o address | grep -q ${plan.virtualLeft}/`;
  const loop = `for _ in $(seq 600); do if ${hasVip}; then ip ${add}; else ip ${remove}; fi; sleep 0.3; done`;
  for (const it of firewalls) it.namespace.spawn('sh', ['-c', loop], { stdio: 'ignore' });
}

const birdConf = (id: string, rest: string) =>
  `router id ${id}; protocol device { scan time 1; } ${rest}`;
const bgp = (local: string, neighbor: string, channel: string) =>
  `protocol bgp { local ${local}; neighbor ${neighbor}; connect retry time 1; connect delay time 1;
    error wait time 1, 1; hold time 6; ipv4 { ${channel} }; }`;

async function startBgp({ firewalls, topology, directory }) {
  const [provider, site] = [`${plan.hostB} as 65000`, `${plan.virtualRight} as 65001`];
  const announced = `protocol static { ipv4; route ${toServer} blackhole; }`;
  const providerConf = `${announced} ${bgp(provider, site, 'import none; export all;')}`;
  await startBird(topology.hostB, `${directory}/provider`, birdConf(plan.hostB, providerConf));
  const own = `protocol kernel { ipv4 { export all; }; } ${bgp(site, provider, 'import all; export none;')}`;
  for (const it of firewalls) {
    mkdirSync(it.directory, { recursive: true });
    await startBird(it.namespace, `${it.directory}/bird`, birdConf(plan.virtualRight, own));
  }
}

const sites = {
  'P6: the only BGP session goes to the VIP': { lines: [], prepare: startBgp },
  'P6: a VXLAN ends at the VIP': {
    lines: (index) => [
      ...vxlan(plan.virtualRight, plan.hostB, `10.40.0.${index}`),
      `route add ${toServer} via 10.40.0.9`,
    ],
    edit: (conf) => conf.replace('virtual_ipaddress {', '$&\n    10.40.0.100/24 dev vx0'),
    rule: '-I FORWARD -i vx0 -j ACCEPT',
    prepare: async (cluster) => {
      await addVxlanEnd(cluster);
      for (const { namespace } of cluster.firewalls)
        await namespace.exec('iptables', ['-t', 'nat', '-F']);
    },
  },
  'a script adds the default route after 12 s, as a lease would': {
    lines: [],
    edit: notifying(
      `(sleep 12; ip route replace default ${via}) >/dev/null 2>&1 &`,
      'ip route del default',
    ),
  },
  'the standby reaches the Internet through the MASTER, and a script swaps its default route': {
    lines: [`route add default via ${plan.virtualLeft}`],
    edit: notifying(
      `ip route replace default ${via}`,
      `ip route replace default via ${plan.virtualLeft}`,
    ),
  },
  'a script adds an ip rule, and never removes it': {
    lines: [`route add default ${via} table 100`],
    edit: notifying(`ip rule add to ${toServer} lookup 100 priority 500`),
  },
  'the route comes with the boot, and notify_backup removes it': {
    lines: [`route add ${toServer} ${via}`],
    edit: notifying(`ip route replace ${toServer} ${via}`, `ip route del ${toServer}`),
  },
  'a program that keepalived does not know follows the VIP with a route': {
    lines: [],
    prepare: (cluster) =>
      followVip(cluster, `route replace ${toServer} ${via}`, `route del ${toServer}`),
  },
};

it.each(Object.entries(sites))(
  'no error, no refusal and no needless move: %s',
  (_, { prepare, ...site }) =>
    withCluster(
      gatewaySite(site),
      async (cluster) => {
        const [first, second] = cluster.firewalls;
        const routeToServer = () =>
          first.namespace.exec('ip', ['route', 'get', remote.plain]).catch(() => '');
        await expect.poll(routeToServer, { timeout: 20_000 }).toMatch(/dev (eth0|vx0)/);
        const sessions = await cluster.openSessions({ host: remote.plain, sessions: 10 });
        await waitUnproven(cluster);
        const moves = [];
        second.on('virtualAddress', (it) => moves.push(it));
        const sockets = cluster.firewalls.map(({ raftwall }) => raftwall.socket);
        const statuses = await statusesDuring(sockets, async () => {
          await sleep(8_000);
          expect(Object.values(await statesOn(second))).toContain('untested');
          await first.raftwall.command(['drain']);
          await sessions.assertSurvival(60_000);
          await first.raftwall.command(['undrain']);
          await waitNoRisk(cluster);
          await sleep(8_000);
          await moveTo(cluster, first, sessions);
          await sleep(8_000);
        });
        expect(errorsIn(statuses)).toEqual([]);
        expect(moves).toEqual([true, false]);
        // Its takeover has proven what it lacks.
        expect(new Set(Object.values(await statesOn(second)))).toEqual(new Set(['works']));
      },
      async (cluster) => {
        await addServers(cluster);
        await prepare?.(cluster);
      },
    ),
);
