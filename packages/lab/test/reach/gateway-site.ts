import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { text as textOf } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { keepalivedConfig } from '@raftwall/keepalived';
import { expect } from 'vitest';
import { type Cluster, type Firewall, plan } from '../../src/index.ts';
import { applyRuleset } from '../../src/ruleset.ts';
import { errorsIn, statusesDuring } from '../support/health-poll.ts';
import { waitGreen } from '../support/verdict.ts';

/** Servers behind host B, which is the firewalls' gateway. Only an ip rule leads to the last two. */
export const remote = {
  plain: '198.51.100.7',
  ipv6: '2001:db8::7',
  bySource: '203.0.113.7',
  byMark: '203.0.113.135',
};
export const defaultRoute = `route replace default via ${plan.hostB}`;
export const defaultRoute6 = `route replace default via ${plan.hostB6}`;
export const policyRouting = [
  'route replace unreachable 203.0.113.0/24',
  `route replace 203.0.113.0/25 via ${plan.hostB} table 100`,
  `route replace 203.0.113.128/25 via ${plan.hostB} table 101`,
  `rule add from ${plan.hostA} lookup 100`,
  'rule add fwmark 5 lookup 101',
];
/** The packets get the mark, and their conntrack entry does not. */
const markRule = `-t mangle -A PREROUTING -d ${remote.byMark} -j MARK --set-mark 5`;

/** The options of a pair whose firewalls run the `ip` commands in `lines` at each boot. A function gets the firewall's number. */
export function gatewaySite({
  lines = [defaultRoute],
  sysctls = {},
  ipv6 = false,
  rule = markRule,
  advertIntervalMs = 300,
  priorities = [100, 100, 100],
  edit = (text: string, _directory: string) => text,
  cluster = {},
} = {}) {
  const rules = { ipv6, extra: [rule] };
  const addresses = [
    { address: plan.virtualLeft, prefixLength: 24, device: 'eth1' },
    { address: plan.virtualRight, prefixLength: 24, device: 'eth0' },
    { address: plan.virtualLeft6, prefixLength: 64, device: 'eth1' },
    { address: plan.virtualRight6, prefixLength: 64, device: 'eth0' },
  ].slice(0, ipv6 ? 4 : 2);
  const confOf = (index: number, directory: string) =>
    keepalivedConfig({
      mode: 'follow',
      index,
      advertIntervalMs,
      firstRouterId: 51,
      fifo: `${directory}/fifo`,
      groups: [
        {
          kind: 'GROUP',
          name: 'G1',
          trackFile: `${directory}/ready`,
          addresses,
          priority: priorities[index - 1],
        },
      ],
    });
  const ownSetup = (index: number) => ({
    cluster,
    keepalivedConf: (directory: string) => edit(confOf(index, directory), directory),
    boot: async (namespace) => {
      await applyRuleset(namespace, rules);
      await namespace.sysctl(sysctls);
      await namespace.ip(typeof lines === 'function' ? lines(index) : lines);
    },
  });
  return { firewalls: 2, rules, ownSetup };
}

/** An `edit` for a WAN on which only the MASTER has the public address. VRRP runs on the LAN. */
export const withPublicVip = (conf: string) =>
  conf.replace(
    'interface eth0',
    `interface eth1\n  virtual_routes {\n    0.0.0.0/0 via ${plan.hostB}\n  }`,
  );

/** An `edit` that gives the sync group two scripts. */
export function notifying(onMaster: string, onBackup = 'true') {
  return (conf: string, directory: string) => {
    const scripts = { master: onMaster, backup: onBackup };
    const lines = Object.entries(scripts).map(([state, text]) => {
      writeFileSync(`${directory}/../${state}.sh`, `${text}\n`);
      return `notify_${state} "/bin/sh ${directory}/../${state}.sh"`;
    });
    return conf.replace('vrrp_sync_group G1 {', `$&\n${lines.join('\n')}`);
  };
}

export const vxlan = (local: string, other: string, address: string) => [
  `link add vx0 up address 02:00:00:00:01:0${address.at(-1)} type vxlan id 7 dstport 4789 local ${local} remote ${other}`,
  `address add ${address}/24 dev vx0`,
];

export async function addVxlanEnd({ topology: { hostB } }) {
  await hostB.ip([
    ...vxlan(plan.hostB, plan.virtualRight, '10.40.0.9'),
    `route add ${plan.hostA} via 10.40.0.100`,
  ]);
}

export const deadWan = (cluster: Cluster, { index }: Firewall) =>
  cluster.topology.setBlocked(index, true, ['right']);

export function addServers({ topology }: Cluster) {
  return topology.hostB.ip(Object.values(remote).map((it) => `address add ${it} dev lo`));
}

/** By interface. */
export async function statesOn(firewall: Firewall) {
  const { members } = await firewall.raftwall.status();
  const { interfaces = [] } = members.find(({ id }) => id === firewall.id).paths ?? {};
  return Object.fromEntries(interfaces.map(({ name, state }) => [name, state]));
}

export async function waitChecked(
  cluster: Cluster,
  states = { eth0: 'works', eth1: 'works' },
  waitVerdict = waitGreen,
) {
  await waitVerdict(cluster);
  for (const it of cluster.powered) await expect.poll(() => statesOn(it)).toMatchObject(states);
}

/** Within 10 s, the status of the first firewall has this as the one cause of all its errors. */
export async function expectNamed(cluster: Cluster, victim: Firewall, message: RegExp) {
  const health = async () => (await cluster.powered[0].raftwall.status()).health;
  const causes = async () =>
    (await health()).problems.filter(
      (it) => it.severity === 'error' && it.consequenceOf === undefined,
    );
  const startMs = performance.now();
  await expect
    .poll(causes, { timeout: 10_000, interval: 100 })
    .toMatchObject([
      { code: 'path-failed', member: victim.id, message: expect.stringMatching(message) },
    ]);
  const [{ message: text }] = await causes();
  console.log(`named after ${Math.round(performance.now() - startMs)} ms: ${text}`);
  expect((await health()).sessionsSafe).toBe(false);
}

/** No VIP moves and no member reports an error while `work` runs, and for `ms` after it. */
export async function expectCalm(cluster: Cluster, ms: number, work = async () => {}) {
  const moves = [];
  for (const it of cluster.firewalls) it.on('virtualAddress', () => moves.push(it.id));
  const sockets = cluster.firewalls.map(({ raftwall }) => raftwall.socket);
  const statuses = await statusesDuring(sockets, () => work().then(() => sleep(ms)));
  expect(errorsIn(statuses)).toEqual([]);
  expect(statuses.filter((it) => !it.ready).map((it) => it.notReadyReason)).toEqual([]);
  expect(moves).toEqual([]);
}

/** The MASTER gets a fault, is named, and loses the traffic without losing a session. */
export async function expectHandOver(
  cluster: Cluster,
  {
    host = plan.hostB,
    fault = deadWan,
    withinMs = 5_000,
    named = /eth0/,
    states = undefined,
    waitVerdict = waitGreen,
  } = {},
) {
  const sessions = await cluster.openSessions({ host, sessions: 40 });
  const arrivals = await cluster.keepOpening({ targets: [{ host, port: plan.arrivalsPort }] });
  await waitChecked(cluster, states, waitVerdict);
  // The checks learn the hosts from the traffic.
  await sleep(3_000);
  const master = cluster.firewall((await cluster.firewalls[0].raftwall.status()).active);
  await fault(cluster, master);
  const faultMs = Date.now();
  await expectNamed(cluster, master, named);
  await sessions.assertSurvival();
  const { dead, establishedAtMs } = await arrivals.settle();
  // The client may notice a little later that a connection has opened before the fault.
  const outageMs = Math.min(...establishedAtMs.filter((it) => it > faultMs + 300)) - faultMs;
  console.log(`traffic flows again after ${outageMs} ms`);
  // Two standbys can both be MASTER for a moment, and the mode async may lose a connection that opens through the loser.
  const isAtMove = (it) => Math.abs(it.establishedAtMs - faultMs - outageMs) < 50;
  const hasRivals = cluster.firewalls.length > 2;
  expect(dead.filter((it) => !(hasRivals && isAtMove(it)))).toEqual([]);
  expect(outageMs).toBeLessThan(withinMs);
  expect((await master.raftwall.status()).active).not.toBe(master.id);
}

/** What tcpdump sees a firewall send, by default in 5 s, and apart from VRRP and the forwarded sessions. */
export async function framesFrom(
  { namespace }: Firewall,
  link: string,
  { seconds = 5, filter = 'not tcp and not proto 112', time = '-t' } = {},
) {
  const options = ['-Z', 'root', '--immediate-mode', '-ln', time, '-Q', 'out', '-i', link];
  const child = namespace.spawn('timeout', [`${seconds}`, 'tcpdump', ...options, filter]);
  const [frames, log] = await Promise.all([
    textOf(child.stdout),
    textOf(child.stderr),
    once(child, 'exit'),
  ]);
  expect(log).toMatch(/packets? captured/);
  return frames.split('\n').filter((it) => it !== '');
}

/** The switch drops that share of the frames that arrive at those ports. @returns the way to stop */
export async function dropFrames({ topology }: Cluster, ports: string, percent: number) {
  const input = `table bridge loss { chain drops { type filter hook prerouting priority 0;
    iifname ${ports} numgen random mod 100 <= ${percent - 1} drop; }; }`;
  await topology.switch.exec('nft', ['-f', '-'], { input });
  return () => topology.switch.exec('nft', ['delete table bridge loss']);
}

/** The active node hands the traffic to that firewall, and every session goes on. */
export async function moveTo(cluster: Cluster, target: Firewall, sessions) {
  await cluster.holder.raftwall.command(['transfer', target.id]);
  await expect.poll(() => cluster.holder?.id).toBe(target.id);
  await sessions.assertSurvival(60_000);
  await waitGreen(cluster);
}
