import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import {
  bootFindings,
  END_INDIRECT_START,
  expectStates,
  START_INDIRECTLY,
} from './boot-services.ts';
import { health, sharedRoots } from './debian-site.ts';
import { stepsOf } from './readme.ts';
import { prefixOf, programs } from './stock-programs.ts';
import {
  createCluster,
  expectNoChange,
  onBoth,
  startSessions,
  stockPair,
  watchRoutes,
} from './stock-site.ts';

const roots = sharedRoots();
const [install] = stepsOf('README.md');
const tablesOf = (machine) => machine.namespace.exec('nft', ['list', 'tables']);
const restoresOf = async (machine) =>
  (await machine.run('raftwall failovers')).match(/restored from disk/g)?.length ?? 0;

async function expectCleanBoot(machine) {
  const verdict = await machine.run('systemd-analyze verify --man=no default.target 2>&1 || true');
  expect(verdict).not.toMatch(/cycle|raftwall/);
  expect(await machine.run('journalctl -b _PID=1')).not.toMatch(/ordering cycle|raftwall.*Failed/);
  expect(await tablesOf(machine)).not.toContain('guard');
}

async function expectRouteAfterRestore(machine, learnedAtMs) {
  const line = await machine.run(
    "journalctl -b -o short-unix -u raftwalld | grep -m1 'were restored'",
  );
  await expect
    .poll(learnedAtMs, { timeout: 60_000 })
    .toBeGreaterThan(1_000 * Number.parseFloat(line));
}

it.each([
  'systemd-networkd, nftables, FRR',
  'ifupdown, netfilter-persistent, BIRD',
  'NetworkManager, firewalld',
  'systemd-networkd, Shorewall, FRR',
])(
  'with %s: the installation changes nothing, and sessions survive a power cut and a reboot of both',
  async (list) => {
    const names = list.split(', ');
    const site = await stockPair(roots(), names);
    await onBoth((name) => expectNoChange(site.on(name), install.script));
    await createCluster(site);
    expect(await bootFindings(site.on('fw1'))).toEqual({
      text: expect.stringMatching(new RegExp(`^these start at boot: ${names[1]}, .*$`, 'i')),
      remedies: [],
    });
    const routes = names.some((it) => programs[it].announces) ? await watchRoutes(site) : null;
    const sessions = await startSessions(site);
    const outages = {
      'a reboot': () => onBoth((name) => site.shutDown(name)),
      'a power cut': () => onBoth((name) => site.powerOff(name)),
      'a reboot with the MASTER last': async () => {
        const order = (await site.activeHolder()) === 'fw1' ? ['fw2', 'fw1'] : ['fw1', 'fw2'];
        for (const name of order) await site.shutDown(name);
      },
    };
    for (const [what, stopBoth] of Object.entries(outages)) {
      const restoresBefore = await restoresOf(site.on('fw1'));
      await sessions.expectToSurvive(what, async () => {
        await stopBoth();
        await onBoth((name) => site.powerOn(name));
        await onBoth((name) => expectCleanBoot(site.on(name)));
        await health(site.on('fw1')).toMatchObject({ severity: 'ok', sessionsSafe: true });
      });
      // Firewalls that boot together may each be MASTER for a moment, and the history lists both.
      expect(await restoresOf(site.on('fw1')), what).toBeGreaterThan(restoresBefore);
      if (routes !== null)
        await onBoth((name, index) =>
          expectRouteAfterRestore(site.on(name), () => routes.get(prefixOf(index))),
        );
    }
  },
  900_000,
);

it('a firewall boots alone with a dead member link, and forwards even if raftwalld cannot start', async () => {
  const site = await stockPair(roots(), ['NetworkManager', 'nftables']);
  await site.take(install);
  await createCluster(site);
  const sessions = await startSessions(site);
  await sessions.expectToSurvive('a boot without the peer', async () => {
    await onBoth((name) => site.powerOff(name));
    await site.powerOn('fw1', 'members');
    expect(await site.on('fw1').run('ip address')).not.toContain('10.77.0.1');
    expect((await site.on('fw1').status()).restore).toMatchObject({ outcome: 'restored' });
  });
  await site.topology.setLink(1, 'members', 'up');
  await site.powerOn('fw2');
  await health(site.on('fw1')).toMatchObject({ severity: 'ok', sessionsSafe: true });

  await site.on('fw1').run('systemctl restart raftwall-boot raftwall-shutdown');
  expect(await tablesOf(site.on('fw1')), 'outside a boot or a shutdown').not.toContain('guard');
  expect(await site.on('fw1').run('sysctl -n net.ipv4.ip_forward')).toBe('1\n');

  await site.on('fw1').run('echo "no: such key" >>/etc/raftwall/raftwall.yaml');
  await onBoth((name) => site.powerOff(name));
  await site.powerOn('fw1');
  expect(await site.on('fw1').run('journalctl -b -u raftwall-boot')).toContain('are dropped until');
  expect(await tablesOf(site.on('fw1')), 'after a failed start').not.toContain('guard');
  await expect.poll(() => site.on('fw1').run('ip address')).toContain(plan.virtualLeft);
  await site.openSessions({ sessions: 5, echoPort: 7_078 });
}, 900_000);

it('drain and doctor predict which services start after a reboot', async () => {
  const site = await stockPair(roots(), ['ifupdown', 'nftables']);
  await site.take(install);
  await createCluster(site);
  const fw1 = () => site.on('fw1');
  const reboot = () => site.shutDown('fw1').then(() => site.powerOn('fw1'));
  const services = 'nftables keepalived raftwalld raftwall-boot raftwall-shutdown';
  const approval = [
    'drained: this node takes no traffic until `raftwall undrain` or a restart',
    'ok     fw2 carries the traffic.',
    `ok     These services start at boot: ${services.replaceAll(' ', ', ')}.`,
    'note   No other firewall can take over until fw1 is back.',
    'fw1 can be rebooted now.\n',
  ].join('\n');
  const sessions = await site.openSessions({ sessions: 5 });
  expect.soft(await fw1().run('raftwall drain')).toBe(approval);

  await fw1().run('systemctl disable nftables keepalived\nsystemctl mask keepalived raftwall-boot');
  const { remedies } = await bootFindings(fw1());
  expect
    .soft(remedies)
    .toEqual([
      'systemctl enable nftables',
      'systemctl unmask keepalived && systemctl enable keepalived',
      'systemctl unmask raftwall-boot',
    ]);
  await fw1().run(remedies.join('\n'));
  expect.soft(await fw1().run('raftwall drain'), 'after the remedies').toBe(approval);

  await fw1().run(START_INDIRECTLY);
  expect.soft(await fw1().run('raftwall drain'), 'started indirectly').toBe(approval);
  await reboot();
  await expectStates(fw1(), services, 'active');
  await health(fw1()).toMatchObject({ sessionsSafe: true });

  await fw1().run(`${END_INDIRECT_START}
    systemctl disable raftwalld
    systemctl enable --runtime keepalived`);
  expect
    .soft(await fw1().run('raftwall drain'))
    .toMatch(
      /back.\nstop +nftables .*\nstop +keepalived .*\nstop +raftwalld .*\nDo not reboot fw1/,
    );

  await fw1().run("echo 'pre-up nft -f /etc/nftables.conf' >>/etc/network/interfaces");
  expect.soft(await bootFindings(fw1())).toEqual({
    text: expect.stringContaining('Check that /etc/network/interfaces loads the rules.'),
    remedies: ['systemctl enable keepalived', 'systemctl enable raftwalld'],
  });
  await reboot();
  await expectStates(fw1(), services, 'inactive');
  expect(await tablesOf(fw1())).toContain('table ip site');
  await sessions.assertSurvival();

  expect(await site.on('fw2').run('unshare --net raftwall doctor || true')).toContain(
    'systemd does not run here',
  );
}, 900_000);

it('the upgrade from a package with a file in sysctl.d, as 0.4.0 has, changes nothing', async () => {
  const machine = (await stockPair(roots(), ['systemd-networkd', 'nftables'])).on('fw1');
  await machine.run(`install -D /dev/null old/usr/lib/sysctl.d/60-raftwall.conf; mkdir old/DEBIAN
    printf 'Package: raftwall\\nVersion: 0.4.0\\nArchitecture: all\\nDescription: old\\n' >old/DEBIAN/control
    dpkg-deb --build old old.deb; dpkg --install old.deb`);
  await expectNoChange(machine, install.script);
  await expect
    .poll(() => machine.run('systemctl show -P LoadState systemd-sysctl'))
    .toBe('loaded\n');
});
