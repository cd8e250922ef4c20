import type { Connection } from '../connection.ts';
import { type Fault, matrixFaults, otherFaults } from '../faults.ts';
import type { Machine } from '../machine.ts';
import type { Site } from '../site.ts';

/** A delete is on the disk by then. */
const deleteMs = 1_000;

/** The other firewall of a pair is off. Meanwhile the MASTER's daemon restarts, or its machine loses power. */
export const loneMaster: Fault = async (absent, site, ms) => {
  const { world, firewalls } = site;
  const { random, coverage } = world;
  const master = firewalls.find((it) => it !== absent)!;
  absent.losePower();
  await world.sleep(savedAfterMs(site) + ms);
  if (random.chance(0.3)) {
    coverage.add('peer away for days');
    for (const it of firewalls) it.clockJumpMs += 3 * 86_400_000;
    await world.sleep(6_000);
  }
  for (let left = random.integer(1, 2); left > 0; left -= 1) {
    const restart = random.pick([matrixFaults['killed-daemon']!, otherFaults['restarted-daemon']!]);
    if (random.chance(0.5)) await restart(master, site, random.between(0, 3_000));
    else await cutPower(master, site, left === 1 && random.chance(0.5) ? absent : null);
    await world.sleep(savedAfterMs(site));
  }
  if (!absent.hasPower) await absent.bootInOrder();
};

/** The pause between two dumps, and the time in which a MASTER finds that it is alone. */
function savedAfterMs({ plan }: Site): number {
  return 5_000 + 22 * plan.dumpMs;
}

/** @param peer boots at the same time */
async function cutPower(master: Machine, site: Site, peer: Machine | null): Promise<void> {
  const { world, clients } = site;
  const isIn = (it: Connection): boolean => it.entryIn(master.conntrack) !== undefined;
  const open = [...clients.open].filter(isIn);
  const old = open.filter(
    (it) => it.endpoint.isTcp && world.nowMs - it.openedAtMs > savedAfterMs(site),
  );
  const deleted = [...clients.deleted].flatMap(([it, { atMs }]) =>
    !isIn(it) && world.nowMs - atMs > deleteMs ? it : [],
  );
  world.coverage.add(peer ? 'lone power cut, both boot' : 'lone power cut');
  world.trace?.(master.id, 'FAULT power-loss');
  master.losePower();
  await world.sleep(world.random.between(500, 10_000));
  await Promise.all([master.bootInOrder(), peer?.bootInOrder()]);
  await world.sleep(5_000);
  const passes = (it: Connection): boolean =>
    site.owners(it.endpoint.group).some(({ conntrack }) => it.entryIn(conntrack));
  const lost = old.find((it) => clients.open.has(it) && !passes(it));
  const returned = deleted.find(passes);
  if (lost) world.fail(`survival: ${lost} is lost in the power cut of a lone MASTER`);
  if (returned) world.fail(`stays ended: ${returned} was deleted, and is back after the boot`);
  // They were too young to be saved, or have expired in the outage.
  for (const it of open) if (!passes(it)) clients.abandon(it);
}
