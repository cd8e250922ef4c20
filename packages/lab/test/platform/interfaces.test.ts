import { expect, it } from 'vitest';
import { AdminClient, NodeTransport } from '../../../admin-api/src/client/index.ts';
import { Arrivals, type Cluster, plan, routeOver, waitFor } from '../../src/index.ts';
import { Machine } from '../setup/machine.ts';
import { addresses, trafficOf } from '../support/many-hosts.ts';
import { withMachines } from '../support/with-cluster.ts';

// These need the modules of a distribution's kernel. They are sized for an emulated CPU: a pair, slow adverts, little traffic.

const SESSIONS = 20;
const CONF = 'etc/keepalived/keepalived.conf';
const CONFIG = 'etc/raftwall/raftwall.yaml';
const [inside, outside] = ['bond0.10', 'bond0.20'];
const slowly = { timeout: 90_000, interval: 1_000 };

const instance = (name, id, device, vip) => `vrrp_instance ${name} {
  state BACKUP
  interface ${device}
  virtual_router_id ${id}
  advert_int 1
  virtual_ipaddress {
    ${vip}/24
  }
}
`;

/** Only a SYN opens a connection, so a session goes on only if its entry was replicated. */
const RULES = `flush ruleset
table ip site {
  chain forward { type filter hook forward priority filter; policy drop;
    ct state established,related accept; ip saddr ${plan.hostA} tcp flags == syn accept; }
  chain source { type nat hook postrouting priority srcnat;
    oifname "${outside}" ct original ip daddr ${plan.hostB} snat to ${plan.virtualRight} random; }
}`;

/** Runs `init` and `join` on a pair that has its own keepalived.conf. */
async function setUp(cluster: Cluster, more = '') {
  const machines = [1, 2].map((index) => new Machine(cluster, index));
  for (const machine of machines) {
    await machine.namespace.exec('nft', [RULES]);
    machine.write(
      CONF,
      `global_defs {\n}\nvrrp_sync_group G1 {\n  group {\n    LAN\n    WAN\n  }\n}\n${instance('LAN', 1, inside, plan.virtualLeft)}${instance('WAN', 2, outside, plan.virtualRight)}${more}`,
    );
  }
  const [first, second] = machines;
  await first.raftwall('init', '--name', 'edge', ...first.own, '--no-start');
  // On an emulated CPU, one turn of the daemon's loop can outlast the default election timeout.
  const config = first.read(CONFIG).replace(/^ +timing: .*\n/m, '');
  first.write(CONFIG, config.replace(/^cluster:$/m, '$&\n  timing: slow'));
  for (const unit of ['raftwalld', 'keepalived']) await first.systemctl('start', unit);
  await first.raftwall('status', '--wait-ready', '120');
  await second.raftwall('join', await first.token(), ...second.own);
  return machines;
}

const clientOf = (machine) =>
  new AdminClient(new NodeTransport({ socketPath: machine.path('run/raftwall/raftwall.sock') }));
const healthOf = (machine) =>
  expect.poll(async () => (await clientOf(machine).status()).health, slowly);

/** The verdict is green, and the sessions survive `disturb` and then the MASTER's power loss. */
async function expectSurvival(
  cluster: Cluster,
  machine,
  { host = plan.hostB, disturb = null } = {},
) {
  await waitFor('a firewall has the VIPs', () => cluster.holder);
  const traffic = await cluster.openSessions({ sessions: SESSIONS, intervalMs: 500, host });
  const targets = [{ host, port: plan.arrivalsPort }];
  const arrivals = await cluster.keepOpening({ targets, perSecond: 1 });
  await disturb?.(cluster.holder);
  await healthOf(machine).toMatchObject({ sessionsSafe: true, problems: [] });
  const loser = cluster.holder;
  const crashMs = Date.now();
  await loser.powerLoss();
  const goneMs = Date.now();
  await cluster.waitTakeover(loser);
  await traffic.assertSurvival();
  // IPVS sends a connection after its third packet, in batches of up to 3 s.
  const youngMs = host === plan.hostB ? 1_000 : 5_000;
  const { dead } = await arrivals.settle();
  expect(dead.filter(({ establishedAtMs: at }) => at < crashMs - youngMs || at > goneMs)).toEqual(
    [],
  );
}

const onPair = (name, scenario) =>
  it(name, { timeout: 480_000 }, () => withMachines({ firewalls: 2 }, scenario));

/** Moves both networks to VLANs, and gives each firewall a bond of the ports `pa` and `pb`. @returns the switch */
async function wireBonds({ topology, firewalls }: Cluster) {
  const trunk = await topology.addWitness(9);
  await trunk.ip(['link add trunk up type bridge forward_delay 0 mcast_snooping 0']);
  const plug = ({ name }, port, device) =>
    trunk.ip([`link add ${port} up master trunk type veth peer name ${device} netns ${name}`]);
  const vlan = (parent, id, address) => [
    `link add link ${parent} name ${parent}.${id} up type vlan id ${id}`,
    `address add ${address}/24 dev ${parent}.${id}`,
  ];
  for (const [host, id, address, gateway] of [
    [topology.hostA, 10, plan.hostA, plan.virtualLeft],
    [topology.hostB, 20, plan.hostB, plan.virtualRight],
  ]) {
    await plug(host, `host${id}`, 'port');
    await host.ip([
      'link del eth0',
      'link set port up',
      ...vlan('port', id, address),
      `route add default via ${gateway}`,
    ]);
  }
  for (const firewall of firewalls) {
    const { namespace, id, index } = firewall;
    for (const port of ['pa', 'pb']) await plug(namespace, id + port, port);
    await namespace.ip([
      ...['address flush dev eth0', 'address flush dev eth1'],
      'link add bond0 up type bond mode active-backup miimon 100',
      ...['link set pa master bond0', 'link set pb master bond0'],
      ...vlan('bond0', 10, `192.168.0.1${index}`),
      ...vlan('bond0', 20, `192.168.1.1${index}`),
    ]);
    const powerLoss = firewall.powerLoss.bind(firewall);
    firewall.powerLoss = () => trunk.ip([`link del ${id}pa`, `link del ${id}pb`]).then(powerLoss);
  }
  return trunk;
}

onPair(
  'VLANs on a bond, in a VRF: sessions survive a lost port and a power loss',
  async (cluster) => {
    const trunk = await wireBonds(cluster);
    for (const { namespace } of cluster.firewalls) {
      await namespace.ip([
        'link add blue up type vrf table 10',
        ...[inside, outside].map((it) => `link set ${it} master blue`),
      ]);
    }
    const [first] = await setUp(cluster);
    await expectSurvival(cluster, first, {
      disturb: ({ id }) => trunk.ip([`link set ${id}pa down`]),
    });
  },
);

onPair('a director on such VLANs: status names IPVS, and its remedy works', async (cluster) => {
  await wireBonds(cluster);
  const server = (port) =>
    `virtual_server ${plan.virtualLeft} ${port} {\n  lb_algo rr\n  lb_kind NAT\n  protocol TCP\n  real_server ${plan.hostB} ${port} {\n  }\n}\n`;
  for (const { namespace } of cluster.firewalls) {
    await namespace.exec('modprobe', ['-a', 'ip_vs', 'ip_vs_rr']);
    await namespace.sysctl({ 'net.ipv4.vs.conntrack': 1 });
  }
  const machines = await setUp(cluster, server(plan.echoPort) + server(plan.arrivalsPort));
  await healthOf(machines[0]).toMatchObject({
    sessionsSafe: false,
    problems: expect.arrayContaining([expect.objectContaining({ code: 'ipvs-not-synced' })]),
  });
  for (const machine of machines) {
    machine.write(CONF, machine.read(CONF).replace('global_defs {', '$&\n  lvs_sync_daemon eth2'));
    await machine.systemctl('reload', 'keepalived');
  }
  await healthOf(machines[0]).toMatchObject({ sessionsSafe: true, problems: [] });
  const disturb = ({ index }) => {
    const table = () => machines[2 - index].namespace.exec('cat', ['/proc/net/ip_vs_conn']);
    return expect
      .poll(async () => (await table()).split('\n').length, slowly)
      .toBeGreaterThan(SESSIONS + 2);
  };
  await expectSurvival(cluster, machines[0], { host: plan.virtualLeft, disturb });
});

it('steering on such VLANs: connections open, also to a public address from inside, and survive a lost port and a power loss', {
  timeout: 480_000,
}, () => {
  const sections = { steering: { inside: [inside], outside: [outside] } };
  return withMachines(
    {
      firewalls: 2,
      timing: 'slow',
      checksLiveness: false,
      sections: { ...sections, vrrp: undefined },
    },
    async (cluster) => {
      const {
        firewalls,
        topology: { hostA: a, hostB: b },
      } = cluster;
      const trunk = await wireBonds(cluster);
      const servers = addresses('192.168.1.', 12);
      const publics = addresses('203.0.113.', 4);
      const rules = `${RULES.replace(`ct original ip daddr ${plan.hostB} snat to ${plan.virtualRight}`, `ip saddr ${plan.hostA} snat to 203.0.113.1`)}
      table ip hairpin {
        set public { type ipv4_addr; elements = { ${publics} }; }
        chain before { type nat hook prerouting priority dstnat; ip daddr @public dnat to ${plan.hostA}; }
        chain after { type nat hook postrouting priority srcnat; ct status dnat snat to 203.0.113.1; }
      }`;
      await b.ip(servers.map((it) => `address add ${it} dev lo`));
      for (const it of firewalls) {
        await it.namespace.exec('nft', [rules]);
        it.startRaftwall();
      }
      const client = trafficOf(a);
      await Promise.all([client('serve', []), trafficOf(b)('serve', [])]);
      const shares = async () =>
        (await Promise.all(cluster.powered.map((it) => it.raftwall.status()))).map(({ steering }) =>
          Math.max(...steering.owners.map((it) => it.buckets)),
        );
      await expect.poll(shares, { ...slowly, timeout: 240_000 }).toEqual([60, 60]);
      await routeOver(cluster, firewalls);
      await expect.poll(() => client('connect', publics, 4, 8), slowly).toBe(0);
      const targets = servers.map((host) => ({ host, port: plan.arrivalsPort }));
      const arrivals = await Arrivals.start({ a, b }, { targets, perSecond: 2 });
      await trunk.ip(['link set fw1pa down']);
      expect(await client('connect', [...servers, ...publics], 4, 32)).toBe(0);
      const crashMs = Date.now();
      await firewalls[1].powerLoss();
      const goneMs = Date.now();
      await routeOver(cluster, cluster.powered);
      await expect.poll(shares, slowly).toEqual([120]);
      expect(await client('connect', [...servers, ...publics], 4, 16)).toBe(0);
      const { dead, established } = await arrivals.settle();
      expect(established).toBeGreaterThan(servers.length);
      expect(dead.filter(({ establishedAtMs: at }) => at < crashMs - 1_000 || at > goneMs)).toEqual(
        [],
      );
    },
  );
});
