import { type Fault, matrixFaults } from './faults.ts';
import type { Machine } from './machine.ts';
import { drain, undrain } from './operations.ts';
import type { Site } from './site.ts';

/** keepalived has noticed a dead daemon by then. */
const noticedMs = 6_500;
const silencing = ['cut-member-link', 'deaf-member', 'killed-daemon', 'frozen-daemon'];

/** The firewall forwards, and its node exchanges nothing with the others. */
function silence(machine: Machine, site: Site, ms: number): Promise<void> {
  const name = site.world.random.pick(silencing);
  site.world.trace?.(machine.id, `FAULT ${name}`);
  return matrixFaults[name]!(machine, site, ms);
}

/** A fault of `follow` and `lead` that begins when every failback is over. */
function ofMaster(
  fault: (master: Machine, standby: Machine, site: Site, ms: number) => Promise<unknown>,
): Fault {
  return async (_, site, ms) => {
    if (site.plan.mode === 'strict') return;
    await site.world.sleep(noticedMs);
    const master = site.owners(0)[0]!;
    const standby = site.world.random.pick(site.firewalls.filter((it) => it !== master));
    await fault(master, standby, site, ms);
  };
}

function forbidOwner(machine: Machine, site: Site, why: string): void {
  if (site.owners(0).includes(machine)) site.world.fail(`rank: ${machine.id} has the VIP, ${why}`);
}

/** Pairs of faults in which the rank of the firewalls decides. */
export const rankFaults: Readonly<Record<string, Fault>> = {
  'stale-standby-and-power-loss': ofMaster(async (master, stale, site, ms) => {
    if (site.firewalls.length < 3) return;
    const silent = silence(stale, site, noticedMs + 2_000 + ms);
    await site.world.sleep(noticedMs);
    master.losePower();
    await site.world.sleep(1_500 + ms);
    forbidOwner(stale, site, 'although another firewall has newer flows');
    master.boot();
    await silent;
  }),
  'drain-and-silent-master': ofMaster(async (drained, _, site, ms) => {
    await drain(drained);
    await site.world.sleep(ms / 2);
    await silence(site.owners(0)[0] ?? drained, site, noticedMs + ms);
    await undrain(drained);
  }),
  // Real machines have no common clock, so a standby may have renewed its track file up to half a second later.
  'all-daemons-killed': ofMaster((master, _standby, site, ms) =>
    Promise.all(
      site.machines.map(async (it) => {
        if (it !== master) await site.world.sleep(500);
        await matrixFaults['killed-daemon']!(it, site, noticedMs + ms);
      }),
    ),
  ),
  // It reaches no other firewall on any link. VRRP returns first.
  'isolated-master': ofMaster(async (master, _, site, ms) => {
    const cut = matrixFaults['cut-member-link']!(master, site, 11_000 + ms);
    await matrixFaults['split-vrrp']!(master, site, 9_000 + ms);
    await site.world.sleep(1_500);
    // Neither half of a pair has a majority.
    if (site.machines.length > 2)
      forbidOwner(master, site, 'although the others have gone on without it');
    await cut;
  }),
  'silent-standby-and-drain': ofMaster(async (master, standby, site, ms) => {
    const silent = silence(standby, site, noticedMs + ms);
    await site.world.sleep(2_000);
    await drain(master);
    await silent;
    await undrain(master);
  }),
  'silent-master-and-reboot': ofMaster(async (master, standby, site, ms) => {
    const silent = silence(master, site, noticedMs + ms);
    await matrixFaults['power-loss']!(standby, site, ms);
    await silent;
  }),
  'silent-standbys-and-failed-check': ofMaster(async (master, _, site) => {
    const standbys = site.firewalls.filter((it) => it !== master);
    const silent = standbys.map((it) => silence(it, site, 2 * noticedMs + 100));
    await site.world.sleep(noticedMs);
    // Just enough to move the VIP without raftwall.
    master.instances[0]!.checkWeight = -master.instances[0]!.options.weight;
    await site.world.sleep(noticedMs);
    forbidOwner(master, site, 'although its check has failed');
    await Promise.all(silent);
    await site.world.sleep(2_000);
    master.instances[0]!.checkWeight = 0;
  }),
};
