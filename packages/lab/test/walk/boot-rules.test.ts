import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { firewallAddresses, hasCommit, plan } from '../../src/index.ts';
import { startSender } from '../support/outside-sender.ts';
import { health, sharedRoots } from './debian-site.ts';
import {
  AS_CODE,
  CONFIG,
  createSecret,
  INSTALL,
  onEvery,
  readOn,
  UP,
  writeOn,
} from './pair-from-file.ts';
import { blockOf } from './readme.ts';
import { releasePackage } from './release-package.ts';
import { onBoth, stockPair } from './stock-site.ts';

const roots = sharedRoots();
/** Release 0.6.0, whose firewalls could boot open. */
const RELEASE = '1e48cdb8';
const CONF = '/etc/nftables.conf';
const END_BLOCK = 'systemctl stop raftwall-rules';

const ruleset = (rule = '') => `flush ruleset
table inet site {
  chain forward {
    type filter hook forward priority filter; policy drop
    ct state established,related accept
    ip saddr ${plan.hostA} accept comment "confirmed"
    ${rule}
  }
  chain postrouting {
    type nat hook postrouting priority srcnat
  }
}
`;

const rulesOf = (machine) => machine.namespace.exec('nft', ['list ruleset']);
const problemsOf = async (machine) => (await machine.status()).health.problems;
const eventually = (read) => expect.poll(read, { interval: 300, timeout: 60_000 });

/** Debian's own boot, which turns forwarding on for both families. */
async function barePair(network) {
  const site = await stockPair(roots(), [network, 'nftables']);
  await onBoth(async (name, index) => {
    const { left6, right6 } = firewallAddresses(index);
    const add = (device, address) =>
      network === 'ifupdown'
        ? `sed -i '/^iface ${device}/a up ip address add ${address}/64 dev ${device} nodad' /etc/network/interfaces`
        : `echo Address=${address}/64 >>/etc/systemd/network/10-${device}.network`;
    await site
      .on(name)
      .namespace.ip([
        `address add ${right6}/64 dev eth0 nodad`,
        `address add ${left6}/64 dev eth1 nodad`,
      ]);
    await site.on(name).run(`${add('eth0', right6)}\n${add('eth1', left6)}
      echo net.ipv6.conf.all.forwarding=1 >>/etc/sysctl.d/50-forward.conf
      sysctl -p /etc/sysctl.d/50-forward.conf
      sed -i 's/^table ip site/table inet site/; s/snat to/snat ip to/' ${CONF}
      nft -f ${CONF}`);
  });
  return site;
}

async function setUp(site) {
  for (const machine of site.machines.values())
    writeOn(machine, CONFIG, `${blockOf(AS_CODE, 'yaml')}\nrules: { managed: true }\n`);
  await createSecret(site);
  await onEvery(site, UP);
  await health(site.on('fw1')).toMatchObject({ sessionsSafe: true });
}

async function apply(machine, text) {
  writeOn(machine, '/root/site.nft', text);
  await machine.run('raftwall rules apply site.nft --yes');
}

/** Host B sends to fw1's MAC address, so it does not wait for ARP or for a VIP. */
async function sendThroughFw1(site) {
  const { hostA, hostB } = site.topology;
  const { right, right6 } = firewallAddresses(1);
  const [{ address: mac }] = JSON.parse(await site.on('fw1').run('ip -json link show eth0'));
  await hostA.ip([
    `address add ${plan.hostA2}/24 dev eth0`,
    `address add ${plan.hostA26}/64 dev eth0 nodad`,
  ]);
  await hostB.ip([
    ...[right, right6].map((it) => `neighbor replace ${it} lladdr ${mac} dev eth0 nud permanent`),
    `route add ${plan.hostA2} via ${right}`,
    `route add ${plan.hostA26} via ${right6}`,
  ]);
  return startSender(hostB, hostA, [plan.hostA2, plan.hostA26]);
}

/** Cuts the power of fw1, because Debian flushes the rules at a shutdown. @param change gets the disk while the power is off */
async function powerCycle(site, change = (_disk: { root: string }) => {}) {
  const { root } = site.on('fw1');
  await site.powerOff('fw1');
  change({ root });
  await site.powerOn('fw1');
  return site.on('fw1');
}

const remove = (path) => (disk) => rmSync(join(disk.root, path), { recursive: true });

async function expectRules(machine, sender, mark = 'confirmed') {
  await eventually(() => rulesOf(machine)).toContain(mark);
  await eventually(() => rulesOf(machine)).not.toContain('no_rules');
  await sleep(1_000);
  expect(sender.reached()).toEqual([]);
}

it('R1 R16 after the upgrade, a firewall boots with its rules, whatever file is lost, and also after a purge', async ({
  skip,
}) => {
  skip(!(await hasCommit(RELEASE)), `this checkout lacks commit ${RELEASE}`);
  const older = await releasePackage(RELEASE);
  const site = await barePair('systemd-networkd');
  for (const { root } of site.machines.values()) copyFileSync(older, join(root, 'root/older.deb'));
  await onEvery(site, 'apt-get install -y ./older.deb');
  await setUp(site);
  await apply(site.on('fw1'), ruleset());
  const sender = await sendThroughFw1(site);
  const sessions = await site.openSessions({ sessions: 5 });
  for (const machine of site.machines.values()) {
    await machine.run('dpkg --install raftwall_*.deb\nraftwall status --wait-ready 60');
    expect(await machine.run('journalctl -b -u raftwall-rules')).not.toContain('blocked');
  }
  await health(site.on('fw1')).toMatchObject({ problems: [], sessionsSafe: true });
  await sessions.assertSurvival();

  await site.on('fw1').run(`nft add table inet other\nsystemctl reload nftables
    nft list table inet other\nnft delete table inet other
    echo 'flush ruleset' >${CONF}`);
  await eventually(() => problemsOf(site.on('fw2'))).toMatchObject([
    { code: 'boot-rules-differ', member: 'fw1', severity: 'warning' },
  ]);
  expect(await site.on('fw1').run('raftwall drain')).toMatch(/lacks include.*Do not reboot fw1/s);
  await expectRules(await powerCycle(site), sender);
  await site.on('fw1').run(`raftwall status --wait-ready 60\n${UP}`);
  await health(site.on('fw1')).toMatchObject({ problems: [] });
  // The sender's packets leave a point to check.
  expect(await site.on('fw1').run('raftwall drain')).toContain('fw1 can be rebooted');

  // As 0.6.0 has left it.
  writeOn(site.on('fw1'), CONF, 'include "/var/lib/raftwall/rules/confirmed.nft"\n');
  await site.on('fw1').run('systemctl disable raftwalld');
  await expectRules(await powerCycle(site, remove('var/lib/raftwall')), sender);

  await site.on('fw1').run('apt-get purge -y raftwall');
  await expectRules(await powerCycle(site), sender);
}, 1_500_000);

it('R2 R4 nothing is forwarded until the rules load, and a firewall with rules is preferred', async () => {
  const site = await barePair('systemd-networkd');
  await onEvery(site, INSTALL);
  await onEvery(
    site,
    `sed 's/^  virtual_router_id .*/&\\n  use_vmac\\n  vmac_xmit_base/' \\
      /usr/share/doc/raftwall/examples/keepalived/template.conf >/etc/keepalived/keepalived.conf
    if [ "$(uname -n)" = fw2 ]; then sed -i 's/priority 150/priority 140/' /etc/keepalived/keepalived.conf; fi`,
  );
  await setUp(site);
  const sender = await sendThroughFw1(site);
  await apply(site.on('fw1'), ruleset('iif "vrrp.51" ct state new accept'));
  await site.powerOff('fw2');
  await expectRules(await powerCycle(site), sender);
  await eventually(() => site.on('fw1').run('ip address')).toContain(plan.virtualLeft);
  await site.powerOn('fw2');
  await onEvery(site, 'raftwall status --wait-ready 60\nip link add late0 type bridge');

  await apply(site.on('fw1'), ruleset('iif "late0" accept'));
  await site.powerOff('fw2');
  let fw1 = await powerCycle(site);
  const error = {
    code: 'rules-not-loaded',
    member: 'fw1',
    severity: 'error',
    message: expect.stringMatching(`late0.*forwards nothing.*${END_BLOCK}`),
  };
  const expectError = (machine) =>
    eventually(() => problemsOf(machine)).toContainEqual(expect.objectContaining(error));
  await expectError(fw1);
  await fw1.run(
    'systemctl restart raftwalld\nnft flush ruleset\n! systemctl restart raftwall-rules',
  );
  await expectError(fw1);
  await eventually(() => fw1.run('ip address')).toContain(plan.virtualLeft);

  await site.powerOn('fw2');
  await site.on('fw2').run('ip link add late0 type bridge');
  await expectError(site.on('fw2'));
  await eventually(() => site.on('fw2').run('ip address')).toContain(plan.virtualLeft);
  await eventually(() => fw1.run('ip address')).not.toContain(plan.virtualLeft);

  // The guard goes on without raftwalld.
  await fw1.run('systemctl stop raftwalld\nip link add late0 type bridge');
  await expectRules(fw1, sender);
  await fw1.run('systemctl start raftwalld');
  await health(fw1).toMatchObject({ problems: [], sessionsSafe: true });

  fw1 = await powerCycle(site);
  await expectError(fw1);
  expect(sender.reached()).toEqual([]);
  await fw1.run(END_BLOCK);
  await eventually(sender.reached).toEqual(sender.addresses);
}, 900_000);

it('R3 a firewall whose script loads nftables.conf boots as before, and with its rules when they are no longer managed', async () => {
  const site = await barePair('ifupdown');
  await onEvery(
    site,
    `${INSTALL}\nsystemctl disable nftables
    sed -i '/^flush ruleset/d' ${CONF}
    sed -i '/^iface eth0/a pre-up nft -f ${CONF}' /etc/network/interfaces`,
  );
  const before = await rulesOf(site.on('fw1'));
  await setUp(site);
  const sender = await sendThroughFw1(site);
  let fw1 = await powerCycle(site);
  await expectRules(fw1, sender, before);

  await health(fw1).toMatchObject({ problems: [], sessionsSafe: true });
  await apply(fw1, ruleset());
  await fw1.run(`sed -i '/^pre-up nft/d' /etc/network/interfaces`);
  fw1 = await powerCycle(site, (disk) =>
    writeOn(disk, CONFIG, readOn(disk, CONFIG).replace('managed: true', 'managed: false')),
  );
  await expectRules(fw1, sender);
  expect(await fw1.run('journalctl -b -u raftwall-rules')).not.toContain('blocked');

  writeOn(fw1, CONFIG, readOn(fw1, CONFIG).replace('managed: false', 'managed: true'));
  await fw1.run('raftwall status --wait-ready 60\nraftwall leave --yes');
  await expectRules(await powerCycle(site), sender);
}, 900_000);
