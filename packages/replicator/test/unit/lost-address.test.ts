import { ConntrackStatus } from '@raftwall/netlink/constants';
import { describe, expect, it } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { activeCluster, FakeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const virtual = '192.168.1.100';

/** The kernel destroys a flow by itself, with time left, as it does with masqueraded ones. */
const cut = (sport: number) => flowOf({ sport, timeoutSeconds: 431_998 });

describe('K6 losing an address does not end a flow', () => {
  it('K6 what the kernel destroys together with an address stays in the table and on the others', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.setAddresses([...fw1.addresses, virtual]);
    for (let sport = 1; sport <= 5; sport += 1) fw1.kernel.born(cut(sport));
    await cluster.clock.advance(100);
    fw1.kernel.needsRestore(cut(1));
    fw1.kernel.needsRestore(cut(2));
    await cluster.clock.advance(5);
    fw1.setAddresses(fw1.addresses.filter((address) => address !== virtual));
    fw1.kernel.needsRestore(cut(3));
    await cluster.clock.advance(700);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(5_000);
    expect(fw2.table.size).toBe(5);
    expect(fw2.kernel.count()).toBe(5);
  });

  it('U5 a running node takes a longer deferral, without a new activation', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.kernel.born(cut(1));
    await cluster.clock.advance(100);
    const { capture } = fw1.replicator.options;
    fw1.replicator.reconfigure({ capture: { ...capture, destroyHoldMs: 3_000 } });
    expect(fw1.replicator.first.role.name).toBe('active');
    fw1.kernel.needsRestore(cut(1));
    await cluster.clock.advance(2_900);
    expect(fw2.table.size).toBe(1);
    await cluster.clock.advance(500);
    expect(fw2.table.size).toBe(0);
  });

  it('K6 the flows return with a VIP whose absence VRRP has not reported', async () => {
    const groups = [{ name: 'default', select: null, virtualAddresses: [virtual] }];
    const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3'], [], groups).start();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(300);
    const fixed = fw1.addresses;
    fw1.setAddresses([...fixed, virtual]);
    fw1.kernel.born(cut(1));
    await cluster.clock.advance(1_000);
    fw1.setAddresses(fixed);
    fw1.kernel.needsRestore(cut(1));
    await cluster.clock.advance(5);
    fw1.setAddresses([...fixed, virtual]);
    await cluster.clock.advance(200);
    expect(fw1.kernel.has(cut(1))).toBe(true);
    await cluster.clock.advance(30_000);
    expect([fw1.kernel.count(), fw2.kernel.count()]).toEqual([1, 1]);
  });

  it('K6 so does a flow that had no row yet when it went with the VIP', async () => {
    const groups = [{ name: 'default', select: null, virtualAddresses: [virtual] }];
    const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3'], [], groups).start();
    const fw1 = cluster.node('fw1');
    const fixed = fw1.addresses;
    fw1.setVrrp('MASTER');
    fw1.setAddresses([...fixed, virtual]);
    await cluster.clock.advance(1_000);
    fw1.kernel.born(cut(1));
    fw1.setAddresses(fixed);
    fw1.kernel.needsRestore(cut(1));
    await cluster.clock.advance(60);
    fw1.setAddresses([...fixed, virtual]);
    await cluster.clock.advance(60_000);
    expect(cluster.nodes.map(({ kernel }) => kernel.count())).toEqual([1, 1, 1]);
  });

  it("K6 so does a flow whose row was still that of its tuple's earlier connection", async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    const fixed = fw1.addresses;
    fw1.setAddresses([...fixed, virtual]);
    fw1.kernel.born(cut(1));
    await cluster.clock.advance(1_000);
    fw1.kernel.died(flowOf({ sport: 1, state: 7 }));
    fw1.kernel.born(cut(1));
    fw1.kernel.needsRestore(cut(1));
    fw1.setAddresses(fixed);
    fw1.kernel.duringDump = () =>
      new Promise((resolve) => void cluster.clock.setTimer(2_000, resolve));
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(60);
    fw1.setAddresses([...fixed, virtual]);
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(60_000);
    expect(cluster.nodes.map(({ kernel }) => kernel.count())).toEqual([1, 1, 1]);
  });

  it('K6 so does a flow whose commit the node applies only after the VIP is back', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    const fixed = fw1.addresses;
    fw1.setAddresses([...fixed, virtual]);
    await cluster.clock.advance(1_000);
    fw1.deaf = true;
    fw1.kernel.born(cut(1));
    await cluster.clock.advance(20);
    fw1.setAddresses(fixed);
    fw1.kernel.needsRestore(cut(1));
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(1_500);
    fw1.setAddresses([...fixed, virtual]);
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(20);
    fw1.deaf = false;
    fw1.catchUp();
    await cluster.clock.advance(60_000);
    expect(cluster.nodes.map(({ kernel }) => kernel.count())).toEqual([1, 1, 1]);
  });

  it('K6 a flow that the kernel destroys after its VIP has returned is restored', async () => {
    const groups = [{ name: 'default', select: null, virtualAddresses: [virtual] }];
    const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3'], [], groups).start();
    const fw1 = cluster.node('fw1');
    const [fixed, flow] = [fw1.addresses, flowOf({ natTo: virtual, timeoutSeconds: 431_998 })];
    flow.status |= ConntrackStatus.sourceNat;
    fw1.setVrrp('MASTER');
    fw1.setAddresses([...fixed, virtual]);
    fw1.kernel.born(flow);
    await cluster.clock.advance(1_000);
    fw1.setAddresses(fixed);
    fw1.setAddresses([...fixed, virtual]);
    await cluster.clock.advance(500);
    for (const left of [1, 0]) {
      fw1.kernel.needsRestore(flow);
      await cluster.clock.advance(30_000);
      expect(cluster.nodes.map(({ kernel }) => kernel.count())).toEqual([left, left, left]);
    }
  });

  it('K6 a promotion restores those flows before it waits for a dump', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    fw1.setAddresses([...fw1.addresses, virtual]);
    fw1.kernel.born(cut(1));
    await cluster.clock.advance(1_000);
    fw1.setAddresses(fw1.addresses.filter((address) => address !== virtual));
    fw1.kernel.needsRestore(cut(1));
    fw1.kernel.duringDump = () =>
      new Promise((resolve) => void cluster.clock.setTimer(2_000, resolve));
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(1_500);
    // After lost events, the promotion has to dump the kernel.
    fw1.kernel.overrun();
    fw1.setAddresses([...fw1.addresses, virtual]);
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(100);
    expect([fw1.replicator.first.role.name, fw1.kernel.has(cut(1))]).toEqual(['promoting', true]);
  });

  it.each([
    ['at once', 0, 0],
    ['after the kernel was repaired', 20, 0],
    ['while the kernel is compared, which takes long with a large table', 1_500, 2_000],
  ])(
    'K6 the address comes back to the same node %s: the flows go on',
    async (_, backAfterMs, dumpMs) => {
      const cluster = await activeCluster();
      const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
      fw1.setAddresses([...fw1.addresses, virtual]);
      for (let sport = 1; sport <= 5; sport += 1) fw1.kernel.born(cut(sport));
      await cluster.clock.advance(1_000);
      fw1.setAddresses(fw1.addresses.filter((address) => address !== virtual));
      fw1.kernel.needsRestore(cut(1));
      fw1.kernel.needsRestore(cut(2));
      fw1.kernel.duringDump = () =>
        new Promise((resolve) => void cluster.clock.setTimer(dumpMs, resolve));
      fw1.setVrrp('BACKUP');
      await cluster.clock.advance(backAfterMs);
      fw1.setAddresses([...fw1.addresses, virtual]);
      fw1.setVrrp('MASTER');
      await cluster.clock.advance(30_000);
      expect([fw1.kernel.count(), fw2.kernel.count(), fw2.table.size]).toEqual([5, 5, 5]);
    },
  );

  it('K6 a flow that goes with the address before its commit is back with the next activation', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    fw1.setAddresses([...fw1.addresses, virtual]);
    await cluster.clock.advance(1_000);
    cluster.drops = ({ kind }) => kind === CommandKind.batch;
    fw1.kernel.born(cut(1));
    await cluster.clock.advance(20);
    fw1.setAddresses(fw1.addresses.filter((address) => address !== virtual));
    fw1.kernel.needsRestore(cut(1));
    await cluster.clock.advance(5);
    cluster.drops = () => false;
    fw1.kernel.duringDump = () =>
      new Promise((resolve) => void cluster.clock.setTimer(2_000, resolve));
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(1_500);
    expect(fw1.table.size).toBe(1);
    fw1.setAddresses([...fw1.addresses, virtual]);
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(30_000);
    expect(cluster.nodes.map(({ kernel }) => kernel.count())).toEqual([1, 1, 1]);
  });

  it('K6 the VIP leaves while the daemon is down, and returns before another node is active: the flows go on', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    fw1.kernel.born(cut(1));
    await cluster.clock.advance(100);
    fw1.kill();
    fw1.setVrrp('FAULT');
    fw1.kernel.vanished(cut(1));
    await fw1.start();
    await cluster.clock.advance(500);
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(60_000);
    expect(cluster.nodes.map(({ kernel }) => kernel.count())).toEqual([1, 1, 1]);
  });

  it('K6 flows that go with the address while another node is active are back with the next activation', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.setAddresses([...fw1.addresses, virtual]);
    for (let sport = 1; sport <= 5; sport += 1) fw1.kernel.born(cut(sport));
    await cluster.clock.advance(1_000);
    // VRRP was split, and heals.
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(300);
    expect(fw1.replicator.first.isActive).toBe(false);
    fw1.setAddresses(fw1.addresses.filter((address) => address !== virtual));
    fw1.kernel.needsRestore(cut(1));
    fw1.kernel.needsRestore(cut(2));
    fw1.kernel.duringDump = () =>
      new Promise((resolve) => void cluster.clock.setTimer(2_000, resolve));
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(20);
    fw2.setVrrp('BACKUP');
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(30_000);
    expect([fw1.kernel.count(), fw2.kernel.count(), fw2.table.size]).toEqual([5, 5, 5]);
  });

  it('K6 K9 after an address is gone for good, flows whose end was not heard of still end', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    for (let sport = 1; sport <= 5; sport += 1) fw1.kernel.born(cut(sport));
    await cluster.clock.advance(1_000);
    fw1.setAddresses(fw1.addresses.slice(0, 1));
    await cluster.clock.advance(1_000);
    fw1.kernel.vanished(cut(1));
    await cluster.clock.advance(120_000);
    expect(fw2.table.size).toBe(4);
  });

  it('with an address the traffic goes, and what it did here is wanted at once', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    fw1.setAddresses([...fw1.addresses, virtual]);
    const before = fw1.kernel.hurries;
    fw1.setAddresses(fw1.addresses.filter((address) => address !== virtual));
    expect(fw1.kernel.hurries).toBe(before + 1);
  });

  it('K6 without a lost address such an end is believed after the hold', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    fw1.kernel.born(cut(1));
    await cluster.clock.advance(100);
    fw1.kernel.needsRestore(cut(1));
    await cluster.clock.advance(500);
    expect(cluster.node('fw2').table.size).toBe(1);
    await cluster.clock.advance(700);
    expect(cluster.node('fw2').table.size).toBe(0);
  });

  it("K6 a person's delete and a closing connection are not held", async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    fw1.kernel.born(cut(1));
    fw1.kernel.born(flowOf({ sport: 2, state: 7, timeoutSeconds: 60 }));
    await cluster.clock.advance(100);
    fw1.replicator.first.parts.capture.handle(3, cut(1), 4711);
    fw1.kernel.needsRestore(flowOf({ sport: 2, state: 7, timeoutSeconds: 60 }));
    await cluster.clock.advance(100);
    expect(cluster.node('fw2').table.size).toBe(0);
  });

  it('K6 a tuple that is used again while its end is held is another flow', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    fw1.kernel.born(flowOf({ sport: 1, mark: 7 }));
    await cluster.clock.advance(100);
    fw1.kernel.needsRestore(cut(1));
    fw1.kernel.born(flowOf({ sport: 1, natTo: virtual, natPort: 9 }));
    await cluster.clock.advance(2_000);
    expect(cluster.node('fw2').kernel.get(flowOf({ sport: 1 }))!.replyL4 & 0xffff).toBe(9);
    expect(cluster.node('fw2').table.size).toBe(1);
  });
});

describe('K7 what happened while a node was MASTER', () => {
  /** VRRP takes MASTER away while events of before are still on their way from fw1's kernel. */
  async function lateEvents() {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    let handOver = (): void => undefined;
    fw1.kernel.late = new Promise((resolve) => {
      handOver = resolve;
    });
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(200);
    return { cluster, fw1, handOver };
  }

  it('and comes from its kernel when VRRP has taken MASTER away is in the log before the epoch ends', async () => {
    const { cluster, fw1, handOver } = await lateEvents();
    expect(fw1.state.group('default').released).toBe(false);
    fw1.kernel.born(flowOf({ sport: 9 }));
    handOver();
    await cluster.clock.advance(100);
    expect(fw1.state.group('default').released).toBe(true);
    expect(cluster.node('fw2').kernel.has(flowOf({ sport: 9 }))).toBe(true);
  });

  it('K3 also what has to be looked up first, since its tuple had just ended', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    const flow = flowOf({ sport: 9 });
    fw1.kernel.born(flow);
    await cluster.clock.advance(100);
    fw1.kernel.deletedBy(4711, flow);
    await cluster.clock.advance(100);
    const lookup = fw1.kernel.lookup.bind(fw1.kernel);
    let answer = (): void => undefined;
    const asked = new Promise<void>((resolve) => {
      answer = resolve;
    });
    fw1.kernel.lookup = (...question) => asked.then(() => lookup(...question));
    fw1.kernel.born(flow);
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(100);
    expect(fw1.state.group('default').released).toBe(false);
    answer();
    await cluster.clock.advance(100);
    expect(fw1.state.group('default').released).toBe(true);
    expect(cluster.node('fw2').kernel.has(flow)).toBe(true);
  });

  it('is waited for no longer when the kernel cannot be asked: the epoch ends', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    fw1.kernel.caughtUp = () => Promise.reject(new Error('ENOBUFS'));
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(100);
    expect(fw1.state.group('default').released).toBe(true);
  });

  it('is not waited for when another node has activated', async () => {
    const { cluster, fw1 } = await lateEvents();
    cluster.node('fw2').setVrrp('MASTER');
    await cluster.clock.advance(100);
    expect(fw1.state.group('default')).toMatchObject({ node: 'fw2', released: false });
    expect(fw1.replicator.first.applier.mode).toBe('standby');
  });

  it('K8 nor is the kernel made to follow the table when MASTER comes back, and the log is slow', async () => {
    const { cluster, fw1 } = await lateEvents();
    const [ended, reused] = [flowOf({ sport: 1 }), flowOf({ sport: 2, natPort: 1 })];
    for (const flow of [ended, reused]) fw1.kernel.born(flow);
    await cluster.clock.advance(100);
    cluster.drops = ({ kind }) => kind === CommandKind.activate;
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(60);
    for (const flow of [ended, reused]) fw1.kernel.died(flow);
    fw1.kernel.born(flowOf({ sport: 2, natPort: 9 }));
    await cluster.clock.advance(60);
    cluster.drops = () => false;
    await cluster.clock.advance(30_000);
    expect(fw1.kernel.has(ended)).toBe(false);
    expect(fw1.kernel.get(reused)!.replyL4 & 0xffff).toBe(9);
    expect(cluster.node('fw2').table.size).toBe(1);
  });

  it('nor when MASTER comes back: it activates anew', async () => {
    const { cluster, fw1 } = await lateEvents();
    const { epoch } = fw1.state.group('default');
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(300);
    expect(fw1.state.group('default')).toMatchObject({ node: 'fw1', released: false });
    expect(fw1.state.group('default').epoch).toBeGreaterThan(epoch);
    expect(fw1.replicator.first.applier.mode).toBe('active');
  });
});
