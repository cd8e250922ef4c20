import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { health, sharedRoots, startTraffic } from './debian-site.ts';
import { blankSite, Playbook } from './playbook.ts';
import { stepsOf } from './readme.ts';

const roots = sharedRoots();
const CONF = '/etc/keepalived/keepalived.conf';

async function expectFlowsFirst(machine) {
  const threads = await machine.run(
    'ps -L -o comm,ni -p "$(systemctl show --value -p MainPID raftwalld)"',
  );
  expect(threads).toMatch(/raftwalld +-15.*raftwall-data +-20.*raftwall-sets +-15/s);
}

async function expectLiveSettings(site) {
  const [fw1, fw2, fw3] = site.machines.values();
  const state = () =>
    site.take({
      where: 'every',
      script: 'systemctl show -p MainPID raftwalld\nraftwall activations',
    });
  const before = await state();
  const [rules, vip] = stepsOf('docs/operations/settings.md');
  expect((await site.take(rules))[0]).toMatch(
    /\+ .*- 5432.*Revision 2 is committed, and in force on fw1, fw2, fw3/s,
  );
  await site.take({
    where: 'every',
    script: `sed -i '/192.168.1.100/{p;s/1\\.100/1.101/}' ${CONF}\nsystemctl reload keepalived`,
  });
  await site.take(vip);
  expect(await fw3.run('raftwall config\nraftwall keepalived-config')).toMatch(
    /192.168.1.101.*5432.*192.168.1.101/s,
  );
  await fw2.run(`echo 'sets: [{ nft: inet portal paid }]' | raftwall config apply -
    nft add element inet portal paid '{ 10.0.0.1 }'`);
  await expect.poll(() => fw1.run('nft list set inet portal paid')).toContain('10.0.0.1');
  await expectFlowsFirst(fw1);
  await health(fw3).toMatchObject({ problems: [], sessionsSafe: true });
  expect(await state()).toEqual(before);
}

async function expectLastingDrain(site) {
  await site.on('fw1').run('raftwall drain --persistent');
  await site.powerOff('fw1');
  const fw2 = site.on('fw2');
  const token = /^rw1\.\S+/m.exec(await fw2.run('raftwall token create'))[0];
  expect(await fw2.run('raftwall bugreport report.tar.gz')).toMatch(/from fw2, fw3.*lacks fw1/s);
  expect(
    await fw2.run(
      'tar -xzOf report.tar.gz bugreport/fw3/keepalived.conf bugreport/fw3/ruleset.txt bugreport/fw3/log.jsonl bugreport/journal.txt',
    ),
  ).toMatch(/systemd.*The node is up.*set paid.*vrrp_instance/s);
  expect(
    await fw2.run(`tar -xzOf report.tar.gz | grep -cF -e 'PRIVATE KEY' -e '${token}' || true`),
  ).toBe('0\n');
  await site.powerOn('fw1');
  await sleep(6_000);
  const fw1 = site.on('fw1');
  expect(await fw1.status()).toMatchObject({
    quorum: true,
    notReadyReason: expect.stringContaining('drained'),
    vrrp: { state: 'BACKUP' },
  });
  expect(
    await fw1.run(
      'raftwall undrain\nsystemctl restart raftwalld\nraftwall status --wait-ready 60\nnft list set inet portal paid',
    ),
  ).toContain('{ 10.0.0.1 }');
  await expectFlowsFirst(fw1);
}

it('Ansible sets a cluster up, and no session is lost in changes of settings, a lasting drain and the removal of raftwall', async () => {
  const site = await blankSite(roots(), 3);
  const playbook = new Playbook(site);
  playbook.addHost('fw3', 130);
  for (const it of Object.values(playbook.hosts)) it.vrrp_priority = 100;
  await playbook.expectSuccess();
  await site.take({
    where: 'every',
    script: `echo 'table inet portal { set paid { type ipv4_addr; }; }' >>/etc/nftables.conf
    systemctl reload nftables`,
  });
  await site
    .on('fw1')
    .run(
      `echo 'replication: { rules: [{ match: { protocols: [tcp], ports: [22] }, mode: sync }] }' | raftwall config apply -`,
    );
  await health(site.on('fw1')).toMatchObject({ problems: [], sessionsSafe: true });
  const traffic = await startTraffic(site);
  await expectLiveSettings(site);
  await expectLastingDrain(site);
  await traffic.expectAlive();

  await site.on('fw1').run('raftwall transfer fw1');
  for (const name of ['fw1', 'fw2', 'fw3']) {
    const machine = site.on(name);
    await machine.run('raftwall leave');
    await machine.run('test ! -e /etc/keepalived/raftwall\nkeepalived -t');
    expect(await machine.run('systemctl is-active raftwalld keepalived || true')).toBe(
      `inactive\n${name === 'fw3' ? 'active' : 'inactive'}\n`,
    );
    if (name === 'fw1') await health(site.on('fw2')).toMatchObject({ sessionsSafe: true });
  }
  // As after the README's command, which installs it as a recommendation.
  await site
    .on('fw3')
    .run(
      'apt-mark auto keepalived\napt-get purge -y --autoremove raftwall\napt-get autoremove -y\nsystemctl is-active keepalived',
    );
  await traffic.expectAlive();
  await traffic.expectNoneLost();
}, 900_000);
