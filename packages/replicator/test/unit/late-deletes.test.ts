import { describe, expect, it } from 'vitest';
import { Admins } from '../support/admins.ts';
import { site } from '../support/copying-site.ts';
import { flowOf } from '../support/flows.ts';
import { onQuietSite } from '../support/simulated-site.ts';

const flow = flowOf({ timeoutSeconds: 431_998 });
const other = flowOf({ sport: 1 });

function idsOn({ conntrack }, connections): number[] {
  return connections.filter((it) => it.entryIn(conntrack)).map(({ id }) => id);
}

/** fw1 is cut off, and an operator deletes the flow there. Then fw2 becomes active. */
async function deleteAlone({ isCommitted = true, withCommand = false } = {}) {
  const { cluster, clock, fw1, fw2, stall } = await site();
  const admins = new Admins(cluster);
  if (!isCommitted) stall();
  fw1.kernel.born(flow);
  await clock.advance(isCommitted ? 1_000 : 10);
  fw1.connected = false;
  cluster.drops = () => false;
  cluster.elect('fw2');
  await clock.advance(1_000);
  if (withCommand) await admins.ask('fw1', (it) => it.orderFlows({ query: { sport: 40_000 } }));
  else fw1.kernel.deletedBy(4711, flow);
  await clock.advance(100);
  fw1.setVrrp('BACKUP');
  fw2.setVrrp('MASTER');
  await clock.advance(2_000);
  const holders = (wanted = flow) =>
    cluster.nodes.filter((it) => it.kernel.has(wanted)).map(({ id }) => id);
  const rejoin = async (waitMs = 5_000) => {
    fw1.connected = true;
    fw1.catchUp();
    await clock.advance(waitMs);
  };
  expect(holders()).toEqual(['fw2', 'fw3']);
  return { cluster, clock, fw1, fw2, holders, rejoin };
}

describe('K20 a delete without a quorum, when another node is active at its return,', () => {
  it.each([
    ['by conntrack', {}],
    ['by an order', { withCommand: true }],
    ['of a flow that was not committed', { isCommitted: false }],
  ])('reaches all firewalls: %s', async (_, options) => {
    const { holders, rejoin } = await deleteAlone(options);
    await rejoin();
    expect([holders(), holders(other)]).toEqual([[], ['fw1', 'fw2', 'fw3']]);
  });

  it('also after a snapshot', async () => {
    const { fw1, fw2, holders, rejoin } = await deleteAlone();
    await fw1.restoreFrom(fw2);
    await rejoin();
    expect(holders()).toEqual([]);
  });

  it('also if the flow has got another mark meanwhile', async () => {
    const { clock, fw2, holders, rejoin } = await deleteAlone();
    fw2.kernel.changed(flowOf({ mark: 7 }));
    await clock.advance(1_000);
    await rejoin();
    expect(holders()).toEqual([]);
  });

  it('also if the VIPs return at once', async () => {
    const { clock, fw1, fw2, holders, rejoin } = await deleteAlone();
    await rejoin(300);
    fw2.setVrrp('BACKUP');
    fw1.setVrrp('MASTER');
    await clock.advance(5_000);
    expect(holders()).toEqual([]);
  });

  it.each([0, 1_000])(
    "spares the tuple's next connection, which opens %i ms after the return",
    async (afterMs) => {
      const { clock, fw2, holders, rejoin } = await deleteAlone();
      if (afterMs > 0) await rejoin(afterMs);
      fw2.kernel.died(flow);
      fw2.kernel.born(flow);
      await rejoin(500);
      expect(holders()).toEqual(['fw1', 'fw2', 'fw3']);
      await clock.advance(30_000);
      expect(holders()).toEqual(['fw1', 'fw2', 'fw3']);
    },
  );

  it("is repeated if the active node's kernel refuses it", async () => {
    const { clock, fw2, holders, rejoin } = await deleteAlone();
    fw2.kernel.refuses = (verb) => (verb === 'delete' ? 22 : 0);
    await rejoin();
    expect(holders()).toEqual(['fw2', 'fw3']);
    fw2.kernel.refuses = () => 0;
    await clock.advance(2_000);
    expect(holders()).toEqual([]);
  });

  it('is given up with a warning if the active node does not know the request', async () => {
    const { fw1, fw2, holders, rejoin } = await deleteAlone();
    fw2.replicator.first.parts.questions.serve('revoked default', async () => undefined);
    await rejoin(20_000);
    expect(holders()).toEqual(['fw1', 'fw2', 'fw3']);
    expect(fw1.warnings).toContainEqual(expect.objectContaining({ active: 'fw2', flows: 1 }));
  });
});

it('K20 a delete without a quorum outlasts a power cut in which the VIP moves', () =>
  onQuietSite(1, { firewalls: 2 }, async (site, invariants) => {
    const { world, clients, firewalls, network } = site;
    const [first] = site.owners(0);
    const second = firewalls.find((it) => it !== first);
    while (clients.all.length < 6) clients.openOne();
    await world.sleep(3_000);
    invariants.isSingleFault = false;
    network.cut(first.id, second.id);
    await world.sleep(2_000);
    for (const it of clients.all.slice(3)) clients.delete(it, first);
    await world.sleep(1_000);
    first.losePower();
    await world.sleep(10_000);
    network.heal();
    await first.bootInOrder();
    await world.sleep(10_000);
    for (const machine of firewalls) expect(idsOn(machine, clients.all)).toEqual([1, 2, 3]);
  }));

/** Six connections open through the MASTER. Its daemon dies before it has committed them, and three are deleted meanwhile. */
async function deleteUncommitted({ world, clients, firewalls }, master): Promise<void> {
  while (clients.all.length < 6) clients.openOne();
  await world.sleep(10);
  master.killDaemon();
  await world.sleep(1_000);
  for (const it of clients.all.slice(3)) clients.delete(it, master);
  master.startDaemon();
  await world.sleep(4_000);
  const tcp = clients.all.filter((it) => it.endpoint.isTcp);
  const kept = tcp.map(({ id }) => id).filter((id) => id <= 3);
  expect(kept.length).toBeLessThan(tcp.length);
  for (const machine of firewalls) expect(idsOn(machine, tcp), machine.id).toEqual(kept);
}

it("K19 a standby's copy of an uncommitted connection goes as soon as the MASTER refuses it", () =>
  onQuietSite(1, { firewalls: 2 }, async (site, invariants) => {
    invariants.isSingleFault = false;
    await deleteUncommitted(site, site.owners(0)[0]);
  }));

it('K19 a connection that opens on a new MASTER while the former one is still active stays deleted', () =>
  onQuietSite(1, {}, async (site, invariants) => {
    const { world, firewalls } = site;
    const [first] = site.owners(0);
    const next = firewalls.find((it) => it !== first);
    invariants.isSingleFault = false;
    // The daemons miss keepalived's notification, and follow the VIP half a second later.
    for (const { daemon } of firewalls) daemon.onState = () => {};
    next.instances[0].checkWeight = 50;
    await world.until(() => next.instances[0].hasVip, 5_000);
    await world.sleep(20);
    expect(first.daemon.member.groups[0].role.name).toBe('active');
    await deleteUncommitted(site, next);
  }));

it('K20 a delete that is committed only after a power cut reaches a MASTER whose daemon has restarted', () =>
  onQuietSite(1, { firewalls: 2 }, async (site, invariants) => {
    const { world, clients, firewalls } = site;
    const [first] = site.owners(0);
    const second = firewalls.find((it) => it !== first);
    while (clients.all.length < 6) clients.openOne();
    await world.sleep(3_000);
    invariants.isSingleFault = false;
    // The leader appends the delete to its own log, before it notices that it has no quorum.
    second.killDaemon();
    for (const it of clients.all.slice(3)) clients.delete(it, first);
    await world.sleep(1_000);
    first.losePower();
    second.startDaemon();
    await world.sleep(10_000);
    await first.bootInOrder();
    await world.sleep(10_000);
    for (const machine of firewalls) expect(idsOn(machine, clients.all)).toEqual([1, 2, 3]);
  }));

it('K20 a restart does not repeat an old delete on a MASTER that has the next flow of the tuple', () =>
  onQuietSite(1, { firewalls: 2 }, async (site, invariants) => {
    const { world, clients, firewalls } = site;
    const [first] = site.owners(0);
    const second = firewalls.find((it) => it !== first);
    while (clients.all.length < 6) clients.openOne();
    await world.sleep(3_000);
    const { checkpoint } = second.disk;
    const deleted = clients.all.slice(3);
    const flows = deleted.map((it) => second.conntrack.read(it.entryIn(second.conntrack)));
    for (const it of deleted) clients.delete(it, first);
    await world.sleep(5_000);
    invariants.isSingleFault = false;
    second.killDaemon();
    first.losePower();
    await world.sleep(10_000);
    second.disk.checkpoint = checkpoint;
    for (const it of flows) second.conntrack.insert(it);
    second.startDaemon();
    await world.sleep(5_000);
    expect(idsOn(second, deleted)).toEqual([4, 5, 6]);
  }));
