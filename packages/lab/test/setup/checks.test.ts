import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { wholeConf } from '../../../cli/test/support/whole-conf.ts';
import { type Cluster, plan, type Traffic, waitFor } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import { Machine, vipChanges } from './machine.ts';

const SESSIONS = 50;
const KEEPALIVED = 'etc/keepalived/keepalived.conf';
const PROXY = plan.virtualLeft.replace(/\d+$/, '180');
const patience = { timeout: 30_000, interval: 300 };

type Pair = readonly [Machine, Machine];

const script = (machine: Machine, name: string, weight: number): string =>
  `vrrp_script ${name} {\n  script "/usr/bin/test ! -e ${machine.path(name)}"\n  weight ${weight}\n}\n`;

function instance(name: 'gateway' | 'proxy', lines: string): string {
  const isProxy = name === 'proxy';
  return `vrrp_instance ${name} {
  state BACKUP
  interface eth1
  version 3
  advert_int 0.5
  virtual_router_id ${isProxy ? 8 : 7}
  ${lines}
  virtual_ipaddress {
    ${isProxy ? `${PROXY}/24` : `${plan.virtualLeft}/24\n    ${plan.virtualRight}/24 dev eth0`}
  }
}
`;
}

/** keepalived runs on both firewalls, and fw1 is the only member. */
async function initialized(
  cluster: Cluster,
  textOf: (machine: Machine, index: number) => string,
): Promise<Pair> {
  const pair = [new Machine(cluster, 1), new Machine(cluster, 2)] as const;
  for (const [i, machine] of pair.entries()) {
    machine.write(
      KEEPALIVED,
      `global_defs {\n  script_user root\n  enable_script_security\n}\n${textOf(machine, i)}`,
    );
    await machine.systemctl('start', 'keepalived');
    await waitFor('fw1 has the VIPs', () => cluster.holder?.id === 'fw1' || null);
  }
  await pair[0].raftwall('init', '--name', 'edge', ...pair[0].own);
  return pair;
}

async function joinedWithTraffic(cluster: Cluster, [fw1, fw2]: Pair): Promise<Traffic> {
  const witness = new Machine(cluster, 3, await cluster.topology.addWitness(3));
  await witness.raftwall('join', await fw1.token(), ...witness.own, '--witness');
  await fw2.raftwall('join', await witness.token(), ...fw2.own);
  return await cluster.openSessions({ sessions: SESSIONS });
}

async function expectOwners(pair: Pair, vip: string, ...ids: readonly string[]): Promise<void> {
  const owners = async (): Promise<string[]> => {
    const lists = await Promise.all(pair.map((it) => it.namespace.exec('ip', ['-br', 'address'])));
    return pair.filter((_, i) => lists[i]!.includes(`${vip}/`)).map(({ id }) => id);
  };
  await expect.poll(owners, patience).toEqual(ids);
}

async function expectSurvival(traffic: Traffic): Promise<void> {
  await traffic.assertSurvival();
  await traffic.close();
}

const withPair = (scenario: (cluster: Cluster) => Promise<void>) => () =>
  withMachines({ firewalls: 2 }, scenario);

it(
  'H4: a failed check with a positive weight moves the VIPs, before and after the join',
  withPair(async (cluster) => {
    const pair = await initialized(
      cluster,
      (machine, i) =>
        script(machine, 'uplink', 50) +
        script(machine, 'resolver', 50) +
        instance('gateway', `priority ${150 - 10 * i}\n  track_script {\n uplink\n resolver\n }`),
    );
    const failAndRecover = async (): Promise<void> => {
      pair[0].write('uplink', '');
      await expectOwners(pair, plan.virtualLeft, 'fw2');
      rmSync(pair[0].path('uplink'));
      await expectOwners(pair, plan.virtualLeft, 'fw1');
    };
    await failAndRecover();
    const traffic = await joinedWithTraffic(cluster, pair);
    await failAndRecover();
    await expectSurvival(traffic);
  }),
);

it(
  "H5: the proxy's check takes only the proxy's VIP, which does not move back",
  withPair(async (cluster) => {
    const pair = await initialized(cluster, (machine, i) => {
      const lines = `priority ${150 - 50 * i}\n  nopreempt`;
      return (
        script(machine, 'runs', 0) +
        instance('gateway', lines) +
        instance('proxy', `${lines}\n  track_script { runs }`)
      );
    });
    const moves = vipChanges(cluster);
    const traffic = await joinedWithTraffic(cluster, pair);
    for (const machine of pair) machine.write('runs', '');
    await expectOwners(pair, PROXY);
    rmSync(pair[1].path('runs'));
    await expectOwners(pair, PROXY, 'fw2');
    rmSync(pair[0].path('runs'));
    await sleep(5_000);
    await expectOwners(pair, PROXY, 'fw2');
    expect(moves).toEqual([]);
    await cluster.firewall('fw1').powerLoss();
    await cluster.waitTakeover(cluster.firewall('fw1'));
    await expectSurvival(traffic);
  }),
);

it(
  "H7: the printed command clears each problem of keepalived.conf, with the cluster's weight",
  withPair(async (cluster) => {
    const pair = await initialized(
      cluster,
      (machine, i) =>
        script(machine, 'uplink', -60) +
        instance('gateway', `priority ${150 - 50 * i}\n  track_script { uplink }`),
    );
    const [fw1, fw2] = pair;
    const moves = vipChanges(cluster);
    const traffic = await joinedWithTraffic(cluster, pair);
    const problems = async (): Promise<{ code: string; remedy: string }[]> =>
      JSON.parse(await fw1.raftwall('status', '--json')).health.problems;
    const repair = async (
      code: string,
      machines: readonly Machine[],
      damaged: (machine: Machine) => string,
    ): Promise<void> => {
      for (const machine of machines) {
        machine.write(KEEPALIVED, damaged(machine));
        await machine.systemctl('reload', 'keepalived');
      }
      await expect.poll(problems, patience).toContainEqual(expect.objectContaining({ code }));
      const { remedy } = (await problems()).find((it) => it.code === code)!;
      const command = /`raftwall ([^`]+)`/.exec(remedy)![1]!.split(' ');
      for (const it of machines) await it.raftwall(...command, '--root', it.root, '--yes');
      await expect.poll(problems, patience).toEqual([]);
    };
    const joined = fw2.read(KEEPALIVED);
    await repair('track-file-unused', [fw2], (it) => it.read(`${KEEPALIVED}.before-raftwall`));
    expect(fw2.read(KEEPALIVED)).toBe(joined);
    const whole = (it) => wholeConf(it.path(KEEPALIVED));
    await repair('fifo-unused', [fw2], (it) => whole(it).replace(/vrrp_notify_fifo.*/, ''));
    await repair('keepalived-outdated', [fw1], (it) =>
      whole(it).replace(/vrrp_notify_priority.*/, ''),
    );
    await repair('vrrp-priorities', pair, (it) =>
      whole(it)
        .replace(/raftwall_offset weight.*/, '')
        .replace(/weight -?62/g, 'weight 20'),
    );
    expect(moves).toEqual([]);
    fw1.write('uplink', '');
    await expectOwners(pair, plan.virtualLeft, 'fw2');
    await expectSurvival(traffic);
  }),
);
