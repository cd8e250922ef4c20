import { describe, expect, it } from 'vitest';
import { replicationDefaults } from '../../src/base/options.ts';
import { site } from '../support/copying-site.ts';
import { flowOf, Status } from '../support/flows.ts';

const SYN_RECV = 2;
const synAck = { status: Status.confirmed | Status.seenReply, state: SYN_RECV, timeoutSeconds: 60 };

describe('a held reply in mode sync', () => {
  const sync = { replication: { ...replicationDefaults, default: 'sync' } };

  it('passes without a commit when every ready standby has its flow, which then survives', async () => {
    const { clock, fw1, fw3, stall, failOver } = await site(sync);
    stall();
    fw3.kernel.pause();
    const id = fw1.kernel.holdReply(flowOf(synAck));
    await clock.advance(100);
    expect(fw1.kernel.released).toEqual([]);
    fw3.kernel.resume();
    await clock.advance(0);
    expect([fw1.kernel.released, fw1.counters.syncProtected]).toEqual([[id], 1]);
    await failOver();
    expect(fw3.table.find(flowOf())).toBeGreaterThanOrEqual(0);
  });

  it.each([
    ['is silent', 51, (node) => node.kernel.pause()],
    ['refuses the flow', 1, (node) => Object.assign(node.kernel, { refuses: () => 22 })],
    ['is not connected', 1, (node) => Object.assign(node, { connected: false })],
  ])('passes with the commit if a ready standby %s', async (_, afterMs, fail) => {
    const { clock, fw1, fw3 } = await site(sync);
    fail(fw3);
    await clock.advance(0);
    const id = fw1.kernel.holdReply(flowOf(synAck));
    await clock.advance(afterMs);
    expect([fw1.kernel.released, fw1.counters.syncProtected, fw1.table.size]).toEqual([[id], 1, 2]);
  });

  it.each([
    ['needs the commit while a standby that is cut off can still take over', 'fw1', 1_000, false],
    ['needs no commit once that standby has stepped back', 'fw1', 10_000, true],
    ['needs the commit if another leader may still reach that standby', 'fw2', 10_000, false],
  ])('%s', async (_, leader, silenceMs, passes) => {
    const { cluster, clock, fw1, fw3, stall } = await site(sync);
    fw3.connected = false;
    await clock.advance(silenceMs);
    expect(fw3.trackFile).toBe(silenceMs < 10_000 ? 1 : 0);
    cluster.elect(leader);
    stall();
    await clock.advance(0);
    const id = fw1.kernel.holdReply(flowOf(synAck));
    await clock.advance(1);
    expect(fw1.kernel.released.includes(id)).toBe(passes);
  });

  it('is protected during an election', async () => {
    const { cluster, clock, fw1 } = await site(sync);
    cluster.elect('');
    fw1.kernel.holdReply(flowOf(synAck));
    await clock.advance(1);
    expect(fw1.counters.syncProtected).toBe(1);
  });

  it.each([
    ['waits for a slow standby that has answered lately', 0, 1],
    ['does not wait long for a standby that has stopped answering', 200, 0],
  ])('without a quorum %s', async (_, silenceMs, protectedFlows) => {
    const { cluster, clock, fw1, fw3, stall } = await site(sync);
    stall();
    fw1.kernel.holdReply(flowOf({ ...synAck, sport: 2 }));
    await clock.advance(1 + silenceMs);
    cluster.elect('');
    fw3.kernel.pause();
    const id = fw1.kernel.holdReply(flowOf(synAck));
    await clock.advance(100);
    expect(fw1.kernel.released.includes(id)).toBe(protectedFlows === 0);
    fw3.kernel.resume();
    await clock.advance(1);
    expect(fw1.counters.syncProtected).toBe(1 + protectedFlows);
  });

  it('without a quorum does not wait out a long deadline for a standby that has just died', async () => {
    const replication = { ...sync.replication, syncDeadlineMs: 2_000 };
    const { cluster, clock, fw1, fw3, stall } = await site({ replication });
    stall();
    fw1.kernel.holdReply(flowOf({ ...synAck, sport: 2 }));
    await clock.advance(1);
    cluster.elect('');
    fw3.kernel.pause();
    const id = fw1.kernel.holdReply(flowOf(synAck));
    await clock.advance(501);
    expect(fw1.kernel.released).toContain(id);
  });

  it('is protected on a standby', async () => {
    const { cluster, clock, fw2 } = await site(sync);
    fw2.kernel.holdReply(flowOf(synAck));
    await clock.advance(1);
    expect(fw2.counters.syncProtected).toBe(1);
    expect(cluster.nodes.map(({ kernel }) => kernel.has(flowOf()))).toEqual([true, true, true]);
  });
});
