import { describe, expect, it } from 'vitest';
import { replicationDefaults } from '../../src/base/options.ts';
import { viewFlow } from '../../src/views/flow-view.ts';
import { Admins } from '../support/admins.ts';
import { site } from '../support/copying-site.ts';
import { FakeCluster } from '../support/fake-cluster.ts';
import { flowOf, Status } from '../support/flows.ts';

const flow = flowOf();
const query = { sport: 40_000 };
const whole = { flows: 1, skipped: 0, unconfirmed: [] };
const modeNone = { replication: { ...replicationDefaults, default: 'none' } };
const modeDelayed = {
  replication: { ...replicationDefaults, default: 'delayed', afterMs: 3_000 },
};

async function orderSite(overrides = {}) {
  const parts = await site(overrides);
  const admins = new Admins(parts.cluster);
  return {
    ...parts,
    order: (id = 'fw1', order = {}) => admins.ask(id, (it) => it.orderFlows({ query, ...order })),
    holders: (wanted = flow) =>
      parts.cluster.nodes.filter((it) => it.kernel.has(wanted)).map(({ id }) => id),
  };
}

describe('a delete', () => {
  it.each([
    ['an uncommitted flow', {}, flow],
    ['a flow in mode none', modeNone, flow],
    ['a young flow in mode delayed', modeDelayed, flow],
    ['an unreplied flow', {}, flowOf({ protocol: 17, status: Status.confirmed })],
    ['a protocol outside the filter', {}, flowOf({ protocol: 132 })],
    ["a flow with NAT to the firewall's address", {}, flowOf({ natTo: '192.168.0.10' })],
  ])('of %s is in all kernels when it returns', async (_, overrides, wanted) => {
    const { clock, fw1, order, holders, failOver } = await orderSite(overrides);
    fw1.kernel.born(wanted);
    await clock.advance(10);
    expect(await order()).toEqual(whole);
    expect(holders(wanted)).toEqual([]);
    await failOver();
    expect(holders(wanted)).toEqual([]);
  });

  it("leaves the firewalls' own connections, and counts them", async () => {
    const { fw1, order } = await orderSite();
    for (const dst of ['192.168.0.10', '10.77.0.2', '127.0.0.1']) fw1.kernel.born(flowOf({ dst }));
    expect(await order('fw1', { query: {} })).toEqual({ ...whole, skipped: 3 });
    expect(fw1.kernel.entries.size).toBe(3);
  });

  it('by key needs neither a row nor a dump', async () => {
    const { fw1, order } = await orderSite(modeNone);
    fw1.kernel.born(flow);
    fw1.kernel.dumps = 0;
    expect(await order('fw1', { query: { key: viewFlow(flow, null).key } })).toEqual(whole);
    expect(fw1.kernel.dumps).toBe(0);
  });

  it('follows the entry where the row is outdated', async () => {
    const { clock, fw1, order } = await orderSite();
    fw1.kernel.born(flowOf({ mark: 1 }));
    await clock.advance(1_000);
    fw1.kernel.unobserved(flowOf({ mark: 2 }));
    expect(await order('fw1', { query: { mark: 1 } })).toMatchObject({ flows: 0 });
    expect(await order('fw1', { query: { mark: 2 } })).toEqual(whole);
  });

  it("reaches the copies of a flow that the MASTER's kernel lacks", async () => {
    const { clock, fw1, order, holders } = await orderSite();
    fw1.kernel.born(flow);
    await clock.advance(1_000);
    fw1.kernel.vanished(flow);
    await order();
    expect(holders()).toEqual([]);
  });

  it.each(['fw1', 'fw2'])(
    'on %s reaches an unreplicated flow of a standby that forwards',
    async (id) => {
      const { clock, fw2, order, holders } = await orderSite(modeNone);
      fw2.kernel.born(flow);
      await clock.advance(10);
      expect(await order(id)).toEqual(whole);
      expect(holders()).toEqual([]);
    },
  );

  it.each([{}, modeNone])('reaches an entry that is left on a standby: %j', async (overrides) => {
    const { fw2, order, holders } = await orderSite(overrides);
    fw2.kernel.unobserved(flow);
    expect(await order()).toEqual({ ...whole, flows: 0 });
    expect(holders()).toEqual([]);
  });

  it('keeps the copies of a connection that opens while the standbys confirm', async () => {
    const { clock, cluster, fw1, order, holders } = await orderSite();
    cluster.callDelaysMs.set('fw2', 50);
    clock.setTimer(60, () => fw1.kernel.born(flow));
    await order();
    expect(holders()).toEqual(['fw1', 'fw2', 'fw3']);
  });

  it.each(['fw1', 'fw2'])('on %s reaches both of two MASTERs', async (id) => {
    const { clock, fw1, fw2, order, holders } = await orderSite();
    fw1.kernel.born(flow);
    await clock.advance(1_000);
    fw2.setVrrp('MASTER');
    await clock.advance(1_000);
    expect(await order(id)).toEqual(whole);
    expect(holders()).toEqual([]);
  });

  it('is not carried out by a member that gets it late', async () => {
    const { clock, cluster, fw2, order, holders } = await orderSite();
    cluster.callDelaysMs.set('fw2', 5_000);
    expect(await order()).toMatchObject({ unconfirmed: ['fw2'] });
    cluster.callDelaysMs.clear();
    fw2.setVrrp('MASTER');
    fw2.kernel.born(flow);
    await clock.advance(5_000);
    expect(holders()).toContain('fw2');
  });

  it('is not confirmed while the log is stalled', async () => {
    const { fw1, order, stall } = await orderSite();
    fw1.kernel.born(flow);
    stall();
    expect(await order()).toEqual({ ...whole, unconfirmed: ['fw2', 'fw3'] });
  });

  it('is not confirmed by a standby whose kernel refuses it', async () => {
    const { fw1, fw3, order } = await orderSite();
    fw1.kernel.born(flow);
    fw3.kernel.refuses = (verb) => Number(verb === 'delete');
    expect(await order()).toEqual({ ...whole, unconfirmed: ['fw3'] });
  });

  it('fails if the traffic moves meanwhile', async () => {
    const { clock, cluster, fw2, order } = await orderSite();
    cluster.callDelaysMs.set('fw2', 100);
    clock.setTimer(300, () => fw2.setVrrp('MASTER'));
    await expect(order()).rejects.toMatchObject({ code: 'incomplete' });
  });

  it('fails without a complete dump', async () => {
    const { fw1, order } = await orderSite();
    fw1.kernel.dump = async () => ({ interrupted: true });
    await expect(order()).rejects.toMatchObject({ code: 'not-ready' });
  });

  it.each([10, 1_000])(
    'on a lone survivor outlasts the return of the others, for a flow of %i ms',
    async (ageMs) => {
      const { cluster, clock, fw1, fw2, order, holders } = await orderSite();
      fw1.kernel.born(flow);
      await clock.advance(ageMs);
      fw1.kill();
      fw1.connected = fw2.connected = false;
      fw1.setVrrp('BACKUP');
      fw2.setVrrp('MASTER');
      await clock.advance(1_000);
      expect(await order('fw2')).toEqual({ ...whole, unconfirmed: ['fw1', 'fw3'] });
      fw1.connected = fw2.connected = true;
      cluster.elect('fw2');
      await fw1.start();
      await clock.advance(20_000);
      expect(holders()).toEqual([]);
    },
  );
});

it("another program's delete of an uncommitted flow also ends it on a standby that forwards it", async () => {
  const { clock, fw1, fw2, holders } = await orderSite();
  const stream = (status: number) => flowOf({ protocol: 17, timeoutSeconds: 20, status });
  const replied = stream(Status.confirmed | Status.seenReply);
  fw1.kernel.born(replied);
  await clock.advance(10);
  fw1.kernel.deletedBy(4711, replied);
  fw2.kernel.changed(stream(replied.status | Status.assured));
  await clock.advance(95);
  expect(holders(replied)).toEqual([]);
});

it('a mark reaches a young flow in mode delayed, which keeps its delay', async () => {
  const { fw1, order, holders } = await orderSite(modeDelayed);
  fw1.kernel.born(flow);
  expect(await order('fw1', { mark: 7 })).toEqual(whole);
  expect([fw1.kernel.get(flow)?.mark, holders()]).toEqual([7, ['fw1']]);
});

describe('with two traffic groups, a delete', () => {
  async function twoGroups(): Promise<FakeCluster> {
    const vips = { fw1: '192.168.1.100', fw2: '192.168.1.101' };
    const groups = Object.entries(vips).map(([name, vip]) => ({
      name,
      select: { zones: [], prefixes: [vip] },
      virtualAddresses: [vip],
    }));
    const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3'], [], groups).start();
    for (const [at, [id, natTo]] of Object.entries(vips).entries()) {
      cluster.node(id).setRole(id, 'MASTER');
      cluster.node(id).kernel.born(flowOf({ sport: at + 1, natTo }));
    }
    await cluster.clock.advance(1_000);
    return cluster;
  }

  it('ends the flows of both', async () => {
    const cluster = await twoGroups();
    const result = await new Admins(cluster).ask('fw1', (it) => it.orderFlows({ query: {} }));
    expect(result).toEqual({ ...whole, flows: 2 });
    expect(cluster.nodes.map(({ kernel }) => kernel.entries.size)).toEqual([0, 0, 0]);
  });

  it('fails if a MASTER with a matching flow does not take it', async () => {
    const cluster = await twoGroups();
    const admins = new Admins(cluster);
    cluster.callDelaysMs.set('fw2', Infinity);
    expect(await admins.ask('fw1', (it) => it.orderFlows({ query: { sport: 1 } }))).toHaveProperty(
      'flows',
      1,
    );
    await expect(admins.ask('fw1', (it) => it.orderFlows({ query: {} }))).rejects.toMatchObject({
      code: 'incomplete',
    });
  });
});
