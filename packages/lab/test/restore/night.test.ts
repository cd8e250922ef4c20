import { writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TimelineEvent } from '@raftwall/admin-api/client';
import { expect, it } from 'vitest';
import { type Cluster, type Firewall, plan } from '../../src/index.ts';
import { addServers, gatewaySite, remote, waitChecked } from '../reach/gateway-site.ts';
import { parseEvents } from '../support/events.ts';
import { withCluster } from '../support/with-cluster.ts';
import { boot, cutPower, expectHealthy } from './blackout.ts';

const comment = '<b>\u001b[2J\u0007</b>';

async function eventsOn({ raftwall }: Firewall, since: string): Promise<TimelineEvent[]> {
  return parseEvents(await raftwall.command(['events', '--since', since, '--json']));
}

async function expectEvent(firewall: Firewall, message: RegExp): Promise<TimelineEvent> {
  const messages = async () => (await eventsOn(firewall, '1h')).map((it) => it.message).join('\n');
  await expect.poll(messages, { interval: 1_000, timeout: 15_000 }).toMatch(message);
  return (await eventsOn(firewall, '1h')).findLast((it) => message.test(it.message))!;
}

/** @returns the time from the fault until a firewall gets the VIPs */
async function outageOf(cluster: Cluster, fault: () => Promise<unknown>, repair = async () => {}) {
  const moved = new Promise<number>((resolve) => {
    for (const it of cluster.firewalls)
      it.on('virtualAddress', (present) => present && resolve(Date.now()));
  });
  await fault();
  const faultMs = Date.now();
  await repair();
  return (await moved) - faultMs;
}

function expectBound({ details }: TimelineEvent, outageMs: number, excessMsMax: number): void {
  console.log(`outage: ${outageMs} ms in the lab, ${details.outageMs} ms in the event`);
  // The lab learns of a new VIP a little later than the daemon does.
  expect.soft(details.outageMs).toBeGreaterThan(outageMs - 200);
  expect.soft(details.outageMs).toBeLessThan(outageMs + excessMsMax);
}

async function carryTraffic(cluster: Cluster): Promise<void> {
  await cluster.openSessions({ host: remote.plain, sessions: 10 });
  await waitChecked(cluster);
  // The checks learn the hosts from the traffic.
  await sleep(3_000);
}

it('after a rule change, a dead port, a reboot and a power cut, each member tells the story on one screen', () =>
  withCluster(
    gatewaySite(),
    async (cluster) => {
      const [fw1, fw2] = cluster.firewalls;
      await carryTraffic(cluster);
      const since = new Date().toISOString();

      const rule = [
        '-A',
        'INPUT',
        '-s',
        '203.0.113.9',
        '-m',
        'comment',
        '--comment',
        comment,
        '-j',
        'DROP',
      ];
      await fw2.namespace.exec('iptables', rule);
      await expectEvent(fw1, /The rules changed/);

      const portMs = await outageOf(cluster, () => cluster.topology.setBlocked(1, true, ['right']));
      expectBound(await expectEvent(fw1, /fw2 took the traffic from fw1/), portMs, 2_500);
      await cluster.topology.setBlocked(1, false, ['right']);
      await expectEvent(fw2, /eth0 of fw1.*Resolved/);
      await waitChecked(cluster);

      // In the order of the systemd units.
      await fw2.keepalived.stop();
      await fw2.stopDaemon();
      await fw2.powerLoss();
      await expectEvent(fw1, /fw1 took the traffic from fw2/);
      await boot(fw2);
      await expectHealthy(cluster);
      await sleep(6_000);

      const mastersAfterBoot: string[] = [];
      for (const it of cluster.firewalls)
        it.on('virtualAddress', (present) => present && mastersAfterBoot.push(it.id));
      const powerMs = await outageOf(
        cluster,
        () => cutPower(cluster),
        async () => {
          await sleep(10_000);
          await Promise.all([boot(fw1), boot(fw2)]);
        },
      );
      await expectHealthy(cluster);
      const lastTakeover = new RegExp(`${cluster.holder.id} took the traffic after a boot`);
      expectBound(await expectEvent(fw1, lastTakeover), powerMs, 6_000);

      const text = await fw1.raftwall.command(['events', '--since', since]);
      console.log(text, await fw2.raftwall.command(['failovers', '--since', since]));
      expect(await fw2.raftwall.command(['events', '--since', since])).toBe(text);
      expect(text.split('\n').length).toBeLessThan(24);
      expect(text).toContain('<b>\\u001b[2J\\u0007</b>');
      expect(text.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
      const events = await eventsOn(fw2, since);
      const of = (...kinds: string[]) =>
        events.filter((it) => kinds.includes(it.kind)).map((it) => it.message);
      const like = (...patterns: RegExp[]) => patterns.map((it) => expect.stringMatching(it));
      expect(of('problem')).toEqual(
        like(/^eth0 of fw1 does not reach its network.*Resolved after/),
      );
      // Firewalls that boot together can both become MASTER. The loser may be active for a moment.
      const loser = mastersAfterBoot.find((id) => id !== cluster.holder.id);
      const briefTakeover = new RegExp(`^${loser} took the traffic after a boot`);
      const hasBriefTakeover = of('failover').some((it) => briefTakeover.test(it));
      expect(of('rules', 'failover', 'start')).toEqual(
        like(
          /^The rules changed in iptables filter: 1 added, 0 removed/,
          /^fw2 took the traffic from fw1\. eth0 of fw1 does not reach its network/,
          /^fw1 took the traffic from fw2\. keepalived and raftwalld were stopped on fw2/,
          /^fw2 booted.*after a clean stop\.$/,
          /^fw\d booted.*started\.$/,
          /^fw\d booted.*started\.$/,
          ...(hasBriefTakeover ? [briefTakeover] : []),
          lastTakeover,
        ),
      );
      expect(of('stop').sort()).toEqual(
        like(/^fw1 lost power/, /^fw2 lost power/, /^raftwalld was stopped on fw2/),
      );
      expect(of('restore')).toContainEqual(expect.stringMatching(/restored \d+ flows/));
    },
    addServers,
  ));

it('names a lost route, a killed daemon, a power loss and the authors of deletes', () =>
  withCluster(
    gatewaySite(),
    async (cluster) => {
      const [fw1, fw2] = cluster.firewalls;
      await carryTraffic(cluster);
      const routeMs = await outageOf(cluster, () => fw1.namespace.ip(['route del default']));
      expectBound(await expectEvent(fw2, /from fw1\. fw1 has no default route/), routeMs, 2_500);
      await fw1.namespace.ip([`route add default via ${plan.hostB}`]);
      await expectHealthy(cluster);

      await fw1.killDaemon();
      fw1.startRaftwall();
      const plans: string[] = [];
      await expect
        .poll(async () => {
          const { health } = await fw1.raftwall.status();
          plans.push(...(health.planned ?? []).map(({ kind }) => kind));
          return health.sessionsSafe;
        })
        .toBe(true);
      expect.soft(plans).toEqual([]);
      await expectEvent(fw2, /raftwalld was killed or crashed on fw1/);

      const listing = await fw2.namespace.exec('conntrack', [
        '-L',
        '-p',
        'tcp',
        '-d',
        remote.plain,
      ]);
      const ports = [...listing.matchAll(/^.*?sport=(\d+)/gm)].map(([, port]) => port);
      const sampleOf = (port: string) => [
        expect.stringContaining(`tcp ${plan.hostA}:${port} to ${remote.plain}:`),
      ];
      await fw2.raftwall.command(['flows', 'delete', '--sport', ports[0]]);
      expect((await expectEvent(fw1, /local administrator deleted 1 flow/)).sample).toEqual(
        sampleOf(ports[0]),
      );
      await fw2.namespace.exec('conntrack', ['-D', '-p', 'tcp', '--sport', ports[1]]);
      expect((await expectEvent(fw1, /conntrack.* deleted 1 flow/)).sample).toEqual(
        sampleOf(ports[1]),
      );

      const settings = `${fw1.directory}/settings.yaml`;
      await writeFile(
        settings,
        'replication: { rules: [{ match: { ports: [9] }, mode: none }] }\n',
      );
      await fw1.raftwall.command(['config', 'apply', settings]);
      await expectEvent(fw2, /cluster settings to revision 1/);
      expect((await eventsOn(fw2, '1h')).filter(({ kind }) => kind === 'settings')).toHaveLength(1);

      await expectHealthy(cluster);
      const lossMs = await outageOf(cluster, () => fw2.powerLoss());
      expectBound(await expectEvent(fw1, /fw2 became unreachable/), lossMs, 1_000);
      await expectEvent(fw1, /fw2 is unreachable.*Not resolved yet/);
      await boot(fw2);
      await expectEvent(fw2, /fw2 is unreachable.*Resolved after/);
      const text = await fw2.raftwall.command(['events']);
      console.log(text);
      expect(text.match(/fw1 took the traffic/g)).toHaveLength(1);
    },
    addServers,
  ));

it('names a port without a carrier, a drain and a removed member', () =>
  withCluster(
    { ...gatewaySite(), firewalls: 3 },
    async (cluster) => {
      const [fw1] = cluster.firewalls;
      await carryTraffic(cluster);
      await fw1.namespace.ip(['link set eth1 down']);
      await expectEvent(fw1, /from fw1\. eth1 of fw1 is down, or has no carrier\. Outage/);
      await fw1.namespace.ip(['link set eth1 up']);
      await expectHealthy(cluster);
      const { id, raftwall } = await cluster.waitActive();
      await raftwall.command(['drain']);
      await expectEvent(fw1, new RegExp(`An operator drained ${id}`));
      await expectEvent(fw1, new RegExp(`from ${id}\\. ${id} was drained`));
      await fw1.raftwall.command(['members', 'remove', id]);
      await expectEvent(fw1, new RegExp(`The member ${id} was removed`));
      console.log(await fw1.raftwall.command(['events']));
    },
    addServers,
  ));
