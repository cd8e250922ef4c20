import { setTimeout as sleep } from 'node:timers/promises';
import { it } from 'vitest';
import { plan, waitFor } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import { instance, KEEPALIVED } from './conntrackd-pair.ts';
import { Machine } from './machine.ts';

it("R7 with the manual's virtual MAC, sessions survive behind a router that never updates its entry", () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const [fw1, fw2] = [new Machine(cluster, 1), new Machine(cluster, 2)];
    const rule = '-A FORWARD -i vrrp.60 -m state --state ESTABLISHED,RELATED -j ACCEPT';
    for (const machine of [fw1, fw2]) {
      machine.write(KEEPALIVED, instance(0, 'use_vmac') + instance(1, ''));
      await machine.namespace.exec('iptables', rule.split(' '));
    }
    await fw1.raftwall('init', '--name', 'edge', ...fw1.own);
    await waitFor('fw1 has the VIPs', () => cluster.holder);
    await fw2.raftwall('join', await fw1.token(), ...fw2.own);
    const traffic = await cluster.openSessions({ sessions: 20 });
    await cluster.topology.hostB.ip([
      `neighbour change ${plan.virtualRight} dev eth0 nud permanent`,
    ]);
    await sleep(2_000);
    await cluster.holder!.powerLoss();
    await traffic.assertSurvival();
  }));
