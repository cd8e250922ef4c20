import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { conntrackdPair, KEEPALIVED, SCRIPT, SYSCTLS } from './conntrackd-site.ts';
import { health, sharedRoots } from './debian-site.ts';

const roots = sharedRoots();
const stateOf = (it) =>
  it.run(`nft -s list ruleset; ${SYSCTLS}; stat -c '%a %G' ${KEEPALIVED}; cat ${KEEPALIVED}`);

it('trial, accept, a crash, abort and another crash lose no session, and leave the firewalls as they were', async () => {
  const site = await conntrackdPair(roots());
  const [fw1, fw2] = [() => site.on('fw1'), () => site.on('fw2')];
  const states = () => Promise.all([fw1(), fw2()].map(stateOf));
  const originals = await states();
  const loads = [await site.openSessions({ sessions: 40 })];
  const survivors = async (it, ms = 30_000) => (await it.mark().then(() => it.settle(ms))).survived;
  const expectAlive = async () => {
    for (const it of loads) expect(await survivors(it)).toBe(it.sessions);
    loads.push(await site.openSessions({ sessions: 10, echoPort: 7_100 + loads.length }));
  };
  const arrivals = await site.keepOpening({ perSecond: 2 });

  await fw1().run('raftwall init --trial --name edge --id fw1 --address 10.77.0.1');
  await site.take({ where: 'fw1', script: 'raftwall token create' });
  await site.take({ where: 'fw2', script: 'raftwall join --id fw2 --address 10.77.0.2' });
  for (const it of [fw1(), fw2()])
    await health(it).toMatchObject({ problems: [], summary: expect.stringContaining('trial') });
  await site.shutDown('fw2');
  await site.powerOn('fw2');
  expect(await fw2().run('journalctl -u raftwall-boot')).not.toContain('are dropped');
  await health(fw2()).toMatchObject({ problems: [] });
  expect(await states()).toEqual(originals);
  expect(await fw1().run('raftwall status --verbose')).not.toMatch(/failed|0 %/);
  await expect(fw1().run('raftwall drill')).rejects.toThrow(/trial accept/);
  expect(await fw1().run('raftwall verify')).toMatch(/^fw2 +not written in a trial +ok$/m);
  expect(await fw2().namespace.exec('conntrack', ['-L', '-s', plan.hostA])).toBe('');
  await expectAlive();

  for (const it of [fw1(), fw2()])
    await it.run(
      'nft insert rule ip testcase_nat postrouting oifname eth0 tcp dport 7099 masquerade',
    );
  await fw1().run('nft add rule ip testcase_filter forward udp dport 4711 accept');
  const masqueraded = await site.openSessions({ sessions: 20, echoPort: 7_099 });
  const text = await fw2().run('raftwall trial report');
  console.log(text);
  expect(text).toMatch(/masquerade.*udp dport 4711.*MiB.*keepalived.conf/is);
  expect(text.split('\n').length).toBeLessThanOrEqual(25);
  const { share } = JSON.parse(await fw1().run('raftwall trial report --json'));
  const listed = await fw1().namespace.exec('conntrack', [
    '-L',
    '-p',
    'tcp',
    '--dport',
    `${plan.arrivalsPort}`,
  ]);
  const plainSessions = 50 + listed.match(/ESTABLISHED/g).length;

  await expect(fw1().run('raftwall trial accept')).rejects.toThrow(/on fw2 first/);
  await fw2().run(`systemctl stop conntrackd; systemd-run -p RemainAfterExit=yes ${SCRIPT} backup`);
  const conntrackds = (it) => it.run('pgrep -cx conntrackd || true');
  await expect.poll(() => conntrackds(fw2())).toBe('1\n');
  for (const it of [fw2(), fw1()]) {
    await it.run('raftwall trial accept');
    expect(await conntrackds(it)).toBe('0\n');
  }
  expect(await fw2().run(SYSCTLS)).toContain('tcp_be_liberal = 1');
  expect(await site.activeHolder()).toBe('fw1');
  await loads[0].visit(5);
  const crashedAtMs = Date.now();
  await site.powerOff('fw1');
  await expectAlive();
  const { dead } = await arrivals.settle();
  // A crash loses the connections of its last milliseconds.
  expect(dead.filter((it) => Math.abs(it.establishedAtMs - crashedAtMs) > 200)).toEqual([]);
  const survived = plainSessions + (await survivors(masqueraded, 3_000));
  expect(Math.abs(survived / (plainSessions + 20) - share)).toBeLessThan(0.05);
  await masqueraded.close();

  await fw2().run('systemctl reload nftables');
  await site.powerOn('fw1');
  await health(fw1()).toMatchObject({ problems: [], sessionsSafe: true, carriers: ['fw1'] });
  await expect(fw2().run('raftwall trial abort')).rejects.toThrow(/on fw1 first/);
  await fw2().run('mv /etc/conntrackd /etc/raftwall/before-accept.json /root');
  await expect(fw1().run('raftwall trial abort')).rejects.toThrow(/fw2 cannot go back/);
  await fw2().run('mv /root/conntrackd /etc; mv /root/before-accept.json /etc/raftwall');
  await fw1().run('raftwall trial abort');
  const remedy = expect.stringMatching(/accept. on fw1.*abort. on fw2/);
  await health(fw2()).toMatchObject({
    planned: [{ kind: 'trial-step' }],
    problems: ['member-not-ready', 'settings-differ', 'sysctls-differ'].map((code) => ({
      code,
      remedy,
      inProgress: true,
    })),
  });
  await fw1().run('raftwall trial accept && systemctl is-enabled raftwalld');
  await health(fw1()).toMatchObject({ problems: [], sessionsSafe: true, carriers: ['fw1'] });
  for (const it of [fw1(), fw2()]) {
    await it.run('raftwall trial abort');
    await expectAlive();
  }
  const services = (it) =>
    it.run('for it in active enabled; do systemctl is-$it raftwalld conntrackd; done | xargs');
  for (const it of [fw1(), fw2()])
    await expect.poll(() => services(it)).toBe('inactive active disabled enabled\n');
  expect(await states()).toEqual(originals);
  await sleep(1_000);
  await site.powerOff('fw1');
  await expectAlive();
}, 600_000);
