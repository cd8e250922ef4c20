import { beforeAll, expect, it } from 'vitest';
import { firewallAddresses, plan, steeredInterfaces } from '../../src/index.ts';
import { addresses, serveOn, trafficOf } from '../support/many-hosts.ts';
import { DebianSite, health, OWN_RULES, sharedRoots, startTraffic } from './debian-site.ts';
import { stepsOf } from './readme.ts';

const roots = sharedRoots();
const [install, ...setup] = stepsOf('README.md');
const APT = 'apt-get install -y --no-install-recommends';
const HOOK_TOOLS = `${APT} iputils-arping iputils-ping ndisc6 curl iptables ipset`;
const SETS = `${APT} ipset
  nft 'table inet portal { set paid { type ipv4_addr; }; }'
  ipset create banned hash:ip`;
const isWell = { sessionsSafe: true, problems: [] };

beforeAll(() => {
  for (const line of [install.script, HOOK_TOOLS, `${APT} arping`]) roots().download(line);
}, 300_000);

async function installed(count: number, more: string): Promise<DebianSite> {
  const site = await DebianSite.create(roots(), count);
  await site.take({ where: 'every', script: `${install.script}${OWN_RULES}\n${more}` });
  return site;
}

async function expectSetsFrom(site: DebianSite, name: string, address: string): Promise<void> {
  await site
    .on(name)
    .run(`nft add element inet portal paid '{ ${address} }'\nipset add banned ${address}`);
  for (const machine of site.machines.values()) {
    for (const list of ['nft list set inet portal paid', 'ipset list banned'])
      await expect.poll(() => machine.run(list), { interval: 300 }).toContain(address);
  }
}

it("steering and sets work with the system's own nft, ipset and keepalived, through a power loss", async () => {
  const site = await installed(3, SETS);
  const { hostA, hostB } = site.topology;
  for (const step of setup) await site.take(step);
  const sets = [{ nft: 'inet portal paid' }, { ipset: 'banned' }];
  const settings = { steering: steeredInterfaces, sets, replication: { default: 'sync' } };
  await site.on('fw1').run(`echo '${JSON.stringify(settings)}' | raftwall config apply -`);
  for (const machine of site.machines.values()) {
    await expect
      .poll(() => machine.run('raftwall status'), { interval: 500 })
      .toContain('fw1 33 %, fw2 33 %, fw3 33 %');
    await health(machine).toMatchObject(isWell);
  }

  // Requests reach a standby, and replies the MASTER.
  const master = await site.activeHolder();
  const standby = master === 'fw3' ? 2 : 3;
  await hostA.ip([`route replace default via ${firewallAddresses(standby).left}`]);
  const [servers, client] = [addresses('192.168.1.', 20), trafficOf(hostA)];
  await serveOn(hostB, servers);
  expect(await client('connect', servers, 100, 60)).toBe(0);
  const traffic = await startTraffic(site);
  await expectSetsFrom(site, master, '10.0.0.1');

  await site.powerOff(master);
  await traffic.expectAlive();
  await expectSetsFrom(site, await site.activeHolder(), '10.0.0.2');
  expect(await client('connect', servers, 100, 60)).toBe(0);
  await traffic.expectNoneLost();
}, 600_000);

const TAKEOVER = [
  `ip address replace ${plan.virtualLeft}/24 dev eth1`,
  `ip route replace 192.0.2.0/24 via ${plan.hostB}`,
  'ip neighbour flush dev eth1',
  `arping -U -c 1 -I eth1 ${plan.virtualLeft}`,
  `ping -c 1 ${plan.hostA}`,
  'ping -c 1 ::1',
  `ndisc6 -1 ${plan.hostA6} eth1`,
  'nft add table inet mine',
  'iptables-nft -A OUTPUT -p udp --dport 9 -j ACCEPT',
  'ipset -exist create mine hash:ip',
  'conntrack -L',
  'tc qdisc replace dev eth1 root pfifo',
  'curl --fail --unix-socket /run/raftwall/raftwall.sock http://localhost/healthz',
  'flock /run/raftwall/hook.lock timeout 5 logger taken',
];

it("the usual steps of a takeover work in a hook, in the unit's sandbox", async () => {
  const site = await installed(1, HOOK_TOOLS);
  const machine = site.on('fw1');
  await machine.run(`raftwall init --name edge --id fw1 --address 10.77.0.1
    echo 'failover: { hook: [/bin/sh, /etc/raftwall/hook] }' >>/etc/raftwall/raftwall.yaml`);
  const failuresOf = async (steps: readonly string[]): Promise<string> => {
    const lines = steps.map((it) => `out=$(${it} 2>&1) || echo "${it}: $out"`);
    return await machine.run(`cat >/etc/raftwall/hook <<'END'
      cd /run/raftwall && exec >running
      ${lines.join('\n')}
      mv running failures\nEND
      systemctl restart raftwalld
      timeout 30 sh -c 'until cat /run/raftwall/failures; do sleep 0.2; done'`);
  };
  expect.soft(await failuresOf(TAKEOVER)).toBe('');

  // Debian has a second program of this name.
  await machine.run(`${APT} arping`);
  expect.soft(await failuresOf([`arping -c 1 -i eth1 ${plan.hostA}`])).toBe('');

  await machine.run(`mkdir -p /etc/systemd/system/raftwalld.service.d
    printf '[Service]\\nReadWritePaths=/proc/sys/net\\n' >/etc/systemd/system/raftwalld.service.d/override.conf
    systemctl daemon-reload`);
  expect(await failuresOf(['sysctl -w net.ipv4.conf.eth1.proxy_arp=1'])).toBe('');
  expect(await machine.run('sysctl -n net.ipv4.conf.eth1.proxy_arp')).toBe('1\n');
});
