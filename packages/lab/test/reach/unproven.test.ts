import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan, waitFor } from '../../src/index.ts';
import { diagnose } from '../support/doctor.ts';
import { expectDrill } from '../support/drill.ts';
import { metricOf } from '../support/metric.ts';
import { waitGreen, waitUnproven } from '../support/verdict.ts';
import { withCluster } from '../support/with-cluster.ts';
import {
  addServers,
  addVxlanEnd,
  gatewaySite,
  notifying,
  remote,
  vxlan,
  withPublicVip,
} from './gateway-site.ts';

const tunnel = [
  ...vxlan(plan.virtualRight, plan.hostB, '10.40.0.100'),
  `route add ${remote.plain} via 10.40.0.9`,
];

const sites = {
  'only the MASTER has an address on the WAN': {
    lines: ['address flush dev eth0'],
    edit: withPublicVip,
    link: 'eth0',
  },
  'a script creates the tunnel on the MASTER': {
    lines: [],
    edit: notifying(tunnel.map((it) => `ip ${it}`).join('\n'), 'ip link del vx0'),
    rule: '-I FORWARD -i vx0 -j ACCEPT',
    link: 'vx0',
    prepare: async (cluster) => {
      await addVxlanEnd(cluster);
      for (const { namespace } of cluster.firewalls)
        await namespace.exec('iptables', ['-t', 'nat', '-F']);
    },
  },
};

async function answersOf({ raftwall }) {
  const { flows } = JSON.parse(
    await raftwall.command(['explain', '--json', '--dst', remote.plain]),
  );
  return flows.map(({ survives, protection }) => [survives, protection]);
}

it.concurrent.each(Object.entries(sites))(
  'sessions are unproven in every view until one drill: %s',
  (_, { link, prepare, ...site }) =>
    withCluster(
      gatewaySite(site),
      async (cluster) => {
        const [master, standby] = cluster.firewalls;
        await waitFor('the MASTER has its route', () =>
          master.namespace.exec('ip', ['route', 'get', remote.plain]),
        );
        const sessions = await cluster.openSessions({ host: remote.plain, sessions: 10 });
        await waitUnproven(cluster);
        const { health, coverage } = await waitFor('the warning is shown', async () => {
          const status = await standby.raftwall.status();
          return status.health.problems.length > 0 ? status : null;
        });
        expect(health).toMatchObject({
          sessionsSafe: false,
          severity: 'warning',
          problems: [{ code: 'sessions-unproven', message: expect.stringContaining(link) }],
        });
        expect(coverage.sessions).toEqual({ protected: 0, unproven: 10, unprotected: 0 });
        expect(await answersOf(standby)).toEqual(Array(10).fill([false, 'unproven']));
        expect(await metricOf(standby, 'raftwall_sessions_unproven')).toBe(1);
        expect(await metricOf(standby, 'raftwall_sessions{protection="unproven"}')).toBe(10);
        const { findings } = await diagnose(cluster, master);
        expect(findings.filter(({ check }) => check.startsWith('coverage.'))).toMatchObject([
          { code: 'sessions-unproven', severity: 'warning' },
        ]);
        console.log(await master.raftwall.command(['status']));

        await expectDrill(master, 'passed');
        // A path that is still untested would count again by then.
        await sleep(6_000);
        await waitGreen(cluster);
        expect((await master.raftwall.status()).members[1].paths.findings).toEqual([]);
        expect(await answersOf(standby)).toEqual(Array(10).fill([true, 'protected']));
        await sessions.assertSurvival();
      },
      async (cluster) => {
        await addServers(cluster);
        await prepare?.(cluster);
      },
    ),
);
