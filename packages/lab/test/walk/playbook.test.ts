import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { previousRelease } from '../release/releases.ts';
import { instance, TAKEOVER_MS } from '../setup/conntrackd-pair.ts';
import { conntrackdPair, KEEPALIVED } from './conntrackd-site.ts';
import { REPOSITORY } from './debian-roots.ts';
import { health, sharedRoots, startTraffic } from './debian-site.ts';
import { BASE, blankSite, makeFirewall, Playbook, packageIn } from './playbook.ts';

const roots = sharedRoots();
const SETTING = `echo 'replication: { rules: [{ match: { ports: [5432] }, mode: none }] }' | raftwall config apply -`;

const onAll = (site, script) => site.take({ where: 'every', script });

async function expectGreen(site, master = 'fw1') {
  for (const it of site.machines.values()) {
    await health(it).toMatchObject({ problems: [], sessionsSafe: true, carriers: [master] });
    expect((await it.status()).members).toHaveLength(site.machines.size);
  }
}

/** It changes with each start of raftwalld or keepalived, each VRRP transition, and each write of raftwall's files. */
const traces = (site) =>
  onAll(
    site,
    `systemctl show -p MainPID raftwalld keepalived
    journalctl -u keepalived | grep Entering
    stat -c '%n %y' /etc/keepalived/raftwall/* 2>&1 || true`,
  );

/** @returns A check that the setting and the timeline's events from before it are still there. */
async function leaveHistory(machine) {
  await machine.run(SETTING);
  const events = (await machine.run('raftwall events --since 1h --json')).trim().split('\n');
  const own = events.map((it) => JSON.parse(it)).filter(({ node }) => node === 'fw2');
  expect(own).not.toEqual([]);
  return async (site) => {
    for (const it of await onAll(site, 'raftwall config')) expect(it).toContain('5432');
    const now = await site.on('fw2').run('raftwall events --since 1h --json');
    const times = now
      .trim()
      .split('\n')
      .map((it) => JSON.parse(it).time);
    expect(times).toEqual(expect.arrayContaining(own.map(({ time }) => time)));
  };
}

function shell(script, ...args) {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-release-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  execFileSync('bash', ['-euc', script, ...args], { cwd: directory, stdio: 'pipe' });
  return packageIn(directory);
}

/** The package of the last release, built by its own script. */
function previousPackage() {
  const given = process.env['RAFTWALL_WALK_PREVIOUS_PACKAGES'];
  if (given) return packageIn(given);
  const build = `git clone --quiet --no-checkout "$0" source && cd source && git checkout --quiet "$1"
    npm ci && bash deploy/packages/build.sh --fast --output .. deb`;
  return shell(build, REPOSITORY, previousRelease.commit);
}

function nextRevision(file) {
  const repack = `dpkg-deb --raw-extract "$0" tree && sed -i '/^Version:/s/$/.1/' tree/DEBIAN/control
    dpkg-deb -Znone --build tree next.deb`;
  return shell(repack, file);
}

it('O1, O2: one run makes blank machines a green pair, and a second and a nightly run change nothing', async () => {
  const site = await blankSite(roots(), 2);
  const playbook = new Playbook(site);
  expect(await playbook.expectSuccess('--check')).toEqual(['fw1', 'fw2']);
  await onAll(
    site,
    'test ! -e /etc/raftwall -a ! -e /etc/keepalived -a ! -e /var/cache/raftwall.deb',
  );
  await playbook.expectSuccess();
  await expectGreen(site);
  const traffic = await startTraffic(site);
  const before = await traces(site);
  await playbook.expectNoChange();
  await onAll(
    site,
    `cp -p ${KEEPALIVED} new && mv new ${KEEPALIVED} && systemctl reload keepalived`,
  );
  await sleep(TAKEOVER_MS);
  await playbook.expectNoChange('--check');
  await expectGreen(site);
  expect(await traces(site)).toEqual(before);

  playbook.hosts.fw2.vrrp_priority = 160;
  expect(await playbook.expectSuccess()).toEqual(['fw2']);
  await expectGreen(site, 'fw2');
  await traffic.expectAlive();
  await traffic.expectNoneLost();
}, 600_000);

it('it applies the rules, with which a firewall boots without raftwall', async () => {
  const site = await blankSite(roots(), 2);
  const playbook = new Playbook(site);
  const file = join(site.directory, 'site.nft');
  const rules = readFileSync(join(REPOSITORY, 'deploy/firewall/testcase.nft'), 'utf8');
  writeFileSync(
    file,
    `include "local.nft"\n${rules.replaceAll('"eth1"', '$LAN')}table ip managed\n`,
  );
  playbook.vars.raftwall_rules = file;
  playbook.vars.raftwall_local_rules = 'define LAN = "eth1"';
  await playbook.expectSuccess();
  await expectGreen(site);
  await playbook.expectNoChange();
  await onAll(site, 'nft list table ip managed');

  await site.on('fw2').run('systemctl disable raftwalld keepalived');
  await site.powerOff('fw2');
  await site.powerOn('fw2');
  await site.on('fw2').run('nft list table ip managed');
  await site.on('fw2').run(`dpkg --purge raftwall
    systemctl restart nftables
    nft list table ip managed`);
}, 600_000);

it('O2, O3: it runs with a dead firewall, replaces it, adds a third and renumbers the sync link', async () => {
  const site = await blankSite(roots(), 2);
  const playbook = new Playbook(site);
  await playbook.expectSuccess();
  await expectGreen(site);
  const expectHistory = await leaveHistory(site.on('fw2'));
  const sessions = await site.openSessions({ sessions: 50 });
  await site.everyKernelHas(50);
  await site.powerOff('fw1');
  await sessions.assertSurvival();
  const arrivals = await site.keepOpening({ perSecond: 2 });
  const { code, output, changed } = await playbook.run();
  // Ansible's status for a host that it could not reach.
  expect({ code, changed }, output).toEqual({ code: 4, changed: [] });
  expect(output).toMatch(/Run raftwall up.*\nok: \[fw2\]/);

  await makeFirewall(await site.addBlank('fw1'));
  await playbook.expectSuccess();
  await expectGreen(site);
  await sessions.assertSurvival();

  await makeFirewall(await site.addBlank('fw3'));
  playbook.addHost('fw3', 130);
  await playbook.expectSuccess();
  await expectGreen(site);

  const readdress = (verb, network) =>
    Promise.all(
      [1, 2, 3].map((n) =>
        site.on(`fw${n}`).namespace.ip([`address ${verb} ${network}.${n}/24 dev eth2`]),
      ),
    );
  await readdress('add', '10.78.0');
  for (const n of [1, 2, 3]) playbook.hosts[`fw${n}`].raftwall_address = `10.78.0.${n}`;
  await playbook.expectSuccess();
  await readdress('delete', '10.77.0');
  await playbook.expectNoChange();
  await expectGreen(site);
  expect(await site.on('fw1').run('raftwall members')).not.toContain('10.77.');
  await expectHistory(site);
  expect((await arrivals.settle()).dead).toEqual([]);
  await site.powerOff('fw1');
  await sessions.assertSurvival();
}, 900_000);

it('O2: it upgrades a pair that the previous release has set up, the standby first and with a drain', async () => {
  const old = previousPackage();
  const site = await blankSite(roots(), 2);
  for (const [name, { root }] of site.machines) {
    copyFileSync(old, join(root, 'root/old.deb'));
    const lines = `priority ${name === 'fw1' ? 150 : 140}`;
    const group = 'vrrp_sync_group G1 {\n  group {\n    VI_0\n    VI_1\n  }\n}\n';
    writeFileSync(join(root, 'root/site.conf'), group + instance(0, lines) + instance(1, lines));
  }
  await onAll(site, `apt-get install -y ./old.deb\ncp site.conf ${KEEPALIVED}`);
  await site.on('fw1').run('raftwall init --name edge --id fw1 --address 10.77.0.1');
  const token = /^rw1\.\S+/m.exec(await site.on('fw1').run('raftwall token create'))[0];
  await site.on('fw2').run(`raftwall join ${token} --id fw2 --address 10.77.0.2`);
  await expectGreen(site);
  const expectHistory = await leaveHistory(site.on('fw2'));
  const traffic = await startTraffic(site);
  const edited = await onAll(site, `cat ${KEEPALIVED}`);

  const playbook = new Playbook(site);
  playbook.vars.raftwall_keepalived_template = false;
  const expectUpgrade = async () => {
    const { code, output } = await playbook.run();
    expect(code, output).toBe(0);
    const steps = [...output.matchAll(/TASK \[(Drain|Upgrade) .*\nchanged: \[(\w+)/g)];
    expect(steps.map(([, task, host]) => `${task} ${host}`)).toEqual([
      ...['Drain fw2', 'Upgrade fw2'],
      ...['Drain fw1', 'Upgrade fw1'],
    ]);
    await expectGreen(site);
    await traffic.expectAlive();
  };
  await expectUpgrade();
  expect((await site.on('fw1').status()).members.map((it) => it.version)).not.toContain(
    previousRelease.version,
  );
  expect(await onAll(site, `cat ${KEEPALIVED}`)).toEqual(edited);
  playbook.vars.raftwall_package = nextRevision(playbook.vars.raftwall_package);
  await expectUpgrade();
  await playbook.expectNoChange();
  await expectHistory(site);
  await traffic.expectNoneLost();
}, 900_000);

it('O2: beside conntrackd it starts a trial, and after its abort it replaces conntrackd', async () => {
  roots().download(BASE);
  const site = await conntrackdPair(roots());
  await onAll(site, BASE);
  const traffic = await startTraffic(site);
  const conntrackds = () => onAll(site, 'pgrep -cx conntrackd || true');
  const playbook = new Playbook(site);
  Object.assign(playbook.vars, { raftwall_keepalived_template: false, raftwall_trial: true });
  const original = await onAll(site, `cat ${KEEPALIVED}`);
  await playbook.expectSuccess();
  await playbook.expectNoChange();
  for (const it of site.machines.values()) {
    await health(it).toMatchObject({ problems: [], summary: expect.stringContaining('trial') });
  }
  expect(await conntrackds()).toEqual(['1\n', '1\n']);
  expect(await onAll(site, `cat ${KEEPALIVED}`)).toEqual(original);
  for (const it of site.machines.values()) await it.run('raftwall trial abort');

  playbook.vars.raftwall_trial = false;
  await playbook.expectSuccess();
  await expectGreen(site);
  expect(await conntrackds()).toEqual(['0\n', '0\n']);
  await traffic.expectNoneLost();
  await site.powerOff('fw1');
  await traffic.expectAlive();
}, 900_000);
