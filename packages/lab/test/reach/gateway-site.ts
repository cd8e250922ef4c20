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

/** The options of a pair whose firewalls run the `ip` commands in `lines` at each boot. */
export function gatewaySite({
  lines = [defaultRoute],
  ipv6 = false,
  rule = markRule,
  advertIntervalMs = 300,
  priorities = [100, 100, 100],
  edit = (text: string) => text,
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
    keepalivedConf: (directory: string) => edit(confOf(index, directory)),
    boot: async (namespace) => {
      await applyRuleset(namespace, rules);
      await namespace.ip(lines);
    },
  });
  return { firewalls: 2, rules, ownSetup };
}

export function addServers({ topology }: Cluster) {
  return topology.hostB.ip(Object.values(remote).map((it) => `address add ${it} dev lo`));
}

/** By interface. */
export async function statesOn(firewall: Firewall) {
  const { members } = await firewall.raftwall.status();
  const { interfaces = [] } = members.find(({ id }) => id === firewall.id).paths ?? {};
  return Object.fromEntries(interfaces.map(({ name, state }) => [name, state]));
}

export async function waitChecked(cluster: Cluster, states = { eth0: 'works', eth1: 'works' }) {
  await waitGreen(cluster);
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
