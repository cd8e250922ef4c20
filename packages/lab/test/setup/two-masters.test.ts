import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { parseDocument } from 'yaml';
import { type Namespace, plan, Traffic, waitFor } from '../../src/index.ts';
import { sharedCluster } from '../support/with-cluster.ts';
import { Machine } from './machine.ts';

const CONFIG = 'etc/raftwall/raftwall.yaml';
const HOST2 = '192.168.2.3';
/** The second VIP has no prefix length, so its network is known only from the interface. */
const lans = [
  { device: 'eth1', network: '192.168.0.0/24', vip: '192.168.0.100/24', nat: plan.virtualRight },
  { device: 'eth3', network: '192.168.2.0/24', vip: '192.168.2.100', nat: plan.virtualRight2 },
];
const rules = [
  '-F',
  '-t nat -F',
  '-A FORWARD -m state --state ESTABLISHED,RELATED -j ACCEPT',
  '-A FORWARD ! -i eth0 -p tcp --syn -j ACCEPT',
  ...lans.map((it) => `-t nat -A POSTROUTING -s ${it.network} -o eth0 -j SNAT --to ${it.nat}`),
];

function conf(own: number): string {
  const groups = lans.map(({ device, vip, nat }, n) => {
    const instance = (name: string, link: string, address: string) => `vrrp_instance ${name}${n} {
  interface ${link}
  version 3
  advert_int 0.3
  virtual_router_id 6${n}
  priority ${n === own ? 150 : 100}
  virtual_ipaddress {
    ${address}
  }
}
`;
    const group = `vrrp_sync_group G${n} {\n  group {\n    LAN${n}\n    WAN${n}\n  }\n}\n`;
    return group + instance('LAN', device, vip) + instance('WAN', 'eth0', `${nat}/24`);
  });
  return groups.join('');
}

let machines: Machine[];
let host2: Namespace;
const onAll = (work: (it: Machine) => Promise<unknown>) => Promise.all(machines.map(work));
const iptables = (rule: string) => onAll((it) => it.namespace.exec('iptables', rule.split(' ')));
const health = async () => (await machines[0].status()).health;
const expectGreen = () =>
  expect
    .poll(health, { interval: 500 })
    .toMatchObject({ problems: [], sessionsSafe: true, carriers: ['fw1', 'fw2'] });

async function repair(code: string, remedy: () => Promise<unknown>): Promise<void> {
  const codes = async () => (await health()).problems.map((it) => it.code);
  await expect.poll(codes, { interval: 500, timeout: 60_000 }).toContain(code);
  await remedy();
  await expectGreen();
}

async function restartWith(selectsLans: boolean, asymmetric: boolean): Promise<void> {
  for (const it of machines) {
    const config = parseDocument(it.read(CONFIG));
    config.setIn(['replication', 'asymmetric'], asymmetric);
    for (const [n, { vip, nat, network }] of lans.entries()) {
      const prefixes = [vip.split('/')[0], nat, ...(selectsLans ? [network] : [])];
      config.setIn(['vrrp', 'groups', n, 'select', 'prefixes'], prefixes);
    }
    it.write(CONFIG, config.toString());
  }
  await onAll((it) => it.systemctl('stop', 'raftwalld'));
  await onAll((it) => it.systemctl('start', 'raftwalld'));
}

const step = sharedCluster({ firewalls: 2 }, async (cluster) => {
  machines = [1, 2].map((n) => new Machine(cluster, n));
  host2 = await cluster.topology.addSecondHost();
  await host2.ip([
    'address flush dev eth0',
    `address add ${HOST2}/24 dev eth0`,
    'route replace default via 192.168.2.100',
  ]);
  for (const [n, it] of machines.entries()) {
    await it.namespace.ip([
      'link add eth3 link eth1 up type macvlan',
      `address add 192.168.2.1${n}/24 dev eth3`,
    ]);
    it.write('etc/keepalived/keepalived.conf', conf(n));
    await it.systemctl('start', 'keepalived');
  }
  for (const rule of rules) await iptables(rule);
  for (const [n, { namespace }] of machines.entries())
    await waitFor(
      'it is MASTER',
      async () => (await namespace.exec('ip', ['address'])).includes(lans[n].nat) || null,
    );
});

let between: Traffic;

step('after init and join, connections open between the LANs of two MASTERs', async (cluster) => {
  const [fw1, fw2] = machines;
  await fw1.raftwall('init', '--name', 'edge', ...fw1.own);
  await fw2.raftwall('join', await fw1.token(), ...fw2.own);
  await expectGreen();
  between = await Traffic.open(
    { a: cluster.topology.hostA, b: host2 },
    { host: HOST2, sessions: 0 },
  );
  await between.openIdle(100, 100);
  await sleep(1_900);
  expect(await between.probe()).toMatchObject({ established: 100, dead: 0 });
  await expectGreen();
});

step('one NAT address for both LANs is an overlap', async () => {
  const rule = `POSTROUTING -o eth0 -j SNAT --to ${plan.virtualRight}`;
  await iptables(`-t nat -I ${rule}`);
  await repair('nat-ports-overlap', () => iptables(`-t nat -D ${rule}`));
});

step('groups that select only their VIPs, as from release 0.3.0, are reported', async () => {
  await restartWith(false, false);
  await between.openIdle(5, 300);
  await repair('asymmetric-ungrouped', async () => {
    await between.stopOpening();
    await restartWith(true, true);
  });
});

step('sessions between the LANs and to the WAN survive a power loss', async (cluster) => {
  const { hostA, hostB } = cluster.topology;
  const all = [
    await Traffic.open({ a: hostA, b: host2 }, { host: HOST2, sessions: 50, echoPort: 7001 }),
    await Traffic.open({ a: host2, b: hostA }, { host: plan.hostA, sessions: 50 }),
    await cluster.openSessions({ sessions: 50 }),
    await Traffic.open({ a: host2, b: hostB }, { sessions: 50, echoPort: 7001 }),
  ];
  await expectGreen();
  await cluster.firewall('fw1').powerLoss();
  for (const it of all) {
    await it.assertSurvival();
  }
});
