import { describe, expect, it } from 'vitest';
import { rareWindowMs } from '../../src/base/options.ts';
import { KernelEventKind } from '../../src/base/ports.ts';
import { packFlows } from '../../src/replication/flows/packed-flows.ts';
import { site } from '../support/copying-site.ts';
import { flowOf, Status } from '../support/flows.ts';

const [SYN_RECV, ESTABLISHED, TIME_WAIT] = [2, 3, 7];
const synAck = { status: Status.confirmed | Status.seenReply, state: SYN_RECV, timeoutSeconds: 60 };
const nat = (natPort: number, sport = 40_000) => flowOf({ sport, natTo: '192.168.1.100', natPort });

describe('a new flow', () => {
  it('is in the kernels of the standbys at once, and in the log with the next window', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(flowOf({ protocol: 17, timeoutSeconds: 30, status: synAck.status }));
    await clock.advance(1);
    expect(fw2.kernel.get(flowOf({ protocol: 17 }))?.timeoutSeconds).toBe(630);
    await clock.advance(rareWindowMs - 10);
    expect(fw2.table.size).toBe(1);
    await clock.advance(10);
    expect(fw2.table.size).toBe(2);
    expect(fw2.kernel.log).toEqual(['create 40000']);
    expect(fw2.kernel.get(flowOf({ protocol: 17 }))?.timeoutSeconds).toBe(630);
  });

  it('is committed promptly if a standby takes no copies', async () => {
    const { cluster, clock, fw1, fw2 } = await site();
    cluster.takesDirect = false;
    fw1.kernel.born(flowOf());
    await clock.advance(5);
    expect(fw2.kernel.has(flowOf())).toBe(true);
  });

  it('survives without a commit, also through a resync, and the next active node logs it', async () => {
    const { clock, fw1, fw2, fw3, stall, failOver } = await site();
    await clock.advance(15_000);
    stall();
    fw1.kernel.born(flowOf());
    await clock.advance(1);
    await fw2.replicator.resyncNow();
    expect(fw2.kernel.has(flowOf())).toBe(true);
    await failOver();
    expect(fw3.table.find(flowOf())).toBeGreaterThanOrEqual(0);
  });

  it('is handed over by a standby if the next active node lacks it', async () => {
    const { clock, fw1, fw2, fw3, stall, failOver } = await site();
    stall();
    fw1.kernel.born(flowOf());
    await clock.advance(1);
    fw2.kernel.vanished(flowOf());
    await failOver();
    await clock.advance(45_000);
    expect([fw2, fw3].map(({ kernel }) => kernel.has(flowOf()))).toEqual([true, true]);
    expect(fw3.table.find(flowOf())).toBeGreaterThanOrEqual(0);
  });

  it('is restored like any other when the node that has logged its copy is a standby again', async () => {
    const { clock, fw1, fw2, stall, failOver } = await site();
    stall();
    fw1.kernel.born(flowOf());
    await clock.advance(1);
    await failOver();
    fw2.kernel.needsRestore(flowOf());
    fw2.setVrrp('BACKUP');
    await clock.advance(500);
    expect(fw2.kernel.has(flowOf())).toBe(true);
  });

  it('returns if its copy is flushed before the result of the write is read', async () => {
    const { clock, fw1, fw2 } = await site();
    const execute = fw2.kernel.execute.bind(fw2.kernel);
    fw2.kernel.execute = async (batch) => {
      fw2.kernel.execute = execute;
      const errnos = await execute(batch);
      fw2.kernel.deletedBy(4_711, flowOf());
      await new Promise<void>((resolve) => clock.setTimer(1, resolve));
      return errnos;
    };
    fw1.kernel.born(flowOf());
    await clock.advance(200);
    expect(fw2.kernel.log).toEqual(['create 40000', 'create 40000']);
  });

  it('is created by its commit if the copy has gone', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(flowOf());
    await clock.advance(1);
    fw2.kernel.deletedBy(4711, flowOf());
    await clock.advance(rareWindowMs);
    expect(fw2.kernel.has(flowOf())).toBe(true);
  });

  it('leaves the standbys if it is destroyed before its commit', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(flowOf());
    await clock.advance(1);
    fw1.kernel.died(flowOf());
    await clock.advance(rareWindowMs);
    expect(fw2.kernel.has(flowOf())).toBe(false);
  });

  it.each([
    ['tuple', nat(2)],
    ['NAT port', nat(1, 40_001)],
  ])('displaces the entry whose %s it reuses', async (_, next) => {
    const { clock, fw1, fw2, stall } = await site();
    fw1.kernel.born(nat(1));
    await clock.advance(rareWindowMs);
    stall();
    fw1.kernel.died(nat(1));
    fw1.kernel.born(next);
    await clock.advance(1);
    await fw2.replicator.resyncNow();
    expect(fw2.kernel.get(next)?.replyL4).toBe(next.replyL4);
  });

  it("stays when the delete of its tuple's earlier use is committed after it", async () => {
    const { cluster, clock, fw1, fw2, stall } = await site();
    fw1.kernel.born(nat(1));
    await clock.advance(200);
    stall();
    fw1.kernel.died(nat(1));
    await clock.advance(1);
    fw1.kernel.born(nat(2));
    await clock.advance(1);
    cluster.drops = () => false;
    await clock.advance(60);
    expect(fw2.table.find(nat(1))).toBe(-1);
    expect(fw2.kernel.get(nat(2))?.replyL4).toBe(nat(2).replyL4);
  });

  it("stays open when the close of its tuple's earlier use is committed after it", async () => {
    const { cluster, clock, fw1, fw2, stall } = await site();
    fw1.kernel.born(nat(1));
    await clock.advance(200);
    stall();
    fw1.kernel.changed(Object.assign(nat(1), { tcpState: TIME_WAIT }));
    await clock.advance(1);
    fw1.kernel.born(nat(1));
    await clock.advance(1);
    cluster.drops = () => false;
    await clock.advance(60);
    expect(fw2.kernel.get(nat(1))?.tcpState).toBe(ESTABLISHED);
  });

  it('reaches a firewall that has just got the VIPs, and survives its activation', async () => {
    const { clock, fw1, fw2, fw3, stall, failOver } = await site();
    stall();
    fw2.setMastering(true);
    fw1.kernel.born(flowOf());
    await clock.advance(1);
    expect(fw2.kernel.has(flowOf())).toBe(true);
    await failOver();
    expect(fw3.table.size).toBe(2);
  });

  it('does not return with its commit if it has closed on the next MASTER', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(flowOf());
    await clock.advance(1);
    fw2.setMastering(true);
    fw2.kernel.died(flowOf());
    await clock.advance(200);
    expect(fw2.table.size).toBe(2);
    expect(fw2.kernel.has(flowOf())).toBe(false);
  });

  it("does not return either if the table still had its tuple's earlier use", async () => {
    const { cluster, clock, fw1, fw2, stall } = await site();
    fw1.kernel.born(nat(1));
    await clock.advance(200);
    stall();
    fw1.kernel.died(nat(1));
    fw1.kernel.born(nat(2));
    await clock.advance(1);
    fw2.setMastering(true);
    fw2.kernel.died(nat(2));
    await clock.advance(1);
    cluster.drops = () => false;
    await clock.advance(200);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await clock.advance(30_000);
    expect(fw2.kernel.has(nat(2))).toBe(false);
  });

  it('gets the NAT port of the log if the copy of a later use of its tuple was lost', async () => {
    const { cluster, clock, fw1, fw2 } = await site();
    fw1.kernel.born(nat(1));
    await clock.advance(1);
    cluster.takesDirect = false;
    fw1.kernel.died(nat(1));
    fw1.kernel.born(nat(2));
    await clock.advance(200);
    expect(fw2.kernel.get(nat(2))?.replyL4).toBe(nat(2).replyL4);
  });

  it('does not return after a snapshot that hides its commit and its close', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(flowOf());
    await clock.advance(1);
    fw2.connected = false;
    await clock.advance(200);
    fw1.kernel.died(flowOf({ state: TIME_WAIT }));
    await clock.advance(200);
    fw1.kill();
    await fw1.start();
    await clock.advance(3_000);
    await Promise.all([fw2.restoreFrom(fw1), clock.advance(3_000)]);
    await clock.advance(3_000);
    expect(fw1.kernel.has(flowOf())).toBe(false);
  });

  it('is handed over although its create has removed an expired entry of its tuple', async () => {
    const { clock, fw1, fw2, fw3, stall, failOver } = await site();
    stall();
    fw2.connected = false;
    fw1.kernel.born(flowOf());
    await clock.advance(1);
    fw3.kernel.emit(KernelEventKind.destroy, flowOf({ state: TIME_WAIT }));
    fw2.connected = true;
    await failOver();
    expect(fw2.kernel.has(flowOf())).toBe(true);
  });

  it('is created by its commit while events are still being lost', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(flowOf());
    await clock.advance(1);
    fw2.kernel.overrun();
    await clock.advance(1);
    fw2.kernel.vanished(flowOf());
    await clock.advance(rareWindowMs);
    expect(fw2.kernel.has(flowOf())).toBe(true);
  });

  it('is created again if its copy has gone during an overrun', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.kernel.born(flowOf());
    await clock.advance(1);
    fw2.kernel.vanished(flowOf());
    fw2.kernel.overrun(0);
    await clock.advance(1);
    expect(fw2.kernel.has(flowOf())).toBe(true);
  });
});

describe('after a failover, a connection in SYN_RECV', () => {
  it('outlives two idle hours on a MASTER without a quorum, as in a pair', async () => {
    const { clock, fw1, fw2, fw3, stall } = await site();
    stall();
    fw1.kernel.born(flowOf(synAck));
    await clock.advance(1);
    fw1.losePower();
    fw1.connected = fw2.connected = fw3.connected = false;
    fw2.setVrrp('MASTER');
    await clock.advance(1_000);
    expect(fw2.kernel.get(flowOf())?.timeoutSeconds).toBeGreaterThan(7_200);
  });

  it.each([
    ['outlives two idle hours if only its copy had come', false, false, true],
    ['outlives them if the end of its handshake was not committed', true, true, true],
    ['expires if its handshake never ended', true, false, false],
  ])('%s', async (_, isCommitted, isEstablished, isKept) => {
    const { clock, fw1, fw2, stall, failOver } = await site();
    if (!isCommitted) stall();
    fw1.kernel.born(flowOf(synAck));
    await clock.advance(rareWindowMs);
    stall();
    if (isEstablished) fw1.kernel.changed(flowOf());
    await clock.advance(1);
    await failOver();
    expect(fw2.kernel.get(flowOf())!.timeoutSeconds > 7_200).toBe(isKept);
  });
});

describe('a standby ignores a copy', () => {
  it('in a format that it does not know', async () => {
    const { clock, fw1, fw2 } = await site();
    const before = fw2.counters.earlyCopiesSkipped;
    fw1.sendDirect('fw2', Uint8Array.of(99, ...packFlows([flowOf()])));
    await clock.advance(1);
    expect(fw2.kernel.has(flowOf())).toBe(false);
    expect(fw2.counters.earlyCopiesSkipped).toBe(before + 1);
  });

  it('when its kernel is full', async () => {
    const { clock, fw1, fw2, stall } = await site();
    stall();
    fw2.kernel.entriesMax = 2;
    await clock.advance(200);
    fw2.counters.earlyCopiesSkipped = 0;
    fw1.kernel.born(flowOf({ status: synAck.status }));
    await clock.advance(1);
    expect(fw2.kernel.log).toEqual([]);
    expect(fw2.counters.earlyCopiesSkipped).toBe(1);
  });
});

it('a change that no copy carries does not wait for the long window', async () => {
  const { clock, fw1, fw2 } = await site();
  fw1.kernel.changed(flowOf({ sport: 1, helper: 'ftp' }));
  await clock.advance(5);
  expect(fw2.kernel.log).toEqual(['update 1']);
});

it.each([
  ['has closed', flowOf({ natTo: '192.168.1.100', natPort: 2, state: TIME_WAIT })],
  ['had another NAT port', nat(1)],
])('a new MASTER replaces the entry of an earlier use of the tuple that %s', async (_, earlier) => {
  const { cluster, clock, fw1, fw2 } = await site();
  cluster.takesDirect = false;
  fw1.kernel.born(earlier);
  await clock.advance(200);
  fw2.setMastering(true);
  fw1.kernel.died(earlier);
  fw1.kernel.born(nat(2));
  await clock.advance(200);
  expect(fw2.kernel.get(earlier)).toMatchObject({ tcpState: ESTABLISHED, replyL4: nat(2).replyL4 });
});

describe('a flow of a MASTER that is not active', () => {
  it.each([true, false])(
    'is at once in the kernel of the rival that wins the takeover (still MASTER: %s)',
    async (isMaster) => {
      const { clock, fw1, fw2, fw3, failOver } = await site();
      fw1.losePower();
      for (const node of [fw2, fw3]) node.setMastering(true);
      fw3.setMastering(isMaster);
      fw3.kernel.born(nat(1));
      await clock.advance(5);
      expect(fw2.kernel.has(nat(1))).toBe(true);
      fw3.setMastering(false);
      await failOver();
      expect(fw3.table.size).toBe(2);
    },
  );

  it('is replicated when no firewall has the VIPs, and hosts still send to the last one', async () => {
    const { clock, fw1, fw2 } = await site();
    fw1.setVrrp('BACKUP');
    await clock.advance(700);
    fw1.kernel.born(nat(1));
    await clock.advance(5);
    expect(fw2.kernel.has(nat(1))).toBe(true);
  });

  it('is committed during a split brain, and so is its close', async () => {
    const { clock, fw1, fw2, fw3 } = await site();
    fw2.setVrrp('MASTER');
    await clock.advance(5_000);
    fw1.kernel.born(flowOf());
    await clock.advance(300);
    expect(fw2.kernel.get(flowOf())?.tcpState).toBe(ESTABLISHED);
    expect(fw3.table.size).toBe(2);
    fw1.kernel.changed(flowOf({ state: TIME_WAIT, timeoutSeconds: 120 }));
    await clock.advance(300);
    expect(fw3.kernel.get(flowOf())?.tcpState).toBe(TIME_WAIT);
  });
});

it.each([
  ['yields its NAT port to a committed flow', false],
  ['stays if packets have begun it again', true],
])("a new MASTER's entry that the log has deleted %s", async (_, isReborn) => {
  const { clock, fw1, fw2 } = await site();
  fw1.kernel.born(nat(1));
  await clock.advance(200);
  fw2.setMastering(true);
  fw1.kernel.died(nat(1));
  await clock.advance(3_000);
  expect([fw2.table.size, fw2.kernel.has(nat(1))]).toEqual([1, true]);
  fw1.kernel.born(nat(1, 50_000));
  if (isReborn) fw2.kernel.born(nat(1));
  await clock.advance(200);
  expect(fw2.kernel.has(nat(1))).toBe(isReborn);
  expect(fw2.kernel.has(nat(1, 50_000))).toBe(!isReborn);
});
