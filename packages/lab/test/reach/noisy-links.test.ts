import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { errorsIn, statusesDuring } from '../support/health-poll.ts';
import { withCluster } from '../support/with-cluster.ts';
import {
  addServers,
  deadWan,
  dropFrames,
  expectCalm,
  expectHandOver,
  expectNamed,
  framesFrom,
  gatewaySite,
  remote,
  statesOn,
  waitChecked,
} from './gateway-site.ts';

/** A pair with sessions through its gateway, and connections that keep opening. */
function withBusyPair(scenario, site = {}, options = {}) {
  const prepared = async (cluster) => {
    const host = remote.plain;
    const sessions = await cluster.openSessions({ host, sessions: 25 });
    await cluster.keepOpening({ targets: [{ host, port: plan.arrivalsPort }] });
    await waitChecked(cluster);
    await sleep(3_000);
    await scenario(cluster, sessions);
  };
  return withCluster({ ...gatewaySite(site), ...options }, prepared, addServers);
}

/** Sends UDP from a namespace until the cluster is removed, for a minute at most. */
function sendUdp(namespace, { to, perSecond, bytes }) {
  const script = `const socket = require('dgram').createSocket('udp4');
    socket.bind(() => socket.setBroadcast(true));
    setInterval(() => socket.send(Buffer.alloc(${bytes}), 9, '${to}'), ${1_000 / perSecond});
    setTimeout(process.exit, 60_000);`;
  namespace.spawn(process.execPath, ['-e', script], { stdio: 'ignore' });
}

it('P2: a port sends at most 8 ARP requests in any second while three hosts sleep', () =>
  withCluster(gatewaySite(), async (cluster) => {
    const { hostA, switch: wires } = cluster.topology;
    const hosts = ['192.168.0.31', '192.168.0.32', '192.168.0.33'];
    await hostA.ip(hosts.map((it) => `address add ${it}/24 dev eth0`));
    for (const it of hosts) await cluster.holder.namespace.exec('ping', ['-c1', it]);
    await cluster.openSessions({ sessions: 1 }).then((it) => it.close());
    const probed = async () =>
      (await framesFrom(cluster.firewalls[1], 'eth1', { seconds: 3 })).join();
    await expect.poll(probed, { timeout: 70_000 }).toMatch(/who-has 192.168.0.3/);
    const options = { seconds: 10, filter: 'arp[7] = 1', time: '-tt' };
    const captures = cluster.firewalls.map((it) => framesFrom(it, 'eth1', options));
    await sleep(1_000);
    await expectCalm(cluster, 8_000, () => wires.ip(['link set host-left nomaster']));
    for (const frames of await Promise.all(captures)) {
      const times = frames.map(Number.parseFloat);
      const inSecond = times.map(
        (from) => times.filter((it) => it >= from && it <= from + 1).length,
      );
      expect(Math.max(...inSecond)).toBeGreaterThan(3);
      expect(Math.max(...inSecond)).toBeLessThanOrEqual(8);
    }
  }));

it('P3: 30 % loss for all is no fault, and a dead port is still found', () =>
  withBusyPair(async (cluster) => {
    await expectCalm(cluster, 40_000, () => dropFrames(cluster, '"host-*"', 30));
    await deadWan(cluster, cluster.firewalls[1]);
    const state = async () => (await statesOn(cluster.firewalls[1])).eth0;
    await expect.poll(state, { timeout: 30_000 }).toBe('fails');
  }));

it("P3: an upload that fills the MASTER's shaper is no fault", () =>
  withBusyPair(async (cluster) => {
    const { namespace } = cluster.holder;
    await namespace.exec(
      'tc',
      'qdisc add dev eth0 root tbf rate 1mbit burst 3000 latency 1s'.split(' '),
    );
    const server = `require('net').createServer((it) => it.resume()).listen(7_050)`;
    const client = `require('fs').createReadStream('/dev/zero', { end: 1e7 })
      .pipe(require('net').connect(7_050, '${remote.plain}'))`;
    cluster.topology.hostB.spawn(process.execPath, ['-e', server], { stdio: 'ignore' });
    await sleep(1_000);
    cluster.topology.hostA.spawn(process.execPath, ['-e', client], { stdio: 'ignore' });
    await expectCalm(cluster, 30_000);
    const sent = await namespace.exec('tc', ['-s', '-j', 'qdisc', 'show', 'dev', 'eth0']);
    expect(JSON.parse(sent)[0].backlog).toBeGreaterThan(20_000);
  }));

const slowCounters = new URL('../support/slow-counters.mjs', import.meta.url);

it("P4: a flood that costs the MASTER's port 70 % of its frames moves nothing", () =>
  withBusyPair(
    async (cluster) => {
      const flooded = `{ "host-right", "fw2-right" } ether daddr ${await macOf(cluster.holder)}`;
      sendUdp(cluster.topology.hostB, { to: plan.virtualRight, perSecond: 1_000, bytes: 100 });
      await expectCalm(cluster, 30_000, () => dropFrames(cluster, flooded, 70));
    },
    {},
    { environment: () => ({ NODE_OPTIONS: `--import=${slowCounters}` }) },
  ));

async function macOf({ namespace }) {
  return JSON.parse(await namespace.exec('ip', ['-j', 'link', 'show', 'eth0']))[0].address;
}

/** Resolves when the firewall sends its next ARP request. */
function nextProbe({ namespace }, link: string) {
  const options = ['-Z', 'root', '--immediate-mode', '-nc1', '-Q', 'out', '-i', link];
  return namespace.exec('timeout', ['10', 'tcpdump', ...options, 'arp[7] = 1']);
}

it("P5: each has a dead port, and nothing moves when the MASTER's is repaired first", () =>
  withBusyPair(
    async (cluster) => {
      const { topology, firewalls } = cluster;
      const moves = [];
      firewalls[0].on('virtualAddress', (it) => moves.push(it));
      // The kernel then sends no ARP requests of its own.
      const gateway = `${plan.hostB} dev eth0 lladdr ${await macOf({ namespace: topology.hostB })}`;
      await firewalls[0].namespace.ip([`neighbour replace ${gateway} nud permanent`]);
      for (const gapMs of [0, 100, 300, 700, 1_100, 0]) {
        await topology.setBlocked(2, true, ['left']);
        await expect
          .poll(async () => (await statesOn(firewalls[1])).eth1, { timeout: 15_000 })
          .toBe('fails');
        await topology.setBlocked(1, true, ['right']);
        await expect
          .poll(async () => (await statesOn(firewalls[0])).eth0, { timeout: 15_000 })
          .toBe('fails');
        await sleep(2_500);
        // The repair just misses a probe, so the MASTER's result is as old as it can get.
        await nextProbe(firewalls[0], 'eth0');
        await topology.setBlocked(1, false, ['right']);
        await sleep(gapMs);
        await topology.setBlocked(2, false, ['left']);
        await sleep(3_000);
      }
      expect(moves).toEqual([]);
    },
    { edit: (conf) => conf.replaceAll(/interface eth[01]/g, 'interface eth2') },
  ));

it('P7: while the WAN switch reboots, the errors are true', () =>
  withBusyPair(async (cluster, sessions) => {
    const sockets = cluster.firewalls.map(({ raftwall }) => raftwall.socket);
    const statuses = await statusesDuring(sockets, async () => {
      await cluster.topology.switch.ip([1, 2].map((it) => `link set fw${it}-right down`));
      await sleep(15_000);
      await cluster.topology.switch.ip([1, 2].map((it) => `link set fw${it}-right up`));
      await sessions.assertSurvival(60_000);
      await waitChecked(cluster);
    });
    const isTrue = (it) => /: (vrrp-fault|no-active-node|no-standby|member-not-ready) /.test(it);
    expect(errorsIn(statuses).filter((it) => !isTrue(it))).toEqual([]);
    expect(statuses.filter((it) => it.routed)).toEqual([]);
  }));

it("P10: the traffic leaves a MASTER's port that lands in a VLAN with 150 broadcasts a second", () =>
  withCluster(
    gatewaySite(),
    async (cluster) => {
      const { switch: wires } = cluster.topology;
      await wires.ip([
        'link add other up type bridge',
        'address add 10.66.0.1/24 broadcast + dev other',
      ]);
      sendUdp(wires, { to: '10.66.0.255', perSecond: 150, bytes: 100 });
      const fault = () => wires.ip(['link set fw1-right master other']);
      await expectHandOver(cluster, { host: remote.plain, fault });
    },
    addServers,
  ));

it("the traffic leaves a MASTER's port that receives, but cannot send", () =>
  withCluster(
    gatewaySite(),
    (cluster) => {
      const fault = () => dropFrames(cluster, '"fw1-right"', 100);
      return expectHandOver(cluster, { host: remote.plain, fault });
    },
    addServers,
  ));

it("P13: on an idle network, a reply from the MASTER's other interface shows the wrong VLAN", () =>
  withCluster(
    { ...gatewaySite(), sysctls: { 'net.ipv4.conf.all.arp_ignore': 0 } },
    async (cluster) => {
      await waitChecked(cluster);
      await cluster.topology.miswire(2, 'left', 'right');
      await expectNamed(cluster, cluster.firewalls[1], /^eth1 of fw2 does not reach/);
    },
  ));
