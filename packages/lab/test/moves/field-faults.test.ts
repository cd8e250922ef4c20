import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { addServers, notifying, remote } from '../reach/gateway-site.ts';
import { waitGreen, waitNoRisk } from '../support/verdict.ts';
import { withCluster } from '../support/with-cluster.ts';
import {
  dropAtSwitch,
  expectExit1,
  expectShortStays,
  guardedSite,
  judgedMoves,
  rolesOf,
  shell,
  vipTimes,
} from './guarded-site.ts';
import { openStreams, serveStreams, streamPort } from './streams.ts';

const { hostA, hostA2, hostB, hostB6, virtualRight } = plan;
const rule = '-I FORWARD -p udp -j ACCEPT';
const udp = { protocol: 'udp', host: hostB };

function onSite(options, scenario) {
  const prepared = async (cluster) => {
    await cluster.hosts.a.ip([`address replace ${hostA2}/24 dev eth0`]);
    await serveStreams(cluster, [hostB, remote.plain]);
    await scenario(cluster);
  };
  return withCluster(guardedSite({ rule, ...options }), prepared, addServers);
}

/** A transfer exits 1, the traffic is back in time, and all sessions go on. */
async function expectUndone(cluster, streams, fault) {
  const [master, target] = await rolesOf(cluster);
  await fault(target);
  const times = vipTimes(target);
  const message = await expectExit1(master, 'transfer', target.id);
  console.log(message);
  expect(message).toContain(`has returned to ${master.id}`);
  await expectShortStays(times, 0);
  for (const it of streams) await it.expectAllGoOn();
  await expect.poll(async () => (await master.raftwall.status()).health.sessionsSafe).toBe(false);
  return message;
}

/** A transfer exits 0, and the cluster is green. @param atMove runs when the VIPs first leave */
async function expectDone(cluster, atMove) {
  const [master, target] = await rolesOf(cluster);
  master.once('virtualAddress', atMove);
  expect(await master.raftwall.command(['transfer', target.id])).toContain('passed');
  expect(cluster.holder).toBe(target);
  await waitGreen(cluster);
}

it('M1: one server behind an SNAT rule that also covers the packets of the firewall', () =>
  onSite(
    { rule: `-t nat -I POSTROUTING -o eth0 -p tcp -j SNAT --to ${virtualRight}` },
    async (cluster) => {
      const streams = await openStreams(cluster, { host: hostB, count: 10 });
      await expectUndone(cluster, [streams], (it) => dropAtSwitch(cluster, it, 'ip protocol tcp'));
    },
  ));

it('M2: only UDP, to two servers that ignore TCP', () =>
  onSite({}, async (cluster) => {
    await cluster.hosts.b.exec('iptables', '-A INPUT -p tcp -j DROP'.split(' '));
    const open = (host) => openStreams(cluster, { ...udp, host, count: 10 });
    const streams = await Promise.all([hostB, remote.plain].map(open));
    await expectUndone(cluster, streams, (it) => dropAtSwitch(cluster, it, 'ip protocol udp'));
  }));

it('M4: only large frames are dropped, and the target remains a standby for the rest', () =>
  onSite({}, async (cluster) => {
    const downloads = await openStreams(cluster, { host: hostB, count: 2, bytes: 50_000 });
    const small = await openStreams(cluster, { host: remote.plain, count: 5 });
    const fault = (it) => dropAtSwitch(cluster, it, 'meta length > 1400');
    expect(await expectUndone(cluster, [downloads, small], fault)).toMatch(/large packets.*MTU/);
    await expect
      .poll(() => cluster.holder.raftwall.status())
      .toMatchObject({
        members: [{ ready: true }, { ready: true }],
        health: { problems: [{ code: 'move-failed' }] },
      });
  }));

it('M5: a move that could not be judged says so in the command, the status and the timeline', () =>
  onSite({}, async (cluster) => {
    const [master, target] = await rolesOf(cluster);
    expect(await master.raftwall.command(['drain'])).toMatch(/untested: There was no traffic/);
    await master.raftwall.command(['undrain']);
    await waitGreen(cluster);
    expect(await target.raftwall.command(['status'])).toMatch(/last move +untested: drain from/);
    expect(await judgedMoves(target)).toMatchObject([{ details: { result: 'untested' } }]);
  }));

it('M6: a target that resets the sessions fails, and gets no second try', () =>
  onSite({}, async (cluster) => {
    await openStreams(cluster, { host: hostB, count: 10 });
    const [master, target] = await rolesOf(cluster);
    const reject = '-p tcp -m comment --comment hidden -j REJECT --reject-with tcp-reset';
    await shell(target, `iptables -I FORWARD ${reject}`);
    const times = vipTimes(target);
    expect(await expectExit1(master, 'transfer', target.id)).toMatch(/one that rejects them/);
    await expectShortStays(times, 3_000, 1);
    expect((await master.raftwall.status()).health.sessionsSafe).toBe(false);
  }));

it('a server that dies during the move ends it with exit 1, and the target is not blamed', () =>
  onSite({}, async (cluster) => {
    await openStreams(cluster, { host: hostB, count: 10 });
    const [master, target] = await rolesOf(cluster);
    const input = '*filter\n-A INPUT -j DROP\n-A OUTPUT -j DROP\nCOMMIT\n';
    master.once('virtualAddress', () => cluster.hosts.b.exec('iptables-restore', [], { input }));
    const times = vipTimes(target);
    expect(await expectExit1(master, 'transfer', target.id)).toMatch(/have not resumed/);
    await expectShortStays(times, 0, 1);
    await waitGreen(cluster);
  }));

it("M7: the VIPs stay through a restart of the MASTER's raftwalld if the standby has other rules", () =>
  onSite({}, async (cluster) => {
    const streams = await openStreams(cluster, { host: hostB });
    const [master, target] = await rolesOf(cluster);
    await shell(target, `iptables -I FORWARD -d ${hostB} -j DROP`);
    await expect.poll(() => master.raftwall.command(['status'])).toContain('-j DROP');
    const times = vipTimes(target);
    expect(await master.stopDaemon()).toBe(0);
    await sleep(8_000);
    master.startRaftwall();
    await cluster.waitReady();
    await streams.expectAllGoOn();
    expect(times).toEqual([]);
    expect(JSON.stringify(await judgedMoves(master))).toContain('keeps the traffic');
  }));

it('M9: all sessions survive the first drill, although the default route never comes', () => {
  // The script fails on a firewall that has the interface `broken`.
  const script = `ip link show broken || ip route replace default via ${hostB}`;
  const edit = notifying(script, 'ip route del default');
  return onSite({ lines: [], edit }, async (cluster) => {
    await cluster.hosts.a.sysctl({ 'net.ipv4.tcp_retries2': 6 });
    const streams = await openStreams(cluster, { host: remote.plain, count: 10 });
    const [master, target] = await rolesOf(cluster, waitNoRisk);
    await shell(target, 'ip link add broken type bridge');
    const times = vipTimes(target);
    await expectExit1(master, 'drill');
    expect(times.length).toBeGreaterThan(0);
    for (let at = 0; at < times.length; at += 2)
      expect(times[at + 1] - times[at]).toBeLessThan(8_000);
    expect(JSON.stringify(await judgedMoves(master))).toContain('--wait');
    await streams.expectAllGoOn();
  });
});

it('M10: a client that misses the broadcasts of two seconds gets another announcement', () =>
  onSite({}, async (cluster) => {
    const streams = await openStreams(cluster, { host: hostB, count: 20 });
    const nft = (input) => cluster.hosts.a.exec('nft', ['-f', '-'], { input });
    await nft(
      'table arp deaf { chain in { type filter hook input priority 0; arp operation request drop; }; }',
    );
    await expectDone(cluster, () => sleep(2_000).then(() => nft('delete table arp deaf')));
    await streams.expectAllGoOn();
    expect(await judgedMoves(cluster.holder)).toHaveLength(1);
  }));

it('M11: one client with one UDP flow is banned on both firewalls during the move', () =>
  onSite({}, async (cluster) => {
    const streams = await openStreams(cluster, { host: hostB, from: hostA, count: 20 });
    await openStreams(cluster, { ...udp, from: hostA2, count: 1 });
    const ban = (it) =>
      shell(it, `iptables -I FORWARD -s ${hostA2} -m comment --comment hidden -j DROP`);
    await expectDone(cluster, () => Promise.all(cluster.firewalls.map(ban)));
    await streams.expectAllGoOn();
  }));

it('M12: a move uses up no NAT port', () => {
  const rule = `-t nat -I POSTROUTING -o eth0 -p udp -j SNAT --to ${virtualRight}:2000-2063`;
  const sysctls = { 'net.netfilter.nf_conntrack_udp_timeout': 10 };
  return onSite({ rule, sysctls }, async (cluster) => {
    for (const it of cluster.firewalls) await shell(it, 'iptables -I FORWARD -p udp -j ACCEPT');
    const queries = `let [sent, answered] = [0, 0];
      const timer = setInterval(() => {
        const udp = dgram.createSocket('udp4').on('message', () => (answered += 1));
        udp.send('x', ${streamPort}, '${hostB}');
        if (++sent === 140) clearInterval(timer), setTimeout(() => (console.log(sent - answered), process.exit()), 500);
      }, 250)`;
    const [master, target] = await rolesOf(cluster);
    const lost = cluster.hosts.a.exec(process.execPath, ['-e', queries], { timeoutMs: 60_000 });
    await sleep(18_000);
    await master.raftwall.command(['transfer', target.id]);
    // One query may meet the pause of the move.
    expect(Number(await lost)).toBeLessThanOrEqual(1);
  });
});

/** No row of the field reports has these. Each concerns one kind of traffic, while other sessions work. */
const narrowFaults = {
  'the switch drops IPv6': [
    { host: hostB6 },
    (cluster, it) => dropAtSwitch(cluster, it, 'ip6 nexthdr tcp'),
  ],
  'the switch drops UDP beside working TCP': [
    udp,
    (cluster, it) => dropAtSwitch(cluster, it, 'ip protocol udp'),
  ],
  'the switch drops large packets of IPv6': [
    { host: hostB6, bytes: 20_000 },
    (cluster, it) => dropAtSwitch(cluster, it, 'ether type ip6 meta length > 1300'),
  ],
  'an ignored rule drops one client': [
    { host: hostB, from: hostA2, count: 1 },
    (_, it) => shell(it, `iptables -I FORWARD -s ${hostA2} -m comment --comment hidden -j DROP`),
  ],
  'the switch drops only SYNs': [null, (cluster, it) => dropAtSwitch(cluster, it, 'tcp flags syn')],
};

it.for(Object.entries(narrowFaults))('a move is undone if %s', ([, [kind, fault]]) =>
  onSite({ ipv6: true }, async (cluster) => {
    const others = await cluster.openSessions({ sessions: 10 });
    if (kind === null) await others.visit(20);
    const streams = kind === null ? [] : [await openStreams(cluster, kind)];
    await expectUndone(cluster, streams, (it) => fault(cluster, it));
    await others.assertSurvival();
  }),
);
