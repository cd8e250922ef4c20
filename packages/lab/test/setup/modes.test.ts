import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { type Cluster, plan, waitFor } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import { Machine, vipChanges } from './machine.ts';

const SESSIONS = 200;
const CONFIG = 'etc/raftwall/raftwall.yaml';
const KEEPALIVED = 'etc/keepalived/keepalived.conf';

const machinesOf = (cluster: Cluster) =>
  [1, 2, 3].map((n) => new Machine(cluster, n)) as [Machine, Machine, Machine];

async function initIn(mode: string, machine: Machine, ...more: readonly string[]): Promise<void> {
  await machine.raftwall('init', '--name', 'edge', ...machine.own, '--no-start', ...more);
  const config = parseDocument(machine.read(CONFIG));
  config.setIn(['vrrp', 'mode'], mode);
  machine.write(CONFIG, config.toString());
}

/** fw1 has its files. The others join under traffic, and then take it over. */
async function expectJoins(cluster: Cluster, mode: string): Promise<void> {
  const [fw1, fw2, fw3] = machinesOf(cluster);
  await fw1.systemctl('start', 'raftwalld');
  await fw1.raftwall('status', '--wait-ready', '60');
  await fw1.systemctl('start', 'keepalived');
  await waitFor('fw1 has the VIPs', () => cluster.holder);
  const traffic = await cluster.openSessions({ sessions: SESSIONS });
  const moves = vipChanges(cluster);
  await fw2.raftwall('join', await fw1.token(), ...fw2.own);
  await fw3.raftwall('join', await fw2.token(), ...fw3.own);
  await sleep(3_000);
  expect(moves).toEqual([]);
  expect(fw3.read(CONFIG)).toContain(`mode: ${mode}`);

  await fw1.raftwall('transfer', 'fw3');
  await waitFor('fw3 has the VIPs', () => cluster.holder?.id === 'fw3' || null);
  await sleep(3_000);
  expect(await fw1.status()).toMatchObject({ leader: 'fw3', active: 'fw3' });
  await cluster.firewall('fw3').powerLoss();
  await traffic.mark();
  await cluster.waitTakeover(cluster.firewall('fw3'));
  await traffic.assertSurvival();
  await traffic.close();
}

it('join in the mode lead, with own files whose priorities differ', () =>
  withMachines({}, async (cluster) => {
    const machines = machinesOf(cluster);
    for (const [i, machine] of machines.entries()) {
      const instances = [plan.virtualRight, plan.virtualLeft].map(
        (vip, n) => `vrrp_instance VI_${n} {
  interface eth${n}
  version 3
  advert_int 0.3
  virtual_router_id 6${n}
  priority ${150 - 25 * i}
  virtual_ipaddress {
    ${vip}/24
  }
}
`,
      );
      machine.write(KEEPALIVED, instances.join(''));
    }
    await initIn('lead', machines[0]);
    await expectJoins(cluster, 'lead');
  }));

it('join in the mode strict, with generated files', () =>
  withMachines({}, async (cluster) => {
    const [fw1, fw2] = machinesOf(cluster);
    await initIn('strict', fw1, '--vip', plan.virtualLeft, '--vip', plan.virtualRight);
    fw1.write(KEEPALIVED, await fw1.raftwall('keepalived-config', '--config', fw1.path(CONFIG)));
    await expectJoins(cluster, 'strict');
    expect(fw2.read(KEEPALIVED)).toContain('priority 252');
  }));
