import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan, Traffic } from '../../src/index.ts';
import { stepsOf } from './readme.ts';
import { health, OWN_RULES, Site, sharedRoots } from './site.ts';

/** The lab configures the links itself. ifupdown takes them down at this point of a shutdown, before nftables.service flushes the rules. */
const NETWORKING = `cat >/etc/systemd/system/links.service <<END
[Unit]
After=nftables.service
Before=raftwalld.service keepalived.service
[Service]
RemainAfterExit=yes
ExecStop=ip link set eth0 down
ExecStop=ip link set eth1 down
[Install]
WantedBy=multi-user.target
END
systemctl enable --now links`;
const roots = sharedRoots();

it('sessions survive clean reboots of both firewalls, with SNAT and with masquerade to a VIP', async () => {
  const [install, ...steps] = stepsOf('README.md');
  roots().download(install.script);
  const site = await Site.create(roots(), 2);
  const { hostA: a, hostB: b } = site.topology;
  // The only address in the second server's network is a VIP, so masquerade takes that.
  const [vip, server] = ['203.0.113.1', '203.0.113.3'];
  await b.ip([`address add ${server}/24 dev eth0`]);
  const nat = `s/snat to \\S*/ip daddr ${plan.hostB} & fully-random; ip daddr ${server} masquerade fully-random/`;
  const rules = OWN_RULES.replace('\n', `\nsed -i '${nat}' /etc/nftables.conf\n`);
  await site.take({ where: 'every', script: `${install.script}\n${rules}\n${NETWORKING}` });
  for (const { where, script } of steps.slice(0, 2))
    await site.take({ where, script: script.replace('--vip', `--vip ${vip}/24%eth0 --vip`) });
  await health(site.on('fw1')).toMatchObject({ sessionsSafe: true });
  const loads = [
    await Traffic.open({ a, b }, { sessions: 25 }),
    await Traffic.open({ a, b }, { sessions: 25, host: server, echoPort: 7_077 }),
  ];
  // Together, and then the MASTER last, when it has no quorum.
  for (const isTogether of [true, false]) {
    for (const it of loads) await it.openIdle(20, 20);
    await sleep(3_000);
    for (const it of loads) await it.stopOpening();
    const order = (await site.activeHolder()) === 'fw1' ? ['fw2', 'fw1'] : ['fw1', 'fw2'];
    if (isTogether) await Promise.all(order.map((it) => site.shutDown(it)));
    else for (const it of order) await site.shutDown(it);
    await Promise.all(order.map((it) => site.powerOn(it)));
    await health(site.on('fw1')).toMatchObject({ severity: 'ok', sessionsSafe: true });
    for (const it of loads) {
      await it.mark();
      const { survived, faults } = await it.settle(60_000);
      expect([survived, faults], it === loads[0] ? 'SNAT' : 'masquerade').toEqual([25, {}]);
      expect(await it.probe()).toMatchObject({ established: 20, dead: 0 });
    }
  }
  expect(
    (await site.on('fw1').run('raftwall failovers')).match(/restored from disk/g),
  ).toHaveLength(2);
}, 600_000);
