import { expect, it } from 'vitest';
import type { Site } from '../../sim/site.ts';
import { onQuietSite } from '../support/simulated-site.ts';

const asleep = ({ firewalls }: Site) =>
  firewalls.map(({ daemon }) => daemon!.member.parts.firewall!.context.sleep.isAsleep);
const leaderOf = ({ machines }: Site) =>
  machines.find(({ daemon }) => daemon?.consensus?.status().role === 'leader');

it('sleeps without an election, and commits a flow in its sleep', () =>
  onQuietSite(1, {}, async (site) => {
    const { consensus } = leaderOf(site)!.daemon!;
    let changes = 0;
    for (const { daemon } of site.machines) daemon!.consensus!.onChange(() => changes++);
    await site.world.sleep(30_000);
    expect(asleep(site)).toEqual([true, true, true]);
    site.clients.openOne();
    await site.world.sleep(1_000);
    expect(asleep(site)).toEqual([true, true, true]);
    for (const { daemon } of site.firewalls) expect(daemon!.table.size).toBe(1);
    expect([changes, consensus!.status().role]).toEqual([0, 'leader']);
  }));

it.each([{ mode: 'lead' }, { mode: 'strict' }, { hasWitness: true, firewalls: 2 }])(
  'stays awake with %o',
  (changes) => onQuietSite(1, changes, async (site) => expect(asleep(site)).not.toContain(true)),
);

it.each([1, 2, 3, 4, 5, 6, 7])(
  'replaces a leader that freezes in its sleep within a second: %i',
  (seed) =>
    onQuietSite(seed, {}, async (site) => {
      const leader = leaderOf(site)!;
      expect(asleep(site)).toEqual([true, true, true]);
      leader.daemon!.process.freeze();
      await site.world.sleep(1_000);
      expect(leaderOf({ machines: site.machines.filter((it) => it !== leader) })).toBeDefined();
    }),
);

it('wakes a leader that gets no beacon at all', () =>
  onQuietSite(1, {}, async (site) => {
    const leader = leaderOf(site)!;
    expect(asleep(site)).toEqual([true, true, true]);
    for (const other of site.machines) if (other !== leader) other.daemon!.process.freeze();
    await site.world.sleep(300);
    expect(leader.daemon!.member.parts.firewall!.context.sleep.isAsleep).toBe(false);
  }));
