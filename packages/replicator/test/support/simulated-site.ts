import { Invariants } from '../../sim/invariants.ts';
import { PathSite } from '../../sim/paths/path-site.ts';
import { Site } from '../../sim/site.ts';
import type { SitePlan } from '../../sim/site-plan.ts';
import { World } from '../../sim/world.ts';

const plainPlan: SitePlan = {
  mode: 'follow',
  firewalls: 3,
  hasWitness: false,
  groups: 1,
  priorities: {},
  masquerades: false,
  hasSlowFifo: false,
  dumpMs: 3,
  trailingEntries: 4_096,
};

/** Runs a script on a simulated pair that checks its paths and has one connection. */
export function onPathSite(
  changes: Partial<SitePlan>,
  script: (paths: PathSite) => Promise<void>,
): Promise<void> {
  const world = new World(1);
  const paths = new PathSite(world, { ...plainPlan, firewalls: 2, paths: {}, ...changes });
  return world.run(async () => {
    await paths.start();
    await script(paths);
  });
}

/** Runs a script on three simulated firewalls that have had no traffic for a while. @throws {Error} If an invariant breaks. */
export async function onQuietSite(
  seed: number,
  changes: Partial<SitePlan>,
  script: (site: Site, invariants: Invariants) => Promise<void>,
): Promise<void> {
  const world = new World(seed);
  const site = new Site(world, { ...plainPlan, ...changes }, (it) => new Invariants(it));
  await world.run(async () => {
    for (const machine of site.machines) machine.boot();
    await world.sleep(15_000 + 37 * seed);
    await script(site, site.observer as Invariants);
  });
}
