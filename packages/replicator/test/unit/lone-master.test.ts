import { expect, it } from 'vitest';
import { unrecovered } from '../../sim/recovery.ts';
import { onQuietSite } from '../support/simulated-site.ts';

/** A pair with three replicated connections. Then one firewall loses power, and three more connections open. */
function onLoneMaster(lost: 'MASTER' | 'standby', script, changes = {}) {
  return onQuietSite(1, { firewalls: 2, ...changes }, async (site, invariants) => {
    const { world, clients, firewalls } = site;
    const open = async () => {
      const before = clients.all.length;
      const opened = () => clients.all.slice(before).filter((it) => it.endpoint.isTcp);
      while (opened().length < 3) clients.openOne();
      await world.sleep(100);
      return opened();
    };
    const old = await open();
    await world.sleep(2_000);
    invariants.isSingleFault = false;
    const peer = firewalls.find((it) => it.instances[0].hasVip === (lost === 'MASTER'));
    const master = firewalls.find((it) => it !== peer);
    peer.losePower();
    await world.sleep(5_000);
    const all = [...old, ...(await open())];
    await world.sleep(4_000);
    const on = (machine, list = all) => list.filter((it) => it.entryIn(machine.conntrack));
    const rejoin = async () => {
      if (!peer.hasPower) await peer.bootInOrder();
      await world.until(() => unrecovered(site) === null, 30_000);
      expect(unrecovered(site)).toBeNull();
    };
    const deleteTwo = () => {
      for (const it of [all[0], all[3]]) clients.delete(it, master);
      return on(master);
    };
    const reboot = async () => {
      master.losePower();
      await master.bootInOrder();
      await world.sleep(3_000);
      return master.daemon.member.parts.firewall.restore.status;
    };
    await script({ site, world, master, peer, all, on, open, rejoin, deleteTwo, reboot });
  });
}

const whoIsLost = ['MASTER', 'standby'] as const;

it.each(whoIsLost)('K19 without the %s, a delete while the daemon is down stays', (lost) =>
  onLoneMaster(lost, async ({ world, master, peer, on, rejoin, deleteTwo }) => {
    master.killDaemon();
    const left = deleteTwo();
    master.startDaemon();
    await world.sleep(2_000);
    await rejoin();
    expect([on(master), on(peer)]).toEqual([left, left]);
  }),
);

it.each(whoIsLost)(
  'K21 days after the %s was lost, sessions and deletes outlast two boots',
  (lost) =>
    onLoneMaster(lost, async ({ world, master, peer, on, rejoin, deleteTwo, reboot }) => {
      master.clockJumpMs = peer.clockJumpMs = 3 * 86_400_000;
      await world.sleep(6_000);
      const left = deleteTwo();
      await world.sleep(500);
      await reboot();
      await reboot();
      expect(on(master)).toEqual(left);
      await rejoin();
      expect([on(master), on(peer)]).toEqual([left, left]);
      await world.sleep(130_000);
      expect(master.disk.savedPages).toEqual([]);
    }),
);

it('K20 a delete outlasts a restart of both daemons, in which the VIP leaves', () =>
  onLoneMaster('MASTER', async ({ world, master, peer, on, rejoin, deleteTwo }) => {
    const left = deleteTwo();
    await world.sleep(500);
    master.killDaemon();
    master.instances[0].setLink(false);
    await world.sleep(500);
    master.instances[0].setLink(true);
    master.startDaemon();
    await world.sleep(5_000);
    await rejoin();
    expect([on(master), on(peer)]).toEqual([left, left]);
  }));

it('K19 a VIP that has left and returned while the daemon was down ends the tenure', () =>
  onLoneMaster(
    'standby',
    async ({ world, master, all, on, rejoin }) => {
      master.killDaemon();
      master.instances[0].setLink(false);
      await world.sleep(500);
      master.instances[0].setLink(true);
      await world.sleep(3_000);
      expect(on(master)).toEqual([]);
      master.startDaemon();
      await world.sleep(3_000);
      await rejoin();
      expect(on(master)).toEqual(all.slice(0, 3));
    },
    { masquerades: true },
  ));

it.each([false, true])('K21 the VIP leaves first at a shutdown, masquerading: %s', (masquerades) =>
  onLoneMaster(
    'standby',
    async ({ world, master, all, on, open, reboot }) => {
      const newest = masquerades ? [] : await open();
      master.instances[0].setLink(false);
      await world.sleep(100);
      void master.daemon.terminate();
      await world.until(() => master.daemon === null, 20_000);
      await reboot();
      expect(on(master, [...all, ...newest])).toEqual([...all, ...newest]);
    },
    { masquerades },
  ),
);

it('K21 when both boot together, the preferred firewall waits for the one with the newer disk', () =>
  onLoneMaster(
    'MASTER',
    async ({ world, master, peer, on, rejoin, deleteTwo, reboot }) => {
      const left = deleteTwo();
      await world.sleep(500);
      await Promise.all([reboot(), peer.bootInOrder()]);
      await rejoin();
      expect([on(master), on(peer)]).toEqual([left, left]);
    },
    { priorities: { fw1: 110 } },
  ));

it('K21 nothing is restored if a delete may be lost', () =>
  onLoneMaster('standby', async ({ master, on, reboot }) => {
    master.disk.savedPages.at(-1)[5] ^= 1;
    expect(await reboot()).toMatchObject({ outcome: 'failed', flows: 0 });
    expect(on(master)).toEqual([]);
  }));

it.each([
  ['damaged', (pages) => pages.with(-1, pages.at(-1).subarray(1))],
  ['missing', () => []],
])("K21 if the saved flows are %s, the peer's older table does not undo a delete", (_, damage) =>
  onLoneMaster('standby', async ({ world, master, peer, all, on, rejoin, deleteTwo, reboot }) => {
    deleteTwo();
    await world.sleep(500);
    master.disk.savedPages = damage(master.disk.savedPages);
    await Promise.all([reboot(), peer.bootInOrder()]);
    await rejoin();
    const deleted = [all[0], all[3]];
    expect([on(master, deleted), on(peer, deleted)]).toEqual([[], []]);
  }),
);

it('K21 a lost page of a dump costs only its own flows', () =>
  onLoneMaster('standby', async ({ master, all, on, reboot }) => {
    master.disk.savedPages = master.disk.savedPages.toSpliced(1, 1);
    await reboot();
    expect(on(master).length).toBeGreaterThanOrEqual(all.length - 1);
  }));

/** @param writes of the running daemon */
function refuse({ daemon }, ...writes) {
  const store = daemon.member.dependencies.disk.master;
  for (const name of writes) store[name] = () => Promise.reject(new Error('ENOSPC'));
}

it('K21 while no dump can be written, the last one and the later deletes outlast two boots', () =>
  onLoneMaster('standby', async ({ world, master, on, open, deleteTwo, reboot }) => {
    refuse(master, 'replacePages');
    await open();
    await world.sleep(5_000);
    const left = deleteTwo();
    await world.sleep(500);
    master.losePower();
    await master.bootInOrder();
    refuse(master, 'replacePages');
    await world.sleep(10_000);
    expect(await reboot()).toMatchObject({ outcome: 'restored' });
    expect(on(master)).toEqual(left);
  }));

it('K21 after a delete that could not be written, nothing is restored', () =>
  onLoneMaster('standby', async ({ world, master, on, deleteTwo, reboot }) => {
    refuse(master, 'replacePages', 'appendPages');
    deleteTwo();
    await world.sleep(500);
    expect(await reboot()).toMatchObject({ outcome: 'failed' });
    expect(on(master)).toEqual([]);
  }));

it('K21 flows that were too old at one boot are not restored at the next, if no dump has replaced them', () =>
  onLoneMaster('standby', async ({ world, master, on, reboot }) => {
    master.clockJumpMs = 901_000;
    master.losePower();
    await master.bootInOrder();
    refuse(master, 'replacePages');
    await world.sleep(10_000);
    await reboot();
    expect(on(master)).toEqual([]);
  }));

it('K21 nothing is restored after too long an outage', () =>
  onLoneMaster('standby', async ({ master, reboot }) => {
    master.clockJumpMs = 901_000;
    expect(await reboot()).toMatchObject({ outcome: 'too-old', flows: 0 });
  }));

it('K21 the saves go on while a resync waits for the quorum', () =>
  onLoneMaster('standby', async ({ world, master, on, open, reboot }) => {
    const { capture, schedule, resync } = master.daemon.member.groups[0].parts;
    while (capture.window.outbox.hasRoom) await open();
    schedule.request('test');
    await world.sleep(3_000);
    const newest = await open();
    await world.sleep(3_000);
    expect(resync.progress).not.toBeNull();
    await reboot();
    expect(on(master, newest)).toEqual(newest);
  }));

it('K20 a new MASTER follows a delete that is committed only after it has got the VIP', () =>
  onQuietSite(1, { firewalls: 2 }, async (site, invariants) => {
    const { world, clients, firewalls, network } = site;
    const [first] = site.owners(0);
    const second = firewalls.find((it) => it !== first);
    while (new Set(clients.all.map((it) => it.endpoint.isTcp)).size < 2) clients.openOne();
    await world.sleep(2_000);
    invariants.isSingleFault = false;
    network.cut(first.id, second.id);
    for (const it of clients.all) clients.delete(it, first);
    await world.sleep(200);
    first.instances[0].setLink(false);
    await world.until(() => second.instances[0].hasVip, 5_000);
    await world.sleep(100);
    network.heal();
    await world.sleep(10_000);
    expect(clients.all.filter((it) => it.entryIn(second.conntrack))).toEqual([]);
  }));

it('a connection that ends during an overrun of the events stays ended', () =>
  onLoneMaster('standby', async ({ world, master, on, deleteTwo }) => {
    master.daemon.kernel.setOverrun(true);
    const left = deleteTwo();
    await world.sleep(500);
    master.daemon.kernel.setOverrun(false);
    await world.sleep(2_000);
    expect(on(master)).toEqual(left);
  }));
