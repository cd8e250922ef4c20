import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import {
  firewallAddresses,
  plan,
  routeOver,
  steeredInterfaces,
  waitOwners,
} from '../../src/index.ts';
import { LineProcess } from '../support/line-process.ts';
import { addresses, serveOn, trafficOf } from '../support/many-hosts.ts';
import { sharedCluster } from '../support/with-cluster.ts';

const servers = addresses('192.168.1.', 24);
const extra = [
  '-A FORWARD -i eth1 -p udp -j ACCEPT',
  '-t raw -A PREROUTING -i eth1 -p tcp --dport 21 -j CT --helper ftp',
];
let client: ReturnType<typeof trafficOf>;
/** By firewall: the servers whose flows it owns. */
const owned = {};

const test = sharedCluster(
  {
    rules: { extra },
    replicationModes: { default: 'sync' },
    sections: { steering: steeredInterfaces },
  },
  async (cluster) => {
    await serveOn(cluster.topology.hostB, servers);
    client = trafficOf(cluster.topology.hostA);
    await cluster.start();
    await waitOwners(cluster, cluster.firewalls);
    await routeOver(cluster, cluster.firewalls);
  },
);

const nft = ({ namespace }, input) => namespace.exec('nft', ['-f', '-'], { input });
const conntrack = ({ namespace }, line) => namespace.exec('conntrack', line.split(' '));
const counts = ({ powered }, line) =>
  Promise.all(powered.map(async (it) => (await conntrack(it, line)).split('\n').length - 1));

test('both directions pass the owner that explain names, with SNAT to the VIP', async (cluster) => {
  const recorder = `table ip seen {
    set hosts { type ipv4_addr; flags dynamic; }
    chain pass { type filter hook forward priority -9; iifname eth1 add @hosts { ip daddr }; iifname eth0 add @hosts { ip saddr }; }
  }`;
  await Promise.all(cluster.firewalls.map((it) => nft(it, recorder)));
  expect(await client('connect', servers, 100, 72)).toBe(0);
  expect(await client('query', servers, 100, 72, 4_000)).toBe(0);
  expect(await cluster.invalidPackets()).toBe(0);
  const { raftwall } = cluster.firewalls[1];
  const { flows } = JSON.parse(await raftwall.command(['explain', '--limit', '250', '--json']));
  for (const it of cluster.firewalls) {
    owned[it.id] = (await nft(it, 'list set ip seen hosts')).match(/192[\d.]+/g);
    const named = flows.filter(({ owner }) => owner === it.id).map(({ flow }) => flow.original.dst);
    expect(new Set(named)).toEqual(new Set(owned[it.id]));
    expect((await it.raftwall.status()).sync.protected).toBeGreaterThan(0);
  }
  expect(Object.values(owned).flat()).toHaveLength(servers.length);
  await expect
    .poll(async () =>
      (await raftwall.status()).health.problems.filter((it) => it.code !== 'peers-insecure'),
    )
    .toEqual([]);
  expect(await raftwall.command(['status'])).toContain('fw1 33 %, fw2 33 %, fw3 33 %');
});

test("the firewalls' own traffic works, also from a VIP that is the NAT address", async (cluster) => {
  const { namespace, index } = cluster.holder;
  const own = trafficOf(namespace);
  for (const source of [plan.virtualRight, firewallAddresses(index).right]) {
    await namespace.ip([`route replace 192.168.1.0/25 dev eth0 src ${source}`]);
    expect(await own('query', servers, 200, servers.length)).toBe(0);
  }
  await own('serve', [plan.virtualLeft]);
  expect(await client('query', [plan.virtualLeft], 200, 5)).toBe(0);
});

test('conntrack -D on any owner ends the flow everywhere', async (cluster) => {
  for (const it of cluster.firewalls) {
    const flows = `-p tcp -d ${owned[it.id][0]}`;
    expect(await counts(cluster, `-L ${flows}`)).toEqual([3, 3, 3]);
    await conntrack(it, `-D ${flows}`);
    await expect.poll(() => counts(cluster, `-L ${flows}`), { timeout: 5_000 }).toEqual([0, 0, 0]);
  }
});

test("a standby's expectation is used after its drain, and then leaves all kernels", async (cluster) => {
  const { hostA, hostB } = cluster.topology;
  const standby = cluster.firewalls.find((it) => it !== cluster.holder);
  await new LineProcess(hostB, 'ftp-server', ['21']).line();
  const ftp = new LineProcess(hostA, 'ftp-client', [owned[standby.id][0], '21', plan.hostA]);
  await ftp.line();
  await ftp.ask('port 31000');
  await expect.poll(() => counts(cluster, '-L expect'), { timeout: 5_000 }).toEqual([1, 1, 1]);
  await standby.raftwall.command(['drain']);
  await waitOwners(
    cluster,
    cluster.firewalls.filter((it) => it !== standby),
  );
  expect(await ftp.ask('get a')).toMatchObject({ received: 'content of a' });
  await expect.poll(() => counts(cluster, '-L expect'), { timeout: 5_000 }).toEqual([0, 0, 0]);
  await standby.raftwall.command(['undrain']);
  await waitOwners(cluster, cluster.firewalls);
});

test('sessions outlive reloads, a dead daemon, a power loss that ends the quorum, and the last daemon', async (cluster) => {
  const [fw1, fw2, fw3] = cluster.firewalls;
  const targets = servers.map((host) => ({ host, port: plan.arrivalsPort }));
  const arrivals = await cluster.keepOpening({ targets });
  const table = 'table netdev raftwall_steering';
  await nft(fw1, `delete ${table}\n${await nft(fw1, `list ${table}`)}`);
  await nft(fw2, `flush ${table}`);
  await nft(fw3, `delete ${table}`);
  for (const it of [fw2, fw3])
    await expect.poll(() => nft(it, `list ${table}`)).toContain('fwd to');

  await fw3.killDaemon();
  await sleep(1_500);
  await waitOwners(cluster, cluster.firewalls);
  await routeOver(cluster, [fw1, fw3]);
  const pause = client('pauseMs', servers, 3_000);
  await sleep(500);
  await fw2.powerLoss();
  expect(await pause).toBeLessThan(1_000);
  await fw1.killDaemon();
  expect(await client('query', servers, 200, 72)).toBe(0);
  expect(await arrivals.settle()).toMatchObject({ dead: [], neverOpened: 0 });
});

test('two firewalls that each steer everything to the other loop no packet', async (cluster) => {
  const buckets = Array.from({ length: 120 }, (_, at) => at);
  for (const it of cluster.powered) {
    const listed = await nft(it, 'list table netdev raftwall_steering');
    const [, others] = /set (buckets_\d+) \{[^}]*elements/.exec(listed);
    await nft(it, `add element netdev raftwall_steering ${others} { ${buckets} }`);
    await conntrack(it, '-F');
  }
  const other = cluster.powered.find((it) => it !== cluster.holder);
  const flows = `-L -p udp -d ${servers[0]}`;
  await routeOver(cluster, [cluster.holder]);
  expect(await client('query', servers, 200, servers.length)).toBe(0);
  expect([await conntrack(cluster.holder, flows), await conntrack(other, flows)]).toEqual([
    '',
    expect.stringContaining(servers[0]),
  ]);
});
