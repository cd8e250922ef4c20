import type { Machine } from './machine.ts';
import { replaceMember } from './operations.ts';
import { type Site, soundNetwork } from './site.ts';

/** Begins on one machine, lasts about `ms`, and resolves when it is repaired. */
export type Fault = (machine: Machine, site: Site, ms: number) => Promise<void>;

/** A fault that is switched on and off. */
function switched(set: (machine: Machine, isOn: boolean, site: Site) => void): Fault {
  return async (machine, site, ms) => {
    set(machine, true, site);
    await site.world.sleep(ms);
    set(machine, false, site);
  };
}

/** A fault of the member links. */
function partition(cut: (id: string, other: string, site: Site) => void): Fault {
  return switched(({ id }, isOn, site) => {
    if (!isOn) return site.network.heal();
    for (const other of site.machines) if (other.id !== id) cut(id, other.id, site);
  });
}

/** Ends the daemon in this way, and starts it again. */
function restart(end: (machine: Machine) => unknown): Fault {
  return async (machine, { world }, ms) => {
    end(machine);
    if (!(await world.until(() => machine.daemon === null, 20_000))) machine.killDaemon();
    await world.sleep(ms);
    machine.startDaemon();
  };
}

const isolate = partition((id, other, { network }) => {
  network.cut(id, other);
  network.cut(other, id);
});

const powerLoss = switched((machine, isOn) => (isOn ? machine.losePower() : machine.boot()));
const killedDaemon = restart((machine) => machine.killDaemon());
const failedDisk = restart(
  ({ daemon, disk }) => daemon?.consensus && disk.log.fail(new Error('EIO')),
);
const linkDown = switched(({ instances }, isOn) => {
  for (const instance of instances) instance.setLink(!isOn);
});

const frozenMachine: Fault = async (machine, site, ms) => {
  const processes = [machine.daemon?.process, machine.keepalived];
  for (const process of processes) process?.freeze();
  for (const instance of machine.instances) instance.isLinkUp = false;
  await site.world.sleep(ms);
  for (const instance of machine.instances) instance.isLinkUp = true;
  for (const process of processes) process?.thaw();
};

const overrun: Fault = async ({ daemon }, { world }, ms) => {
  daemon?.kernel.setOverrun(true);
  await world.sleep(ms / 3);
  daemon?.kernel.setOverrun(false);
};

/** The faults of the lab's matrix, under its names. */
export const matrixFaults: Readonly<Record<string, Fault>> = {
  'power-loss': powerLoss,
  'killed-daemon': killedDaemon,
  'frozen-daemon': switched(({ daemon }, isOn) => daemon?.process[isOn ? 'freeze' : 'thaw']()),
  'frozen-machine': frozenMachine,
  'killed-keepalived': switched((it, isOn) => (isOn ? it.killKeepalived() : it.startKeepalived())),
  'cut-left-link': linkDown,
  'downed-interface': (machine, site, ms) => {
    for (const instance of machine.instances) instance.removeVip();
    return linkDown(machine, site, ms);
  },
  'removed-address': async ({ instances }) => instances[0]?.removeVip(),
  'split-vrrp': switched(({ instances }, isOn) => {
    for (const instance of instances) instance.isSplit = isOn;
  }),
  'cut-member-link': isolate,
  'cut-pair': switched(({ id }, isOn, { network, machines, world }) => {
    if (!isOn) return network.heal();
    const other = world.random.pick(machines.filter((machine) => machine.id !== id)).id;
    network.cut(id, other);
    network.cut(other, id);
  }),
  'deaf-member': partition((id, other, { network }) => network.cut(other, id)),
  'mute-member': partition((id, other, { network }) => network.cut(id, other)),
  'slow-link': switched((_, isOn, { network }) => {
    const slow = { lossRate: 0.05, delayMsMax: 40, straggleRate: 0.05 };
    network.faults = { ...soundNetwork, ...(isOn ? slow : {}) };
  }),
  'failed-sync': failedDisk,
  'full-disk': failedDisk,
  'flipped-bit': replaceMember,
  'wiped-disk': replaceMember,
  'exhausted-memory': killedDaemon,
  // Only the age of the track file depends on the wall clock.
  'jumped-clock': switched(({ instances }) => {
    for (const instance of instances) instance.renewedAtMs -= 86_400_000;
  }),
  'expired-certificate': async (machine, site, ms) => {
    await terminatedDaemon(machine, site, 0);
    await isolate(machine, site, ms);
  },
  'flushed-table': async ({ conntrack, instances }) => {
    if (instances.some(({ hasVip }) => hasVip)) return;
    for (const entry of conntrack.entries) conntrack.destroy(entry, 4_711);
  },
  'flushed-ruleset': switched(({ conntrack }, isOn) => {
    conntrack.hasRuleset = !isOn;
  }),
  'early-addresses': async (machine, { world }, ms) => {
    machine.losePower();
    await world.sleep(ms / 4);
    machine.startKeepalived();
    await world.sleep(ms);
    machine.startDaemon();
  },
  'event-overrun': overrun,
  'syn-flood': async (machine, { clients }) => clients.flood(machine, 20),
};

const terminatedDaemon = restart(({ daemon }) => daemon?.consensus && void daemon.terminate());

/** Faults that the lab has in other tests. */
export const otherFaults: Readonly<Record<string, Fault>> = {
  'restarted-daemon': terminatedDaemon,
  'stalled-disk': switched((machine, isOn) => {
    machine.diskStallMs = isOn ? 700 : 0;
  }),
  // No connection of this time is committed, so only early copies save them.
  'stalled-disks-and-power-loss': async (machine, site, ms) => {
    const { machines, clients, world, observer } = site;
    for (const it of machines) it.diskStallMs = 1_000;
    for (let count = 0; count < 4; count += 1) {
      clients.openOne();
      await world.sleep(world.random.between(0, 200));
    }
    observer.onPowerLoss();
    for (const it of machines) it.diskStallMs = 0;
    await powerLoss(machine, site, ms);
  },
  // Only this machine keeps its power. The others boot one by one.
  'lost-quorum': async (machine, { machines, world }, ms) => {
    const others = world.random.shuffle(machines.filter((other) => other !== machine));
    for (const other of others) other.losePower();
    await world.sleep(ms);
    for (const other of others) {
      other.boot();
      await world.sleep(world.random.between(0, ms / 2));
    }
  },
};

/** The first link of a member fails, in one direction or both, and the transport changes to a spare. */
export async function changeLink(
  machine: Machine,
  { machines, clients, world }: Site,
): Promise<void> {
  const { random, coverage } = world;
  const [isMute, isDeaf] = random.pick([
    [true, true],
    [true, false],
    [false, true],
  ]);
  const hasLeader = (): boolean =>
    machines.some(({ daemon }) => daemon?.consensus?.status().role === 'leader');
  coverage.add('changed link');
  world.trace?.(machine.id, 'FAULT changed-link');
  for (const other of machines) {
    if (isMute) machine.deadLinks.add(other.id);
    if (isDeaf) other.deadLinks.add(machine.id);
  }
  for (let count = 0; count < 3; count += 1) {
    clients.openOne();
    await world.sleep(100);
  }
  for (const { deadLinks } of machines) deadLinks.clear();
  // An active node that does not lead sends a lost proposal again after its timeout.
  await world.sleep(1_700);
  // A transfer of the leadership may be under way.
  if (!hasLeader()) await world.sleep(10);
  if (!hasLeader()) world.fail('recovery: there is no leader after a change of link');
}
