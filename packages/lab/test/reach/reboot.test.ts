import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan, waitFor } from '../../src/index.ts';
import { DROP_INVALID_INPUT } from '../../src/ruleset.ts';
import { withCluster } from '../support/with-cluster.ts';
import { addServers, defaultRoute, gatewaySite, remote, waitChecked } from './gateway-site.ts';

/** @param prepare runs before the daemons start, and `during` after that */
async function expectNoOutage(cluster, victim, prepare, during) {
  const host = remote.plain;
  const sessions = await cluster.openSessions({ host, sessions: 20 });
  await waitChecked(cluster);
  await victim.powerLoss();
  await sessions.assertSurvival();
  const arrivals = await cluster.keepOpening({ targets: [{ host, port: plan.arrivalsPort }] });
  await sessions.mark();
  await victim.powerOn();
  await prepare();
  victim.startRaftwall();
  await waitFor('raftwalld is up', () => victim.raftwall.status());
  // By then it has checked its routes without knowing keepalived.conf.
  await sleep(3_000);
  victim.startKeepalived();
  await during();
  await waitChecked(cluster);
  const { longestGapMs } = await sessions.report();
  console.log(`longest gap: ${longestGapMs} ms`);
  expect(longestGapMs).toBeLessThan(1_000);
  await sessions.assertSurvival();
  expect(await arrivals.settle()).toMatchObject({ dead: [], neverOpened: 0 });
}

it('R1: also without preempt_delay, a failback waits for the default route', () =>
  withCluster(
    gatewaySite({ priorities: [110, 100], rule: DROP_INVALID_INPUT }),
    (cluster) => {
      const [first, second] = cluster.firewalls;
      return expectNoOutage(
        cluster,
        first,
        () => first.namespace.ip(['route del default']),
        async () => {
          await sleep(15_000);
          expect(cluster.holder).toBe(second);
          await first.namespace.ip([defaultRoute]);
          await cluster.waitTakeover(second);
        },
      );
    },
    addServers,
  ));

it('R2: a standby whose ports still block leaves the traffic with the healthy MASTER', () =>
  withCluster(
    gatewaySite({ advertIntervalMs: 1_000 }),
    (cluster) => {
      const {
        topology,
        firewalls: [master, standby],
      } = cluster;
      const moves = [];
      master.on('virtualAddress', (isPresent) => moves.push(isPresent));
      return expectNoOutage(
        cluster,
        standby,
        () => topology.setBlocked(2, true, ['left', 'right']),
        async () => {
          await sleep(12_000);
          expect(await standby.raftwall.status()).toMatchObject({
            active: 'fw1',
            vrrp: { state: 'MASTER' },
          });
          await topology.setBlocked(2, false, ['left']);
          await sleep(10_000);
          await topology.setBlocked(2, false, ['right']);
          await waitChecked(cluster);
          expect(moves).toEqual([]);
        },
      );
    },
    addServers,
  ));
