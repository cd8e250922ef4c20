import { describe, expect, it, vi } from 'vitest';
import { roomDefaults } from '../../src/base/options.ts';
import type { FamilyHooks } from '../../src/base/ports.ts';
import { activeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { established, flowOf, Status } from '../support/flows.ts';

const replied = Status.confirmed | Status.seenReply;
const reasonOf = (node: FakeNode): string | null => node.replicator.first.notReadyReason;

describe('K15 room', () => {
  it('K15 room and hooks: flows are created up to 90 % of the limit, ASSURED ones up to 97 %', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw2.kernel.entriesMax = 100;
    for (let sport = 1; sport <= 100; sport += 1) {
      fw1.kernel.born(flowOf({ sport, status: replied, protocol: 17 }));
    }
    await cluster.clock.advance(200);
    expect(fw2.kernel.count()).toBe(90);
    for (let sport = 101; sport <= 200; sport += 1) {
      fw1.kernel.born(flowOf({ sport, status: established }));
    }
    await cluster.clock.advance(200);
    expect(fw2.kernel.count()).toBe(97);
    expect(fw2.counters.noRoom).toBeGreaterThanOrEqual(103);
    expect(cluster.node('fw3').kernel.count()).toBe(200);
  });

  it('K15 room and hooks: batches that the kernel has not answered yet have taken their places', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw2.kernel.entriesMax = 1_000;
    fw2.kernel.pause();
    for (let sport = 1; sport <= 2_000; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(200);
    fw2.kernel.resume();
    await cluster.clock.advance(200);
    expect(fw2.kernel.count()).toBe(970);
  });

  it('K15 room and hooks: a batch that could not be built holds no places', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw2.kernel.entriesMax = 10;
    const create = vi.spyOn(Object.getPrototypeOf(fw2.kernel.newBatch()), 'create');
    for (let failure = 0; failure < 30; failure += 1) {
      create.mockImplementationOnce(() => {
        throw new Error('cannot be encoded');
      });
    }
    for (let sport = 1; sport <= 5; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(120_000);
    create.mockRestore();
    expect(fw2.kernel.count()).toBe(5);
  });

  it.each([
    [
      'had no room',
      (node: FakeNode) => {
        node.kernel.entriesMax = 10;
      },
    ],
    [
      'had no memory (ENOMEM)',
      (node: FakeNode) => {
        node.kernel.refuses = (verb) => (verb === 'create' ? 12 : 0);
      },
    ],
  ])(
    'K15 room and hooks: an active kernel that %s at its promotion gets the flows later',
    async (_, obstruct) => {
      const cluster = await activeCluster();
      const [fw1, fw2, fw3] = [cluster.node('fw1'), cluster.node('fw2'), cluster.node('fw3')];
      obstruct(fw2);
      for (let sport = 1; sport <= 20; sport += 1) fw1.kernel.born(flowOf({ sport }));
      await cluster.clock.advance(5_000);
      fw1.kill();
      cluster.elect('fw3');
      fw2.setVrrp('MASTER');
      await cluster.clock.advance(5_000);
      expect(fw2.replicator.first.isActive).toBe(true);
      expect(fw2.kernel.count()).toBeLessThan(20);
      fw2.kernel.entriesMax = 1_000;
      fw2.kernel.refuses = () => 0;
      await cluster.clock.advance(60_000);
      expect([fw2.kernel.count(), fw3.table.size]).toEqual([20, 20]);
    },
  );

  it('K15 room and hooks: what had no room is not taken for ended when the same node activates anew', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2, fw3] = [cluster.node('fw1'), cluster.node('fw2'), cluster.node('fw3')];
    fw2.kernel.entriesMax = 10;
    for (let sport = 1; sport <= 20; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(5_000);
    fw1.kill();
    cluster.elect('fw3');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(5_000);
    fw2.replicator.first.dispatch({ kind: 'sequence-lost' });
    await cluster.clock.advance(60_000);
    expect(fw2.state.group('default').epoch).toBe(3);
    expect(fw3.table.size).toBe(20);
    fw2.kernel.entriesMax = 1_000;
    await cluster.clock.advance(60_000);
    expect([fw2.kernel.count(), fw3.table.size]).toEqual([20, 20]);
  });

  it('K15 room and hooks: what has ended while a standby was away leaves it, to make room', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw2.kernel.entriesMax = 30;
    for (let sport = 101; sport <= 120; sport += 1) fw2.kernel.unobserved(flowOf({ sport }));
    for (let sport = 1; sport <= 20; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(500);
    expect(fw2.trackFile).toBe(0);
    await cluster.clock.advance(120_000);
    expect(fw2.kernel.count()).toBe(20);
    expect(fw2.trackFile).toBe(1);
  });

  it('a batch that creates asks how full the kernel is, and no other', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const count = vi.spyOn(fw2.kernel, 'count');
    fw1.kernel.born(flowOf({}));
    await cluster.clock.advance(100);
    expect(count).toHaveBeenCalledTimes(1);
    fw1.kernel.died(flowOf({}));
    await cluster.clock.advance(100);
    expect(fw2.kernel.entries.size).toBe(0);
    expect(count).toHaveBeenCalledTimes(1);
  });

  it('K15 room and hooks: a standby without room is not ready, says why, and is again when there is room', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    expect(fw2.trackFile).toBe(1);
    fw2.kernel.entriesMax = 10;
    for (let sport = 1; sport <= 20; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(500);
    expect(fw2.trackFile).toBe(0);
    expect(reasonOf(fw2)).toMatch(/no room .* 9 entries, nf_conntrack_max is 10/);
    fw2.kernel.entriesMax = 100;
    await cluster.clock.advance(3_000);
    expect(fw2.kernel.count()).toBe(20);
    expect(fw2.trackFile).toBe(1);
  });

  it('K15 room and hooks: kernel.maxEntries lowers the limit, and the reason names it', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw2.kill();
    await fw2.start({ room: { ...roomDefaults, entriesMax: 10 } });
    await cluster.clock.advance(3_000);
    expect(fw2.trackFile).toBe(1);
    for (let sport = 1; sport <= 20; sport += 1) fw1.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(500);
    expect(reasonOf(fw2)).toMatch(/kernel\.maxEntries is 10/);
    expect(fw2.kernel.count()).toBe(9);
    await cluster.clock.advance(60_000);
    expect(fw2.trackFile).toBe(0);
  });
});

describe('K15 hooks', () => {
  const off: FamilyHooks = { tracks: false, translates: false };
  const tracking: FamilyHooks = { tracks: true, translates: false };

  it('K15 room and hooks: a node whose kernel tracks no more is not ready, and is again when it does', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.kernel.born(flowOf());
    await cluster.clock.advance(100);
    const { ipv4, ipv6 } = fw2.kernel.hooked;
    fw2.kernel.hooked = { ipv4: off, ipv6 };
    await cluster.clock.advance(2_000);
    expect(fw2.trackFile).toBe(0);
    expect(reasonOf(fw2)).toMatch(/tracks no IPv4 connections/);
    fw2.kernel.hooked = { ipv4, ipv6 };
    await cluster.clock.advance(2_000);
    expect(fw2.trackFile).toBe(1);
  });

  it.each([
    ['NAT chain', tracking, 2_500],
    ['rules', off, 1_000],
  ])(
    'M13 a MASTER stays through reloads without its %s, and yields after a flush',
    async (_, ipv4, gapMs) => {
      const cluster = await activeCluster();
      const fw1 = cluster.node('fw1');
      fw1.kernel.born(flowOf({ natTo: '192.168.1.100', status: established | Status.srcNat }));
      await cluster.clock.advance(2_000);
      const loaded = fw1.kernel.hooked;
      const values = new Set<number>();
      const run = async (hooks: typeof loaded, durationMs: number) => {
        fw1.kernel.hooked = hooks;
        for (let ms = 0; ms < durationMs; ms += 100) {
          await cluster.clock.advance(100);
          values.add(fw1.trackFile);
        }
      };
      for (let reloads = 0; reloads < 4; reloads += 1) {
        await run({ ...loaded, ipv4 }, gapMs);
        await run(loaded, 500);
      }
      expect([...values]).toEqual([1]);
      await run({ ...loaded, ipv4 }, gapMs + 1_800);
      expect(fw1.trackFile).toBe(0);
      expect(reasonOf(fw1)).toMatch(/load the firewall's rules/);
    },
  );

  it('K15 room and hooks: a kernel that does not answer is asked once, and keeps only a starting node from being ready', async () => {
    const cluster = await activeCluster();
    const fw2 = cluster.node('fw2');
    let answer = (): void => undefined;
    const hooks = vi.spyOn(fw2.kernel, 'hooks').mockReturnValue(
      new Promise((resolve) => {
        answer = () => resolve(fw2.kernel.hooked);
      }),
    );
    await cluster.clock.advance(10_000);
    expect(hooks).toHaveBeenCalledOnce();
    expect(reasonOf(fw2)).toBeNull();
    fw2.kill();
    await fw2.start();
    await cluster.clock.advance(10_000);
    expect(reasonOf(fw2)).toMatch(/has not been checked yet/);
    answer();
    await cluster.clock.advance(1_000);
    expect(reasonOf(fw2)).toBeNull();
  });

  it('K15 room and hooks: looks that fail keep no node from being ready, and are repeated', async () => {
    const cluster = await activeCluster();
    const fw2 = cluster.node('fw2');
    fw2.kill();
    const hooks = vi.spyOn(fw2.kernel, 'hooks').mockRejectedValue(new Error('no answer'));
    await fw2.start();
    cluster.node('fw1').kernel.born(flowOf());
    await cluster.clock.advance(10_000);
    expect(reasonOf(fw2)).toBeNull();
    hooks.mockResolvedValue({ ipv4: off, ipv6: off });
    await cluster.clock.advance(2_000);
    expect(reasonOf(fw2)).toMatch(/tracks no IPv4 connections/);
  });

  it('K15 room and hooks: a NAT chain is asked for only while the table has translated flows of the family', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw2.kernel.hooked = { ipv4: tracking, ipv6: { tracks: false, translates: false } };
    fw1.kernel.born(flowOf({ sport: 1 }));
    await cluster.clock.advance(2_000);
    expect(fw2.trackFile).toBe(1);
    const nat = { natTo: '192.168.1.100', status: established | Status.srcNat };
    fw1.kernel.born(flowOf({ sport: 2, ...nat }));
    await cluster.clock.advance(2_000);
    expect(reasonOf(fw2)).toMatch(/no NAT chain for IPv4/);
    fw1.kernel.died(flowOf({ sport: 2, ...nat }));
    await cluster.clock.advance(2_000);
    expect(fw2.trackFile).toBe(1);
  });

  it('K15 room and hooks: flows of a family that is switched off here keep the node from being ready', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.kernel.born(flowOf({ src: 'fd00::3', dst: 'fd01::3' }));
    await cluster.clock.advance(2_000);
    expect(reasonOf(fw2)).toMatch(/tracks no IPv6 connections/);
  });
});
