import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { DebianSite, health, OWN_RULES, sharedRoots, startTraffic } from './debian-site.ts';
import { stepsOf } from './readme.ts';

const roots = sharedRoots();
const [install, init] = stepsOf('README.md');
const PACEMAKER =
  'apt-get install -y --no-install-recommends pacemaker pacemaker-cli-utils corosync resource-agents';
/** With `async`, a power loss may cost the connection of its last milliseconds. */
const SYNC = `echo 'replication: { default: sync }' >>/etc/raftwall/raftwall.yaml
  systemctl restart raftwalld
  raftwall status --wait-ready 60`;

beforeAll(() => {
  for (const line of [install.script, PACEMAKER]) roots().download(line);
}, 300_000);

async function installed(count) {
  const site = await DebianSite.create(roots(), count);
  await site.take({ where: 'every', script: install.script + OWN_RULES });
  return site;
}

async function join(site, name, through, flags = '') {
  await site.take({ where: through, script: 'raftwall token create' });
  await site.take({
    where: name,
    script: `raftwall join --id ${name} --address 10.77.0.${name.at(-1)} ${flags}`,
  });
}

const withProblem = (fields) => ({
  problems: expect.arrayContaining([expect.objectContaining(fields)]),
});

it.each(['', '--fast-failover'])(
  'a pair loses no session in crashes, a restart, a split, a replacement and its growth to three %s',
  async (flags) => {
    const site = await installed(4);
    const isSafe = (name) => health(site.on(name)).toMatchObject({ sessionsSafe: true });
    await site.on('fw1').run(`${init.script.split('\n')[0]} ${flags}\n${SYNC}`);
    await join(site, 'fw2', 'fw1');
    await health(site.on('fw2')).toMatchObject({
      severity: 'ok',
      problems: [],
      sessionsSafe: true,
    });
    const pairAdvice = /^advice +fw1 and fw2 are a pair/m;
    expect(await site.on('fw2').run('raftwall status --verbose')).toMatch(pairAdvice);
    expect(await site.on('fw2').run('raftwall status')).not.toMatch(pairAdvice);
    const traffic = await startTraffic(site);
    const otherOf = (name) => (name === 'fw1' ? 'fw2' : 'fw1');

    const first = await site.activeHolder();
    for (const name of [first, otherOf(first)]) {
      await site.powerOff(name);
      await traffic.expectAlive();
      await site.powerOn(name);
      await isSafe(name);
    }
    for (const name of ['fw1', 'fw2']) {
      await site.on(name).run(`${install.script.trim()} --reinstall\nsystemctl restart raftwalld`);
      await isSafe(name);
    }

    await sleep(3_000);
    const master = await site.activeHolder();
    await site.topology.setLink(1, 'members', 'down');
    await sleep(8_000);
    await site.topology.setLink(1, 'members', 'up');
    await isSafe(otherOf(master));
    expect(await site.activeHolder()).toBe(master);

    const left = otherOf(master);
    const survivor = site.on(left);
    const pid = () => survivor.run('systemctl show --value -p MainPID raftwalld');
    const before = await pid();
    await site.powerOff(master);
    const command = `raftwall members remove ${master}`;
    await health(survivor).toMatchObject(
      withProblem({ remedy: expect.stringContaining(`${command} --force`) }),
    );
    const { commitIndex } = await survivor.status();
    await expect(survivor.run(command)).rejects.toThrow(/add --force/);
    expect(await survivor.status()).toMatchObject({ commitIndex, quorum: false });
    await survivor.run(`${command} --force`);

    await site.powerOn(master);
    await health(site.on(master)).toMatchObject(
      withProblem({ message: expect.stringMatching(/generation|recover/) }),
    );
    await sleep(8_000);
    const returned = await site.on(master).run('raftwall status || true');
    expect([
      returned.includes('must join again'),
      returned.includes(`remove ${left} --force`),
    ]).toEqual([true, false]);
    expect(await site.on(master).status()).toMatchObject({
      ready: false,
      vrrp: { state: 'BACKUP' },
    });
    await site.powerOff(master);

    await join(site, 'fw3', left);
    await isSafe('fw3');
    await join(site, 'fw4', 'fw3');
    await isSafe('fw4');
    expect(await pid()).toBe(before);
    const priorities = (await survivor.status()).members.map(
      (it) => it.vrrpPriorities.default.ready,
    );
    expect(new Set(priorities).size).toBe(flags ? 3 : 1);
    await site.powerOff(left);
    await traffic.expectAlive();
    await traffic.expectNoneLost();
  },
  600_000,
);

const COROSYNC = `cat >/etc/corosync/corosync.conf <<END
${[
  'totem {',
  'version: 2',
  'cluster_name: edge',
  'token: 2000',
  '}',
  'quorum {',
  'provider: corosync_votequorum',
  '}',
  'nodelist {',
  ...[1, 2, 3].flatMap((n) => [
    'node {',
    `name: fw${n}`,
    `nodeid: ${n}`,
    `ring0_addr: 10.77.0.${n}`,
    '}',
  ]),
  '}',
].join('\n')}
END
systemctl stop pacemaker corosync
rm -f /var/lib/pacemaker/cib/*
systemctl start corosync pacemaker`;

const vip = (id, ip) => `<primitive id="${id}" class="ocf" provider="heartbeat" type="IPaddr2">
  <instance_attributes id="${id}-set"><nvpair id="${id}-ip" name="ip" value="${ip}"/></instance_attributes>
  <meta_attributes id="${id}-meta"><nvpair id="${id}-sticky" name="resource-stickiness" value="1"/></meta_attributes></primitive>`;
const RESOURCES = `until crm_attribute --name stonith-enabled --update false; do sleep 1; done
cibadmin --create --scope resources --xml-text '<group id="vips">${vip('outside', plan.virtualRight)}${vip('inside', plan.virtualLeft)}</group>'`;

it('as the guide sets it up, Pacemaker follows the active node through a transfer, a drain, a stop, a power loss and a dead daemon', async () => {
  const site = await installed(3);
  const [fw1, fw2, fw3] = site.machines.values();
  const carries = (name) => health(fw2).toMatchObject({ carriers: [name], sessionsSafe: true });
  await site.take({ where: 'every', script: `${PACEMAKER}\n${COROSYNC}` });
  await fw1.run(`raftwall init --name edge --id fw1 --address 10.77.0.1\n${SYNC}`);
  for (const name of ['fw2', 'fw3']) await join(site, name, 'fw1');
  await fw1.run(
    `until crmadmin --dc_lookup --timeout 2 | grep -q fw; do sleep 1; done\n${RESOURCES}`,
  );
  for (const step of stepsOf('docs/operations/failover-managers.md')) await site.take(step);
  await carries(await site.activeHolder());
  const traffic = await startTraffic(site);
  for (const name of ['fw2', 'fw3']) {
    await fw1.run(`raftwall transfer ${name}`);
    await carries(name);
  }

  await fw3.run('raftwall drain');
  expect(await fw3.run('ip -br address')).not.toContain(plan.virtualLeft);
  await fw3.run('raftwall undrain\nraftwall status --wait-ready 60');
  const stopped = site.on(await site.activeHolder());
  expect(await stopped.run('systemctl stop raftwalld\nip -br address')).not.toContain(
    plan.virtualLeft,
  );
  await stopped.run(
    'systemctl start raftwalld\nraftwall status --wait-ready 60\nraftwall transfer fw2',
  );
  await carries('fw2');

  // Pacemaker decides by itself.
  await fw1.run('crm_resource --move --resource vips --node fw3');
  await carries('fw3');
  expect(await fw2.status()).toMatchObject({ active: 'fw2' });
  await fw1.run('crm_resource --clear --resource vips');
  await carries('fw2');

  await fw1.run('chmod a-x /usr/local/bin/raftwall-hook\nraftwall transfer fw1 --force');
  await health(fw2).toMatchObject(withProblem({ code: 'failover-hook-failed', member: 'fw1' }));
  await fw1.run('chmod a+x /usr/local/bin/raftwall-hook');
  await carries('fw1');

  await site.powerOff('fw1');
  await site.activeHolder();
  await traffic.expectAlive();
  await traffic.expectNoneLost();

  // Connections that open through a firewall without a daemon are not replicated, so this comes last.
  await site.powerOn('fw1');
  await site.on('fw1').run('raftwall status --wait-ready 60\nraftwall transfer fw3');
  await carries('fw3');
  await fw3.run('systemctl kill --signal=KILL raftwalld\nsystemctl stop raftwalld');
  await expect.poll(() => fw3.run('ip -br address')).not.toContain(plan.virtualLeft);
  await traffic.expectAlive();
}, 600_000);
