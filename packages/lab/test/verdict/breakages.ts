import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { breakInside, faults, firewallAddresses, plan, waitFor } from '../../src/index.ts';

const STOP_THREAD = fileURLToPath(new URL('../support/stop-thread.mjs', import.meta.url));
const shell =
  (line: string) =>
  ({ victim }) =>
    victim.namespace.exec('sh', ['-ec', line]);
const inside =
  (what: object) =>
  ({ victim }) =>
    breakInside(victim, what);

async function stopThread({ victim, pick }, isWanted) {
  const { pid } = victim.raftwall;
  const nameOf = (id) => readFileSync(`/proc/${pid}/task/${id}/comm`, 'utf8').trim();
  const find = () => {
    const found = readdirSync(`/proc/${pid}/task`).filter(
      (id) => Number(id) !== pid && isWanted(nameOf(id)),
    );
    return found.length > 0 ? found : null;
  };
  const threads = await waitFor('the daemon has such a thread', find, { timeoutMs: 30_000 });
  const child = victim.namespace.spawn(process.execPath, [STOP_THREAD, pick(threads)]);
  const [answer] = await Promise.race([once(child.stdout, 'data'), once(child.stderr, 'data')]);
  expect(String(answer)).toBe('stopped\n');
}

export const switchMtu =
  (bytes: number) =>
  async ({ cluster, victim }) => {
    for (const { namespace } of cluster.firewalls)
      await namespace.ip(['link set eth2 gso_max_segs 1']);
    await cluster.topology.setMtu(victim.index, 'members', bytes);
  };

const onAll =
  (line: string) =>
  ({ cluster }) =>
    Promise.all(cluster.firewalls.map((victim) => shell(line)({ victim })));

const deleteEvery =
  (seconds: number) =>
  ({ victim }) => {
    const loop = `for i in $(seq 200); do conntrack -D -s ${plan.hostA}; sleep ${seconds}; done`;
    victim.namespace.spawn('sh', ['-c', loop], { stdio: 'ignore' });
  };

const ofMatrix = (...names: string[]) =>
  Object.fromEntries(names.map((name) => [name, faults.find((it) => it.name === name).inject]));

/** Each breaks one thing on `victim`, and is not repaired. No named check exists for most of the first ones. */
const onAnyFirewall = {
  'stuck-connection': async ({ victim: { namespace }, pick }) => {
    const text = await namespace.exec('ss', [
      '-Htn',
      'state',
      'established',
      `dport = ${plan.peerPort}`,
    ]);
    const port = /:(\d+)/.exec(pick(text.trim().split('\n')))[1];
    // Unlike a firewall rule, a routing rule is not compared between the members.
    await namespace.ip([`rule add ipproto tcp sport ${port} blackhole`]);
  },
  'stuck-thread': (scene) => stopThread(scene, () => true),
  'stuck-event-thread': (scene) => stopThread(scene, (name) => name === 'raftwall-data'),
  'stuck-kernel-writes': inside({ applierDelayMs: 60_000 }),
  'kernel-writes-take-50-ms': inside({ applierDelayMs: 50 }),
  'kernel-writes-take-400-ms': inside({ applierDelayMs: 400 }),
  'kernel-writes-take-1500-ms': inside({ applierDelayMs: 1_500 }),
  'lost-events': inside({ loseEvents: true }),
  'events-off': shell('sysctl -w net.netfilter.nf_conntrack_events=0'),
  'switch-mtu-1400': switchMtu(1_400),
  'switch-mtu-600': switchMtu(600),
  'no-forwarding': shell('sysctl -w net.ipv4.ip_forward=0'),
  'no-forwarding-inside': shell('sysctl -w net.ipv4.conf.eth1.forwarding=0'),
  'drop-rule': shell(`iptables -I FORWARD -s ${plan.hostA} -j DROP`),
  'legacy-drop-rule': shell(`iptables-legacy -I FORWARD -s ${plan.hostA} -j DROP`),
  ...ofMatrix('killed-daemon', 'frozen-daemon', 'killed-keepalived'),
  ...ofMatrix('cut-member-link', 'cut-left-link', 'cut-pair', 'slow-link'),
};

/** On the MASTER these end the sessions at once, so they would be no test of the verdict. */
const onStandbysOnly = {
  'deletes-every-300-ms': deleteEvery(0.3),
  'deletes-every-second': deleteEvery(1),
  'deletes-every-4-s': deleteEvery(4),
  'closed-entries': shell(`conntrack -U -s ${plan.hostA} -p tcp --state CLOSE`),
  'no-nat-rule': shell('iptables -t nat -F'),
  ...ofMatrix('flushed-table', 'flushed-ruleset'),
};

/** The rules stay equal, but new flows are not replicated, or only in part. */
const onAllFirewalls = {
  'no-update-events': onAll('iptables -t raw -A PREROUTING -j CT --ctevents new,destroy'),
  'no-new-events': onAll('iptables -t raw -A PREROUTING -j CT --ctevents assured,destroy'),
  'nat-to-own-address': onAll(`iptables -t nat -I POSTROUTING -s ${plan.hostA} -j MASQUERADE`),
};

const deadPort =
  (link: string) =>
  ({ cluster, victim }) =>
    cluster.topology.setBlocked(victim.index, true, [link]);

const onPaths = {
  'dead-wan-port': deadPort('right'),
  'dead-lan-port': deadPort('left'),
  'no-wan-address': ({ victim }) =>
    victim.namespace.ip([`address del ${firewallAddresses(victim.index).right}/24 dev eth0`]),
  'no-default-route': shell('ip route del default'),
  'no-ip-rule': shell('ip rule del lookup 100'),
  'small-mtu': shell('ip link set eth0 mtu 1280'),
};

const casesOf = (table, place: string) =>
  Object.entries(table).map(([name, inject]) => ({ name, inject, place }));

export const breakages = [
  ...casesOf(onAnyFirewall, 'the MASTER'),
  ...casesOf({ ...onAnyFirewall, ...onStandbysOnly }, 'a standby'),
  ...casesOf(onAllFirewalls, 'all firewalls'),
  ...casesOf(onPaths, 'the MASTER'),
  ...casesOf(onPaths, 'a standby'),
];
