import { describe, expect, it } from 'vitest';
import { healthOf } from '../../sim/verdict/readings.ts';
import { UntestedPaths } from '../../src/health/coverage/untested-paths.ts';
import { FlowClasses } from '../../src/health/path-checks/flow-classes.ts';
import { FlowFindings } from '../../src/health/path-checks/flow-findings.ts';
import { flowOf } from '../support/flows.ts';
import { onPathSite } from '../support/simulated-site.ts';

describe('the flows on an untested path', () => {
  const links = [
    { name: 'lan', networks: ['192.168.0.0/24'], gateways: [] },
    { name: 'dmz', networks: ['10.1.0.0/24'], gateways: [] },
    { name: 'wan', networks: ['192.0.2.0/24'], gateways: ['192.0.2.1'] },
  ];
  const flowsTo = ['10.1.0.5', '198.51.100.1', '198.51.100.200'].map((dst) => flowOf({ dst }));

  /** fw2 has the name enp2s0 for dmz. */
  function pathsWith(name: string, findings: object[]) {
    const status = { interfaces: [{ name, state: 'untested' }], findings };
    const tables = {
      routes: [{ network: '198.51.100.0/25' }, { network: '0.0.0.0/0' }],
      rules: [],
    };
    const counterparts = links.map((planned) => ({ planned }));
    return new UntestedPaths({
      flowClasses: new FlowClasses(tables, { links: new Map(links.map((it) => [it.name, it])) }),
      statusOf: () => status,
      ownLinkName: (it) => (it.name === 'enp2s0' ? 'dmz' : it.name),
      flowFindings: (all) => new FlowFindings(all, counterparts, { route: () => 'no-route' }),
    });
  }

  const place = (subject: string, name: string, network: string | null = null) => [
    { state: 'untested', subject, interface: name, network, message: 'Any text' },
  ];

  it.each([
    ['an interface with another name', 'enp2s0', place('interface', 'enp2s0'), [1, 0, 0]],
    ['the uplink', 'wan', place('interface', 'wan'), [0, 1, 1]],
    ['a route', 'wan', place('route', 'wan', '198.51.100.0/25'), [0, 1, 0]],
    ['an interface whose finding is cut off', 'wan', [], [0, 1, 1]],
  ])('are only those that use %s', (_, name, findings, expected) => {
    const paths = pathsWith(name, findings);
    expect([0, 2_000, 3_000, 9_000].map((nowMs) => paths.check(['fw2'], nowMs))).toEqual([
      false,
      false,
      true,
      false,
    ]);
    const onPath = paths.onPath();
    expect(flowsTo.map((it) => onPath(it).length)).toEqual(expected);
  });
});

describe('a standby that gets no reply on the WAN, where nobody else does', () => {
  function setSilent({ site, standbys }, isSilent: boolean) {
    standbys[0].paths.ports.wan.isIsolated = isSilent;
    site.networks.wan.stations[0].isSilent = isSilent;
  }

  it('makes the session unproven in every view, and stays ready', () =>
    onPathSite({ isWatched: true, hasWitness: true }, async (paths) => {
      const { world, site, active } = paths;
      const standby = paths.standbys[0]!;
      setSilent(paths, true);
      await world.sleep(25_000);
      for (const { daemon } of site.machines) {
        expect(daemon!.admin.status()).toMatchObject({
          health: {
            ...{ sessionsSafe: false, protection: 'unproven', severity: 'warning' },
            summary: expect.stringMatching(/can take over\. Not all .*: 1 unproven\.$/),
            problems: [{ code: 'sessions-unproven', peers: [standby.id] }],
          },
          coverage: { share: 0, sessions: { protected: 0, unproven: 1, unprotected: 0 } },
        });
      }
      expect(await standby.daemon!.admin.explain({ limit: 1 })).toMatchObject({
        flows: [{ survives: false, protection: 'unproven', reason: 'path-untested' }],
      });
      setSilent(paths, false);
      await world.sleep(6_000);
      expect(healthOf(active)).toMatchObject({ sessionsSafe: true, problems: [] });
    }));

  it('does not count while it is drained beside another standby', () =>
    onPathSite({ isWatched: true, firewalls: 3 }, async (paths) => {
      const { world, active } = paths;
      setSilent(paths, true);
      await world.sleep(25_000);
      expect(healthOf(active)!.protection).toBe('unproven');
      await paths.standbys[0]!.daemon!.admin.drain();
      await world.sleep(1_000);
      expect(healthOf(active)!.protection).toBe('protected');
    }));
});

it('a plain pair has no unproven session after its start, or after a move', () =>
  onPathSite({ isWatched: true }, async (paths) => {
    const { world, site } = paths;
    const moved = paths.active.daemon!.admin.transfer(paths.standbys[0]!.id);
    const isUnproven = () => site.machines.some((it) => healthOf(it)?.protection === 'unproven');
    expect(await world.until(isUnproven, 20_000)).toBe(false);
    await moved;
    expect(healthOf(paths.active)).toMatchObject({ sessionsSafe: true, problems: [] });
  }));
