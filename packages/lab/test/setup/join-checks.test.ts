import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type Cluster, plan, waitFor } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import { Machine, vipChanges } from './machine.ts';

const KEEPALIVED = 'etc/keepalived/keepalived.conf';
const VIPS = ['--vip', plan.virtualLeft, '--vip', plan.virtualRight];
const accept = '-i eth1 -p tcp --syn -m state --state NEW -j ACCEPT'.split(' ');
const removeRule = (it: Machine) => it.namespace.exec('iptables', ['-D', 'FORWARD', ...accept]);
const addRule = (it: Machine) => it.namespace.exec('iptables', ['-I', 'FORWARD', '2', ...accept]);
const open = (cluster: Cluster) => cluster.openSessions({ sessions: 20 });
const expectReason = (it: Machine, reason: RegExp) =>
  expect.poll(async () => (await it.status()).notReadyReason, { interval: 300 }).toMatch(reason);

const conf = (priority: number, inside = 'eth1') => `vrrp_instance VI {
  interface eth0
  version 3
  advert_int 0.3
  virtual_router_id 60
  priority ${priority}
  virtual_ipaddress {
    ${plan.virtualRight}/24
    ${plan.virtualLeft}/24 dev ${inside}
  }
}
`;

it('a replacement in a fast pair takes no traffic until it has all rules, also after a restart', () =>
  withMachines({}, async (cluster) => {
    const [fw1, fw2, fw3] = [1, 2, 3].map((n) => new Machine(cluster, n));
    await fw1.raftwall('init', '--name', 'edge', ...fw1.own, ...VIPS, '--fast-failover');
    await fw2.raftwall('join', await fw1.token(), ...fw2.own);
    await cluster.firewall('fw1').powerLoss();
    await waitFor('fw1 is removed', () => fw2.raftwall('members', 'remove', 'fw1', '--force'), {
      intervalMs: 500,
    });
    await removeRule(fw3);
    const moves = vipChanges(cluster);
    const join = ['join', await fw2.token(), ...fw3.own];
    const failure = await fw3.raftwall(...join).catch((error) => error);
    expect(failure.stdout).not.toContain('systemctl start keepalived');
    expect(failure.message).toMatch(
      /fw3 is a member, but it takes no traffic.*NEW.*same command again/s,
    );
    expect(await fw3.isActive('keepalived')).toBe(false);

    await fw3.systemctl('start', 'keepalived');
    await fw3.systemctl('restart', 'raftwalld');
    await expectReason(fw3, /until its checks pass/);
    await sleep(3_000);
    const traffic = await open(cluster);
    expect(moves).toEqual([]);

    await addRule(fw3);
    await fw3.raftwall(...join);
    await expect.poll(() => cluster.holder?.id).toBe('fw3');
    await traffic.assertSurvival();
  }));

it('after --no-start, a firewall with another interface name waits, and one beside it joins', () =>
  withMachines({}, async (cluster) => {
    const [fw1, fw2, fw3] = [1, 2, 3].map((n) => new Machine(cluster, n));
    await fw2.namespace.ip(['link set eth1 down', 'link set eth1 name lan up']);
    fw1.write(KEEPALIVED, conf(100));
    fw2.write(KEEPALIVED, conf(120, 'lan'));
    fw3.write(KEEPALIVED, conf(90));
    await fw1.raftwall('init', '--name', 'edge', ...fw1.own);
    const moves = vipChanges(cluster);
    await fw2.raftwall('join', await fw1.token(), ...fw2.own, '--no-start');
    await fw2.systemctl('start', 'raftwalld');
    await expectReason(fw2, /until its checks pass.*On fw2, .*eth1 stands for lan/);
    await fw2.systemctl('start', 'keepalived');
    await fw3.raftwall('join', await fw1.token(), ...fw3.own);
    expect(moves).toEqual([]);
  }));

it('a MASTER that joins with other rules keeps its traffic', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const [fw1, fw2] = [1, 2].map((n) => new Machine(cluster, n));
    fw1.write(KEEPALIVED, conf(100));
    fw2.write(KEEPALIVED, conf(120));
    await fw2.systemctl('start', 'keepalived');
    await waitFor('fw2 has the VIPs', () => cluster.holder);
    await fw1.systemctl('start', 'keepalived');
    await removeRule(fw1);
    const [traffic, moves] = [await open(cluster), vipChanges(cluster)];
    await fw1.raftwall('init', '--name', 'edge', ...fw1.own);
    expect(await fw2.raftwall('join', await fw1.token(), ...fw2.own)).toMatch(/rules .* differ/);
    await traffic.assertSurvival();
    expect(moves).toEqual([]);
  }));

it('a firewall that lacks a rule gets no routes and no buckets', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const [fw1, fw2] = [1, 2].map((n) => new Machine(cluster, n));
    const config = 'etc/raftwall/raftwall.yaml';
    await fw1.raftwall('init', '--name', 'edge', ...fw1.own, '--no-start');
    fw1.write(
      config,
      `${fw1.read(config)}routing: { routers: [] }\nsteering: { outside: [eth0], inside: [eth1] }\n`,
    );
    await fw1.systemctl('start', 'raftwalld');
    await fw1.raftwall('status', '--wait-ready', '60');
    await removeRule(fw2);
    await fw2.raftwall('join', await fw1.token(), ...fw2.own, '--no-start');
    await fw2.systemctl('start', 'raftwalld');
    await expectReason(fw2, /until its checks pass/);
    await sleep(3_000);
    const shares = async () => {
      const { routing, steering } = await fw2.status();
      return [routing.announces, steering.owners.some((it) => it.id === 'fw2' && it.buckets > 0)];
    };
    expect(await shares()).toEqual(['withdrawn', false]);
    await addRule(fw2);
    await expect.poll(shares, { interval: 300 }).toEqual(['ready', true]);
  }));
