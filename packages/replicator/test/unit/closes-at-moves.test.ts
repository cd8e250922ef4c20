import { describe, expect, it } from 'vitest';
import { site } from '../support/copying-site.ts';
import { flowOf } from '../support/flows.ts';

const TIME_WAIT = 7;
const closed = (sport?: number) => flowOf({ sport, state: TIME_WAIT, timeoutSeconds: 120 });

/** A connection of this age has just closed on fw1. No other node knows that yet. */
async function justClosed(isRare: boolean, ageMs: number) {
  const parts = await site();
  const { clock, fw1 } = parts;
  const { link, groups } = fw1.replicator.parts.firewall!;
  // A standby that forwards makes the commits frequent.
  Object.defineProperty(groups[0]!.parts.forwarders, 'isShared', { value: !isRare });
  link.publish();
  fw1.kernel.born(flowOf());
  await clock.advance(ageMs);
  // The first close after a silence would leave at once.
  fw1.kernel.born(flowOf({ sport: 2 }));
  fw1.kernel.changed(closed(2));
  await clock.advance(30);
  fw1.kernel.changed(closed());
  await clock.advance(30);
  return parts;
}

describe.each([
  { commits: 'rare', ageMs: 10 },
  { commits: 'rare', ageMs: 5_000 },
  { commits: 'frequent', ageMs: 10 },
  { commits: 'frequent', ageMs: 5_000 },
])('a close just before a move, after $ageMs ms, with $commits commits', ({ commits, ageMs }) => {
  it('reaches the new MASTER if its batch is too late and the daemon exits', async () => {
    const { clock, fw1, fw2, stall, failOver } = await justClosed(commits === 'rare', ageMs);
    stall();
    fw1.setVrrp('BACKUP');
    await clock.advance(5);
    await failOver();
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(TIME_WAIT);
  });

  it.each([0, 50])(
    'reaches it by the log alone, if its data thread is %i ms behind',
    async (ms) => {
      const { clock, fw1, fw2 } = await justClosed(commits === 'rare', ageMs);
      fw1.sendDirect = () => true;
      fw2.deaf = true;
      fw1.setVrrp('BACKUP');
      await clock.advance(20);
      fw2.kernel.late = new Promise((resolve) => clock.setTimer(ms, resolve));
      fw2.setVrrp('MASTER');
      fw2.deaf = false;
      fw2.catchUp();
      await clock.advance(3_000);
      expect(fw2.replicator.groups[0]!.isActive).toBe(true);
      expect(fw2.kernel.get(flowOf())?.tcpState).toBe(TIME_WAIT);
    },
  );
});

describe('a copy that the log never gets, on a standby whose daemon is stopped', () => {
  const udp = flowOf({ protocol: 17 });

  async function copied() {
    const parts = await site();
    for (const flow of [flowOf(), udp]) parts.fw1.kernel.born(flow);
    await parts.clock.advance(10);
    parts.fw2.kill();
    parts.fw3.losePower();
    parts.fw1.kill();
    return parts;
  }

  it('is deleted before a move, if its connection has ended', async () => {
    const { clock, fw1, fw2 } = await copied();
    for (const flow of [flowOf(), udp]) fw1.kernel.vanished(flow);
    await fw1.start();
    await fw2.start();
    while (!fw2.replicator.groups[0]!.isReady) await clock.advance(50);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await clock.advance(3_000);
    expect([fw2.kernel.has(flowOf()), fw2.kernel.has(udp)]).toEqual([false, false]);
  });

  it('stays while no active node shows that', async () => {
    const { cluster, clock, fw2 } = await copied();
    cluster.elect('fw2');
    await fw2.start();
    await clock.advance(9_000);
    expect([fw2.kernel.has(flowOf()), fw2.kernel.has(udp)]).toEqual([true, true]);
  });
});
