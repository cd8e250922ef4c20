import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { withoutOwnTables } from '../../../daemon/src/config/table-names.ts';
import { updateLiveMarker } from '../../../daemon/src/storage/live-marker.ts';
import {
  firewallAddresses,
  type Namespace,
  NamespaceSet,
  plan,
  Topology,
  Traffic,
} from '../../src/index.ts';

// `systemctl` is a mock here. walk/reboot.test.ts boots the units.
const GUARD = join(import.meta.dirname, '../../../../deploy/systemd/guard');
const LIVE = { node: {}, kernel: { apply: true } };

let namespaces: NamespaceSet;
let firewall: Namespace;
let hosts: { a: Namespace; b: Namespace };
let directory: string;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'raftwall-guard-'));
  namespaces = new NamespaceSet();
  const topology = await Topology.create(namespaces);
  hosts = { a: topology.hostA, b: topology.hostB };
  firewall = await topology.addFirewall(1);
  await firewall.ip([
    `address add ${plan.virtualLeft}/24 dev eth1`,
    `address add ${plan.virtualRight}/24 dev eth0`,
    `address add ${plan.virtualLeft6}/64 dev eth1`,
    `address add ${plan.virtualRight6}/64 dev eth0`,
  ]);
});
afterEach(() => {
  namespaces.remove();
  rmSync(directory, { recursive: true });
});

async function guard(command, state, config = LIVE) {
  await updateLiveMarker(config, { STATE_DIRECTORY: `${directory}:${directory}/keepalived` });
  const systemctl = `case $* in *running) echo ${state};; *is-active*) exit 3;; esac`;
  writeFileSync(join(directory, 'systemctl'), systemctl, { mode: 0o755 });
  const script = `mount -t tmpfs none /var/lib; ln -s ${directory} /var/lib/raftwall
    PATH=${directory}:$PATH ${GUARD} ${command} >${directory}/log 2>&1 || { cat ${directory}/log >&2; false; }`;
  await firewall.exec('unshare', ['--mount', 'sh', '-ec', script]);
}

const nft = (command) => firewall.exec('nft', [command]);
async function survivors(traffic, withinMs = 20_000) {
  await traffic.mark();
  return (await traffic.settle(withinMs)).survived;
}

it('the boot guard holds earlier sessions and BGP, passes new connections untracked, and ends by itself', {
  tags: ['long'],
}, async () => {
  const open = (from, host, echoPort) =>
    Traffic.open({ ...hosts, a: from }, { sessions: 2, host, echoPort });
  const [earlier, earlier6, own, bgp] = await Promise.all([
    open(hosts.a, plan.hostB, 7_000),
    open(hosts.a, plan.hostB6, 7_001),
    open(firewall, plan.hostB, 7_002),
    open(firewall, plan.hostB, 179),
  ]);
  await guard('boot 5', 'starting');
  await nft('flush ruleset');
  const saved = await nft('list ruleset');
  const held = await Promise.all([earlier, earlier6, bgp].map((it) => survivors(it, 400)));
  expect(held).toEqual([0, 0, 0]);
  expect(await survivors(own)).toBe(2);
  for (const traffic of [earlier, earlier6]) {
    await traffic.openIdle(100, 1);
    await sleep(200);
    expect(await traffic.probe()).toMatchObject({ established: 1, dead: 0 });
  }
  expect(await nft('list tables')).toContain('guard');
  expect(await firewall.exec('conntrack', ['-C'])).toBe('0\n');
  for (const traffic of [earlier, earlier6, bgp]) expect(await survivors(traffic)).toBe(2);

  expect(withoutOwnTables(saved)).toBe('');
  await nft(saved);
  expect(await nft('list tables'), 'after a saved copy was loaded').toBe('');
});

const EXEMPT = 7_001;
const withIptables = (tool) => `${tool} -A FORWARD -m conntrack --ctstate INVALID
  ${tool} -t raw -A PREROUTING -p tcp -m multiport --ports ${EXEMPT},${EXEMPT + 1} -j CT --notrack`;

it.for([
  [
    'nft',
    `nft 'table ip site {
      chain raw { type filter hook prerouting priority raw; tcp dport 7001-7002 notrack; tcp sport 7001-7002 notrack; }
      chain filter { type filter hook forward priority filter; ct state invalid counter; }
    }'`,
  ],
  ['iptables', withIptables('iptables')],
])(
  'M12 the boot guard forwards the sessions that %s exempts from conntrack, and no others',
  { tags: ['long'] },
  async ([, rules]) => {
    const open = (host, echoPort, b = hosts.b) =>
      Traffic.open({ ...hosts, b }, { sessions: 2, host, echoPort });
    const [exempt, tracked, local, ipv6] = await Promise.all([
      open(plan.hostB, EXEMPT),
      open(plan.hostB, 7_000),
      open(plan.virtualLeft, EXEMPT + 1, firewall),
      open(plan.hostB6, 7_003),
    ]);
    const tracksNew = async (traffic, family) => {
      await traffic.openIdle(100, 1);
      await sleep(200);
      return (await firewall.exec('conntrack', ['-L', '-f', family])) !== '';
    };
    await guard('boot 60', 'starting');
    expect(await survivors(exempt, 400), 'before the rules are loaded').toBe(0);

    await firewall.exec('sh', ['-ec', rules]);
    expect(await survivors(exempt, 10_000)).toBe(2);
    const held = await Promise.all([tracked, local, ipv6].map((it) => survivors(it, 400)));
    expect(held).toEqual([0, 0, 0]);
    expect(await tracksNew(ipv6, 'ipv6'), 'IPv6 has no rules yet').toBe(false);

    await nft('flush ruleset');
    await expect.poll(() => nft('list ruleset')).not.toContain('ct state');
    await firewall.exec('conntrack', ['-F']);
    expect(await tracksNew(tracked, 'ipv4'), 'after a flush').toBe(false);
  },
);

it('the shutdown guard keeps NAT through a flush of the rules, until forwarding ends', async () => {
  await nft(
    `table ip nat { chain out { type nat hook postrouting priority 100; snat to ${firewallAddresses(1).right}; }; }`,
  );
  const traffic = await Traffic.open(hosts, { sessions: 2 });
  await guard('shutdown 60', 'stopping');
  await nft('flush ruleset');
  expect(await survivors(traffic)).toBe(2);
  await guard('end-forwarding', 'stopping');
  expect(await survivors(traffic, 300)).toBe(0);
});

it('a running system, a trial and a witness have no guard', async () => {
  const steps = { 'boot 60': 'starting', 'shutdown 60': 'stopping', 'end-forwarding': 'stopping' };
  for (const [command, state] of Object.entries(steps)) {
    await guard(command, 'running');
    await guard(command, state, { ...LIVE, kernel: { apply: false } });
    await guard(command, state, { ...LIVE, node: { witness: true } });
  }
  expect(await nft('list tables')).toBe('');
  expect(await firewall.exec('sysctl', ['-n', 'net.ipv4.ip_forward'])).toBe('1\n');
});
