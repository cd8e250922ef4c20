// Debian 13's keepalived is first in PATH, and Debian 12's is installed.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeStatus } from '@raftwall/admin-api/client';
import { expect, it } from 'vitest';
import { type Cluster, hasCommit, plan, waitFor } from '../../src/index.ts';
import { setUpWith } from '../release/release-setup.ts';
import { releases } from '../release/releases.ts';
import { Machine, vipChanges } from '../setup/machine.ts';
import { withCluster, withMachines } from '../support/with-cluster.ts';

const SESSIONS = 50;
const KEEPALIVED = 'etc/keepalived/keepalived.conf';
const VIPS = ['--vip', plan.virtualLeft, '--vip', plan.virtualRight];
/** Longer than raftwalld needs to miss the script, and than the script needs to miss raftwalld. */
const DETECTION_MS = 8_000;
const patience = { timeout: 30_000, interval: 500 };
const programs = {
  '2.2': '/usr/sbin/keepalived',
  '2.3': execFileSync('sh', ['-c', 'command -v keepalived'], { encoding: 'utf8' }).trim(),
};
const existingFile = `vrrp_instance gateway {
  interface eth1
  version 3
  advert_int 0.3
  virtual_router_id 7
  virtual_ipaddress {
    ${plan.virtualLeft}/24
    ${plan.virtualRight}/24 dev eth0
  }
}
`;

async function healthOf(machine: Machine): Promise<NonNullable<NodeStatus['health']>> {
  return JSON.parse(await machine.raftwall('status', '--json')).health;
}

async function expectGreen(machine: Machine): Promise<void> {
  await expect
    .poll(() => healthOf(machine), patience)
    .toMatchObject({ problems: [], sessionsSafe: true });
}

function expectNoAlarm(machines: readonly Machine[]): void {
  for (const it of machines)
    expect(it.read('run/raftwalld.log')).not.toContain('track-file-unused');
}

function install(machine: Machine, version: keyof typeof programs): void {
  mkdirSync(machine.path('bin'), { recursive: true });
  rmSync(machine.path('bin/keepalived'), { force: true });
  symlinkSync(programs[version], machine.path('bin/keepalived'));
  machine.environment = [`PATH=${machine.path('bin')}:${process.env['PATH']}`];
}

/** Waits until the verdict is red because of this machine, and runs the command that `status` names. */
async function repair(machine: Machine, message: string): Promise<void> {
  const found = { member: machine.id, message: expect.stringContaining(message) };
  await expect
    .poll(() => healthOf(machine), patience)
    .toMatchObject({
      severity: 'error',
      sessionsSafe: false,
      problems: expect.arrayContaining([expect.objectContaining(found)]),
    });
  const { remedy } = (await healthOf(machine)).problems.find((it) => it.message.includes(message))!;
  const command = /`raftwall ([^`]+)`/.exec(remedy)![1]!.split(' ');
  await machine.raftwall(...command, '--root', machine.root, '--yes');
}

/** Of two standbys with equal priorities, VRRP prefers the last, which has the higher address. */
async function expectDeadStandbyPassedOver(
  cluster: Cluster,
  machines: readonly Machine[],
): Promise<void> {
  const master = cluster.holder!;
  const [alive, dead] = machines.filter(({ id }) => id !== master.id) as [Machine, Machine];
  expect(dead.read('run/keepalived.log')).toContain('Keepalived v2.3');
  process.kill(Number(dead.read('run/raftwalld.main')), 'SIGKILL');
  const traffic = await cluster.openSessions({ sessions: SESSIONS });
  await sleep(DETECTION_MS);
  expect(dead.read('run/keepalived.log')).toMatch(/VRRP_Script\(\w+\) failed/);
  await master.powerLoss();
  await cluster.waitTakeover(master);
  await traffic.assertSurvival();
  expect(cluster.holder?.id).toBe(alive.id);
  await traffic.close();
}

it.each(['an existing', 'a generated'])(
  'with %s file, a standby whose raftwalld is dead does not take over',
  (kind) =>
    withMachines({}, async (cluster) => {
      const machines = cluster.firewalls.map(({ index }) => new Machine(cluster, index));
      const [first, ...others] = machines as [Machine, ...Machine[]];
      const exists = kind === 'an existing';
      for (const machine of exists ? machines : []) {
        machine.write(KEEPALIVED, existingFile);
        await machine.systemctl('start', 'keepalived');
        await waitFor('fw1 has the VIPs', () => cluster.holder);
      }
      await first.raftwall('init', '--name', 'edge', ...first.own, ...(exists ? [] : VIPS));
      for (const it of others) await it.raftwall('join', await first.token(), ...it.own);
      for (const it of machines) await it.systemctl('reload', 'keepalived');
      await expectGreen(first);
      await expectDeadStandbyPassedOver(cluster, machines);
      if (!exists) expectNoAlarm(machines);
    }),
);

it('a cluster of release 0.3.0 is green with keepalived 2.2, and with 2.3 red until the printed command has run', async ({
  skip,
}) => {
  const { commit } = releases.find(({ version }) => version === '0.3.0')!;
  skip(!(await hasCommit(commit)), 'this checkout lacks the commit');
  await withMachines({}, async (cluster) => {
    const machines = await setUpWith(commit, cluster);
    const [fw1, fw2, fw3] = machines as [Machine, Machine, Machine];
    // A script of the operator that goes on running must not hide that ours has stopped.
    const tracking = fw2.read(KEEPALIVED).replace('track_script {', '$&\nuplink');
    fw2.write(KEEPALIVED, `vrrp_script uplink {\nscript /usr/bin/true\nuser root\n}\n${tracking}`);
    fw3.write(KEEPALIVED, fw3.read(KEEPALIVED).replace('global_defs {', '$&\nprocess_names'));
    for (const it of machines) install(it, '2.2');
    await Promise.all(machines.map((it) => it.systemctl('start', 'raftwalld')));
    await Promise.all(machines.map((it) => waitFor('its status', () => it.status())));
    await Promise.all(machines.map((it) => it.systemctl('start', 'keepalived')));
    await sleep(DETECTION_MS);
    await expectGreen(fw1);
    expectNoAlarm(machines);
    expect(await fw1.raftwall('status')).toMatch(/^advice .*from an earlier release/m);

    for (const it of machines) {
      install(it, '2.3');
      await it.systemctl('restart', 'keepalived');
    }
    await sleep(DETECTION_MS);
    const [moves, master] = [vipChanges(cluster), cluster.holder!.id];
    for (const it of machines.toSorted((a, b) => Number(b.id === master) - Number(a.id === master)))
      await repair(it, 'does not run the script alive_ready');
    await expectGreen(fw1);
    expect(moves).toEqual([]);
    expect(await fw1.raftwall('status')).not.toContain('earlier release');
    await expectDeadStandbyPassedOver(cluster, machines);
  });
});

it.each(['2.2', '2.3'] as const)(
  'a correct file that keepalived %s has not loaded is red until the printed command has run',
  (version) =>
    withMachines({ firewalls: 2 }, async (cluster) => {
      const [fw1, fw2] = [new Machine(cluster, 1), new Machine(cluster, 2)];
      for (const it of [fw1, fw2]) install(it, version);
      await fw1.raftwall('init', '--name', 'edge', ...fw1.own, ...VIPS);
      await fw2.raftwall('join', await fw1.token(), ...fw2.own);
      const correct = fw2.read(KEEPALIVED);
      for (const [loaded, message] of [
        [correct.replace(/track_file \{[^}]*\}/, ''), 'the running keepalived does not read'],
        [correct.replace(/script ".*/, 'script /usr/bin/true'), 'does not run the script'],
      ] as const) {
        const reloads = (): number =>
          fw2.read('run/keepalived.log').split('Reload complete').length;
        const before = reloads();
        fw2.write(KEEPALIVED, loaded);
        await fw2.systemctl('reload', 'keepalived');
        await expect.poll(reloads, patience).toBeGreaterThan(before);
        fw2.write(KEEPALIVED, correct);
        await repair(fw2, message);
        await expectGreen(fw1);
      }
    }),
);

it('the verdict stays red when raftwalld dies beside a keepalived that has disabled the script', () =>
  withCluster({}, async (cluster) => {
    const [fw1, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
    const file = fw3.keepalived.configure();
    writeFileSync(file, readFileSync(file, 'utf8').replace('/usr/bin/sh', '/bin/sh'));
    await fw3.keepalived.reload();
    const health = async (): Promise<string> =>
      JSON.stringify((await fw1.raftwall.status()).health);
    await expect.poll(health, patience).toContain('does not run the script');
    fw3.raftwall.signal('SIGKILL');
    await sleep(DETECTION_MS);
    expect(await health()).toMatch(/may lose sessions.*does not run the script/);
  }));

it('the firewalls of a lab do not share the PID file for BFD', () => {
  // Without an instance, keepalived holds the lock only for a moment, and a collision is rare.
  const bfdInstance = `bfd_instance uplink {\n  neighbor_ip ${plan.virtualRight}\n}\n`;
  const ownSetup = () => ({
    cluster: {},
    boot: () => Promise.resolve(),
    keepalivedConf: () => bfdInstance + existingFile,
  });
  return withMachines({ firewalls: 2, ownSetup }, async (cluster) => {
    const [fw1, fw2] = [cluster.firewall('fw1'), cluster.firewall('fw2')];
    fw1.startKeepalived();
    await fw1.keepalived.waitForState('MASTER');
    fw2.startKeepalived();
    await fw2.keepalived.waitForState('BACKUP');
    expect(fw1.keepalived.running).toBe(true);
  });
});

it('doctor warns of fast failover without CAP_SYS_RESOURCE, where a reload leaves keepalived no CPU time', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const fw1 = new Machine(cluster, 1);
    install(fw1, '2.3');
    rmSync(fw1.path('bin/keepalived'));
    const launcher = `#!/bin/sh\nexec setpriv --bounding-set -sys_resource "${programs['2.3']}" "$@"\n`;
    fw1.write('bin/keepalived', launcher, 0o755);
    const output = await fw1.raftwall(
      'init',
      '--name',
      'edge',
      ...fw1.own,
      ...VIPS,
      '--fast-failover',
    );
    expect(output).toContain('CAP_SYS_RESOURCE');
    await expect.poll(() => fw1.raftwall('status'), patience).toContain('CAP_SYS_RESOURCE');
    await fw1.systemctl('reload', 'keepalived');
    await expect.poll(() => fw1.read('run/keepalived.log'), patience).toMatch(/signal 9|died/);
  }));
