import { ConntrackTcpFlag } from '@raftwall/netlink/constants';
import { describe, expect, it } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { site } from '../support/copying-site.ts';
import { established, flowOf, Status } from '../support/flows.ts';

// The numbers are those of "Known cases" in docs/internals/data-thread.md.

const [SYN_RECV, ESTABLISHED, TIME_WAIT] = [2, 3, 7];
const use = (natPort: number, spec = {}) =>
  flowOf({ natTo: '192.168.1.100', natPort, status: established | Status.srcNat, ...spec });
const own = (flow) => Object.assign(flow, { tcpFlagsOriginal: ConntrackTcpFlag.maxAckSet });
const stream = (timeoutSeconds: number) => use(5_000, { protocol: 17, timeoutSeconds });

function expectOpen({ nodes }, { replyL4 }) {
  for (const { kernel } of nodes)
    expect(kernel.get(flowOf())).toMatchObject({ replyL4, tcpState: ESTABLISHED });
}

describe.each([5_000, 5_001])('the next connection has the NAT port %i', (port) => {
  it.each(['changed', 'died'])(
    'case 6: a restarted standby that has seen no packet keeps it, although the row has %s',
    async (how) => {
      const { cluster, clock, fw1, fw2 } = await site();
      fw1.kernel.born(use(5_000));
      await clock.advance(3_000);
      fw2.kill();
      fw1.kernel[how](use(5_000, { state: TIME_WAIT }));
      await clock.advance(1_000);
      fw2.kernel.unobserved(own(use(port)));
      await fw2.start();
      await clock.advance(15_000);
      expectOpen(cluster, use(port));
    },
  );

  it.each(['in time', 'lost'])(
    "case 8: a new MASTER gets the earlier one's close late, and its own events are %s",
    async (events) => {
      const { cluster, clock, fw1, fw2 } = await site();
      fw1.kernel.born(use(5_000));
      await clock.advance(3_000);
      fw2.deaf = true;
      fw1.kernel.changed(use(5_000, { state: TIME_WAIT }));
      await clock.advance(200);
      fw1.setVrrp('BACKUP');
      // The packets come before keepalived's notification.
      if (events === 'lost') fw2.kernel.overrun();
      fw2.kernel.unobserved(own(use(port)));
      if (events === 'in time')
        for (const state of [SYN_RECV, ESTABLISHED]) fw2.kernel.emit(2, use(port, { state }));
      fw2.deaf = false;
      fw2.catchUp();
      await clock.advance(5);
      if (events === 'lost') fw2.kernel.overrun(0);
      fw2.setVrrp('MASTER');
      await clock.advance(3_000);
      expectOpen(cluster, use(port));
    },
  );
});

it("case 8: a new MASTER has only the earlier connection's handshake when the next one restarts it", async () => {
  const { cluster, clock, fw1, fw2, stall } = await site();
  const synAck = use(5_000, { state: SYN_RECV, status: Status.confirmed | Status.seenReply });
  stall();
  fw1.kernel.born(synAck);
  await clock.advance(5);
  fw1.kernel.changed(use(5_000, { state: TIME_WAIT }));
  fw2.setMastering(true);
  await clock.advance(5);
  for (const flow of [synAck, use(5_000)]) fw2.kernel.changed(flow);
  await clock.advance(5);
  fw2.setVrrp('MASTER');
  await clock.advance(50);
  fw1.setVrrp('BACKUP');
  cluster.drops = () => false;
  await clock.advance(3_000);
  expectOpen(cluster, synAck);
});

it("case 12: a standby's close is on its way to the kernel when the next connection arrives", async () => {
  const { cluster, clock, fw1, fw2, stall } = await site();
  stall();
  fw1.kernel.born(use(5_000));
  await clock.advance(5);
  fw2.kernel.pause();
  fw1.kernel.changed(use(5_000, { state: TIME_WAIT }));
  await clock.advance(150);
  fw1.setVrrp('BACKUP');
  for (const state of [SYN_RECV, ESTABLISHED]) fw2.kernel.changed(use(5_000, { state }));
  fw2.kernel.resume();
  fw2.setVrrp('MASTER');
  cluster.drops = () => false;
  await clock.advance(3_000);
  expectOpen(cluster, use(5_000));
});

it.each([
  ['has expired', true, ({ kernel }) => kernel.died(stream(120))],
  ['was deleted by an operator', false, ({ kernel }) => kernel.deletedBy(4_711, stream(120))],
])(
  'case 7: a UDP flow that %s resumes on the copy of a firewall whose daemon is dead',
  async (_, survives, end) => {
    const { cluster, clock, fw1, fw2 } = await site();
    fw1.kernel.born(stream(120));
    await clock.advance(3_000);
    fw2.kill();
    end(fw1);
    await clock.advance(1_000);
    fw2.kernel.get(stream(120)).timeoutSeconds = 120;
    await fw2.start();
    await clock.advance(15_000);
    expect(cluster.nodes.map(({ kernel }) => kernel.has(stream(120)))).toEqual(
      Array(3).fill(survives),
    );
  },
);

describe('case 10: a UDP stream on the active node, beside a standby that forwards,', () => {
  /** @returns after how many seconds it frees its NAT port there */
  async function lifetime(packetAtSecond: number) {
    const { cluster, clock, fw1, fw2 } = await site();
    fw2.kernel.born(use(6_000, { sport: 2 }));
    fw1.kernel.born(stream(120));
    for (let second = 1; second < 400; second += 1) {
      await clock.advance(1_000);
      const entries = cluster.nodes.map(({ kernel }) => kernel.get(stream(0)));
      for (const entry of entries) entry.timeoutSeconds -= 1;
      if (second === packetAtSecond) entries[1].timeoutSeconds = 120;
      if (entries[0].timeoutSeconds === 0) return second;
    }
  }

  it.each(bySize({ gate: [119], long: [112, 116, 119, 120] }))(
    'keeps its NAT port if its next packet passes that standby after %i s',
    async (second) => {
      expect(await lifetime(second)).toBeGreaterThanOrEqual(second + 120);
    },
  );

  it('expires 15 s late without a packet', async () => {
    expect(await lifetime(0)).toBe(135);
  });
});

it('a connection that opened while the daemon of the MASTER was dead is handed over, although the VIPs have left', async () => {
  const { cluster, clock, fw1, fw2 } = await site();
  const closed = flowOf({ sport: 1 });
  fw1.kill();
  fw1.kernel.unobserved(own(use(5_000)));
  fw1.setVrrp('BACKUP');
  fw2.setVrrp('MASTER');
  await clock.advance(3_000);
  fw2.kernel.died(closed);
  await clock.advance(1_000);
  await fw1.start();
  await clock.advance(15_000);
  expectOpen(cluster, use(5_000));
  expect(cluster.nodes.filter(({ kernel }) => kernel.has(closed))).toEqual([]);
});

it("case 16: a wiped node does not take the first member's connection for its own", async () => {
  const { cluster, clock, fw1, fw2, stall } = await site();
  fw2.kill();
  fw2.loseCheckpoint();
  fw2.kernel.unobserved(own(use(5_000, { timeoutSeconds: 431_000 })));
  stall();
  fw1.kernel.born(use(5_001, { state: SYN_RECV }));
  await clock.advance(50);
  fw2.deaf = true;
  await fw2.start();
  await clock.advance(5);
  fw1.kernel.changed(use(5_001));
  await clock.advance(5);
  cluster.drops = () => false;
  fw2.deaf = false;
  fw2.catchUp();
  await clock.advance(15_000);
  expectOpen(cluster, use(5_001));
});
