import { describe, expect, it } from 'vitest';
import { disturbances, flap, oneSidedFaults } from '../../sim/paths/path-faults.ts';
import { failuresOf, type PathSite } from '../../sim/paths/path-site.ts';
import { healthOf } from '../../sim/verdict/readings.ts';
import { encodePeerMessage, PeerMessageKind } from '../../src/cluster/calls/messages.ts';
import { onPathSite } from '../support/simulated-site.ts';

const preferred = { priorities: { fw1: 110 } };
const blockAll = oneSidedFaults['blocked ports'];

function expectCalm({ moves, failures }: PathSite): void {
  expect({ moves, failures: [...failures] }).toEqual({ moves: [], failures: [] });
}

describe('a firewall that returns', () => {
  it.each([
    ['for preempt_delay', 12_000, 3_000],
    ['for its default route', 0, 11_000],
  ])('waits %s before its failback', (_, failbackDelayMs, routeMs) =>
    onPathSite({ ...preferred, paths: { failbackDelayMs } }, async (paths) => {
      const { world, site } = paths;
      const fw1 = site.machine('fw1');
      await paths.within(10_000, 'fw1 is active', () => paths.active === fw1);
      fw1.losePower();
      await world.sleep(3_000);
      paths.forget();
      fw1.paths.hasDefaultRoute = false;
      fw1.boot();
      await world.sleep(routeMs);
      fw1.paths.hasDefaultRoute = true;
      await world.sleep(11_500 - routeMs);
      expect(paths.moves).toEqual(['fw2']);
      await paths.within(5_000, 'the failback', () => paths.active === fw1);
      expect(paths.outageMs).toBe(0);
    }),
  );

  // A pair's MASTER takes a new epoch when the quorum returns, which refuses the other claim. With a witness, only the deferral prevents it.
  it.each([
    ['after a boot beside a witness, and open in turn', true, 5_000, true],
    ['after a boot beside a witness, and open together', true, 0, true],
    ['after a boot, and open in turn', true, 5_000, false],
    ['after a boot, and open together', true, 0, false],
    ['while it runs, and open in turn', false, 5_000, false],
    ['while it runs, and open together', false, 0, false],
  ])('leaves the MASTER alone if its ports block %s', (_, boots, gapMs, hasWitness) =>
    onPathSite({ hasWitness }, async (paths) => {
      const { world } = paths;
      const standby = paths.standbys[0]!;
      if (boots) standby.losePower();
      blockAll(standby.paths, true);
      // It is MASTER before its daemon runs, and the other firewall has stopped probing by then.
      standby.startKeepalived();
      await world.sleep(boots ? 8_000 : 0);
      standby.boot();
      await world.sleep(5_000);
      expect(standby.instances[0]!.state).toBe('MASTER');
      standby.paths.ports.lan.isBlocked = false;
      await world.sleep(gapMs);
      blockAll(standby.paths, false);
      await paths.within(5_000, 'it is ready', () => standby.daemon!.isReady);
      expect([paths.moves, paths.outageMs]).toEqual([[], 0]);
    }),
  );
});

describe('a standby that fails', () => {
  it('is named with its interface, and stays a last resort', () =>
    onPathSite({ isWatched: true }, async (paths) => {
      const { world, site, active } = paths;
      const standby = paths.standbys[0]!;
      standby.paths.ports.wan.isBlocked = true;
      await world.sleep(5_000);
      const { sessionsSafe, problems } = healthOf(active)!;
      expect([sessionsSafe, standby.daemon!.isReady]).toEqual([false, false]);
      expect(problems.find(({ code }) => code === 'path-failed')).toMatchObject({
        member: standby.id,
        message: expect.stringContaining('wan'),
      });
      active.losePower();
      await paths.within(1_200, 'the failover', () => site.owners(0)[0] === standby);
    }));

  it("loses the epoch again that it has taken while the MASTER's daemon was frozen", () =>
    onPathSite({ hasWitness: true }, async (paths) => {
      const { world, active } = paths;
      const standby = paths.standbys[0]!;
      blockAll(standby.paths, true);
      await world.sleep(3_000);
      active.daemon!.process.freeze();
      await world.sleep(3_000);
      active.daemon!.process.thaw();
      await world.sleep(7_000);
      expect([paths.moves, paths.outageMs]).toEqual([[standby.id, active.id], 0]);
    }));

  it('gets no traffic from a MASTER that lacks something else, until it is repaired', () =>
    onPathSite({}, async (paths) => {
      const { world, active } = paths;
      const standby = paths.standbys[0]!;
      standby.paths.ports.wan.isBlocked = true;
      active.paths.hasDefaultRoute = false;
      await world.sleep(8_000);
      expect([paths.moves, paths.failures.size]).toEqual([[], 2]);
      standby.paths.ports.wan.isBlocked = false;
      await paths.within(5_000, 'the move', () => paths.isForwarding);
    }));
});

describe('a MASTER that fails', () => {
  it.each([
    ['follow', 'blocked WAN port'],
    ['lead', 'blocked WAN port'],
    ['strict', 'blocked WAN port'],
    [null, 'blocked WAN port'],
    ['follow', 'blocked ports'],
    ['follow', 'lost route'],
  ] as const)('hands over in the mode %s: %s', (mode, fault) =>
    onPathSite({ mode, hasWitness: mode === 'strict' }, async (paths) => {
      const { world, active, standbys } = paths;
      oneSidedFaults[fault](active.paths, true);
      await world.sleep(10_000);
      expect(paths.moves).toEqual([standbys[0]!.id]);
      expect(paths.outageMs).toBeLessThan(5_000);
      expect(failuresOf(active)).not.toEqual([]);
    }),
  );

  it(
    'moves the traffic once while its port flaps, and gets it back a minute later',
    { tags: ['long'] },
    () =>
      onPathSite(preferred, async (paths) => {
        const { world, active } = paths;
        for (let turn = 0; turn < 8; turn += 1) {
          active.paths.ports.wan.isBlocked = turn % 2 === 0;
          await world.sleep(5_000);
        }
        await world.sleep(50_000);
        expect(paths.moves).toEqual(['fw2']);
        await paths.within(10_000, 'the failback', () => paths.active === active);
      }),
  );

  it('hands over again after it had to take the traffic back as a last resort', () =>
    onPathSite({}, async (paths) => {
      const { world, active } = paths;
      const standby = paths.standbys[0]!;
      active.paths.ports.wan.isBlocked = true;
      await world.sleep(6_000);
      standby.losePower();
      await world.sleep(7_000);
      standby.boot();
      await paths.within(12_000, 'the move', () => paths.isForwarding);
    }));

  it.each([
    ['with `report`', { paths: { checks: { fw1: 'report', fw2: 'report' } } }],
    ['in a trial', { isTrial: true }],
  ] as const)('is only reported %s', (_, plan) =>
    onPathSite(plan, async ({ world, active, moves }) => {
      active.paths.ports.wan.isBlocked = true;
      await world.sleep(6_000);
      expect([moves, failuresOf(active)]).toEqual([[], [`${active.id} interface wan`]]);
    }),
  );
});

describe('nothing moves or fails', () => {
  it.each(['silent gateway', 'dozing hosts'] as const)(
    'with a flapping fault for all: %s',
    { tags: ['long'] },
    (name) =>
      onPathSite({}, async (paths) => {
        paths.site.networks.wan.hasTraffic = true;
        await flap(paths, disturbances[name], 30_000);
        expectCalm(paths);
      }),
  );

  it('when a daemon freezes while the gateway is down', () =>
    onPathSite({}, async (paths) => {
      for (const { daemon } of paths.site.firewalls) {
        disturbances['silent gateway'](paths, true);
        await paths.world.sleep(2_200);
        daemon!.process.freeze();
        disturbances['silent gateway'](paths, false);
        await paths.world.sleep(3_000);
        daemon!.process.thaw();
        await paths.world.sleep(2_000);
      }
      expectCalm(paths);
    }));

  it.each(['fw1', 'fw2'])('when %s has the checks off, and nothing is probed', (id) =>
    onPathSite({ ...preferred, paths: { checks: { [id]: 'off' } } }, async (paths) => {
      paths.active.paths.ports.wan.isBlocked = true;
      await paths.world.sleep(5_000);
      expectCalm(paths);
      for (const it of paths.site.firewalls)
        expect([it.daemon!.isReady, it.paths.probes]).toEqual([true, 0]);
    }),
  );

  it('after malformed messages, and the checks keep their slow pace', () =>
    onPathSite({}, async (paths) => {
      const { active, world } = paths;
      const standby = paths.standbys[0]!;
      const link = { name: 'none', networks: ['10.0.0.0/999'], vips: [] };
      const messages = [
        null,
        { kind: 'newer' },
        { kind: 'state', summary: {} },
        { kind: 'paths', paths: [{ id: 1, legs: [] }], isWhole: true },
        { kind: 'doubts', requests: [{ id: '', round: 1, link, neighbors: ['10.0.0.1'] }] },
        { kind: 'evidence', evidence: [{ id: 'wan', round: 1, hasReply: true }] },
        { kind: 'routes', worse: [-1], better: [99] },
      ];
      const header = { kind: PeerMessageKind.pathChecks, node: active.id, group: 'blue', id: '' };
      const { probes, reads } = standby.paths;
      for (const text of ['', '{', ...messages.map((it) => JSON.stringify(it))]) {
        const bytes = encodePeerMessage({ ...header, operations: Buffer.from(text) });
        expect(active.daemon!.consensus!.sendDirect!(standby.id, bytes)).toBe(true);
      }
      await world.sleep(6_000);
      expectCalm(paths);
      expect(standby.daemon!.isReady).toBe(true);
      expect(standby.paths.probes - probes).toBe(6);
      expect(standby.paths.reads - reads).toBeLessThan(10);
    }));
});
