import { ConntrackTcpFlag } from '@raftwall/netlink/constants';
import { describe, expect, it } from 'vitest';
import { site } from '../support/copying-site.ts';
import { flowOf, Status } from '../support/flows.ts';

const TIME_WAIT = 7;
const use = (natPort: number, spec = {}) => flowOf({ natTo: '192.168.1.100', natPort, ...spec });
const tracked = (flow) => Object.assign(flow, { tcpFlagsOriginal: ConntrackTcpFlag.maxAckSet });

describe('a MASTER that was behind gives a committed flow its tuples', () => {
  it.each(['unused', 'used', 'closed'])(
    'if its daemon was down, and the %s copy of a deleted flow has the NAT port',
    async (kind) => {
      const { cluster, clock, fw1, fw2 } = await site();
      const next = use(5_000, { sport: 2 });
      fw1.kernel.born(use(5_000));
      await clock.advance(3_000);
      fw2.kill();
      if (kind === 'used') fw2.kernel.get(flowOf()).tcpFlagsOriginal |= ConntrackTcpFlag.maxAckSet;
      if (kind === 'closed') fw2.kernel.get(flowOf()).tcpState = TIME_WAIT;
      fw1.kernel.died(use(5_000, { state: TIME_WAIT }));
      fw1.kernel.born(next);
      await clock.advance(1_000);
      fw1.setVrrp('BACKUP');
      await clock.advance(1_000);
      fw2.setVrrp('MASTER');
      await fw2.start();
      await clock.advance(3_000);
      expect(cluster.nodes.map(({ kernel }) => kernel.has(next))).toEqual([true, true, true]);
    },
  );

  it.each([
    ['NAT port', use(5_000, { sport: 2 })],
    ['original tuple', use(5_001)],
  ])('if its own connection has the %s, and has closed elsewhere', async (_, next) => {
    const { cluster, clock, fw1, fw2 } = await site();
    fw2.deaf = true;
    fw2.setMastering(true);
    await clock.advance(10);
    fw2.kernel.born(tracked(use(5_000)));
    await clock.advance(200);
    fw2.connected = false;
    fw1.kernel.died(use(5_000, { state: TIME_WAIT }));
    fw1.kernel.born(next);
    await clock.advance(500);
    fw1.setVrrp('BACKUP');
    [fw2.deaf, fw2.connected] = [false, true];
    fw2.setVrrp('MASTER');
    fw2.catchUp();
    await clock.advance(3_000);
    for (const { kernel } of cluster.nodes) expect(kernel.get(next)?.replyL4).toBe(next.replyL4);
  });

  it('if the log never had its own connection with that tuple', async () => {
    const { cluster, clock, fw1, fw2 } = await site();
    fw2.connected = false;
    fw2.setVrrp('MASTER');
    await clock.advance(10);
    fw2.kernel.born(tracked(use(5_000)));
    await clock.advance(200);
    fw1.kernel.born(use(5_001));
    await clock.advance(500);
    fw1.setVrrp('BACKUP');
    fw2.connected = true;
    fw2.catchUp();
    await clock.advance(3_000);
    for (const { kernel } of cluster.nodes)
      expect(kernel.get(flowOf())?.replyL4).toBe(use(5_001).replyL4);
  });
});

it("a second MASTER keeps an answered flow when the log gets the other MASTER's stray entry", async () => {
  const { clock, fw1, fw2 } = await site();
  const flow = use(5_000, { protocol: 17 });
  fw1.kernel.born(flow);
  await clock.advance(3_000);
  fw2.setMastering(true);
  fw2.kernel.get(flow).timeoutSeconds = 100;
  fw1.kernel.unobserved(use(5_001, { protocol: 17, status: Status.confirmed }));
  await Promise.all([fw1.replicator.resyncNow(), clock.advance(200)]);
  expect(fw2.kernel.get(flow)?.replyL4).toBe(flow.replyL4);
});
