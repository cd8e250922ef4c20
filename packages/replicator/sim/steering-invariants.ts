import { bucketCount } from '../src/cluster/log/steering-map.ts';
import type { Fault } from './faults.ts';
import type { Machine } from './machine.ts';
import type { Site } from './site.ts';

const checkMs = 100;
const outageMsMax = 1_000;
/** A daemon that has just started, or was frozen, leaves the kernels alone for a while. */
const warmUpMs = 3_500;
const buckets = Array.from({ length: bucketCount }, (_, bucket) => bucket);

export const steeringFaults: Readonly<Record<string, Fault>> = {
  'cut-data-link': async ({ steering }, { world }, ms) => {
    const link = world.random.integer(0, 1);
    steering.states[link] = world.random.pick(['down', 'silent'] as const);
    await world.sleep(ms);
    steering.states[link] = 'up';
  },
  'reloaded-ruleset': async ({ steering }) => steering.flush(),
};

/** An overlapping fault may start a machine's daemon before its power loss is over. */
export function forwards({ hasPower, daemon, steering }: Machine): boolean {
  return (hasPower || daemon !== null) && steering.isLinked;
}

/** The firewall to which `entry` steers a bucket. */
export function ownerFrom({ firewalls }: Site, entry: Machine, bucket: number): Machine {
  const target = entry.steering.targetOf(bucket);
  return firewalls.find(({ steering }) => steering === target)!;
}

/** @returns null if all kernels agree, and each firewall has about its share */
export function unsteered(site: Site): string | null {
  const { firewalls } = site;
  const owners = buckets.map((bucket) => ownerFrom(site, firewalls[0]!, bucket));
  for (const it of firewalls) {
    if (buckets.some((bucket) => ownerFrom(site, it, bucket) !== owners[bucket]))
      return `${it.id} has other owners`;
    const count = owners.filter((owner) => owner === it).length;
    if (count < (0.75 * bucketCount) / firewalls.length) return `${it.id} has ${count} buckets`;
  }
  return null;
}

/** While any daemon runs on a firewall that forwards, no kernel steers to a failed firewall for more than a second. */
export function watchOutages(site: Site): void {
  const { world } = site;
  const stoppedAtMs = new Map<Machine, number>();
  const servedAtMs = new Map<string, number>();
  const check = (): void => {
    const { firewalls } = site;
    const { nowMs } = world;
    world.clock.setTimer(checkMs, check);
    for (const it of firewalls) {
      if (!forwards(it) || !it.daemon?.consensus || !it.daemon.process.isRunning)
        stoppedAtMs.set(it, nowMs);
    }
    const isWatched = firewalls.some((it) => nowMs - (stoppedAtMs.get(it) ?? 0) > warmUpMs);
    const hasTwoDown = firewalls.filter((it) => !it.steering.isLinked).length > 1;
    for (const from of firewalls) {
      for (const to of firewalls) {
        const pair = `${from.id} steers to ${to.id}`;
        const isLost =
          isWatched &&
          forwards(from) &&
          !forwards(to) &&
          buckets.some((it) => ownerFrom(site, from, it) === to);
        // An outage that was counted ends a second after the first of the two links has returned.
        if (!isLost || (hasTwoDown && world.coverage.has('delayed: two links')))
          servedAtMs.set(pair, nowMs);
        else if (nowMs - servedAtMs.get(pair)! > outageMsMax)
          world.violate(`steering: ${pair}, which has failed`, {
            'delayed: two links': hasTwoDown,
          });
      }
    }
  };
  check();
}
