import { crc32 } from 'node:zlib';
import { BlackoutSimulation } from './blackout-simulation.ts';
import { MoveSimulation } from './moves/move-simulation.ts';
import { PathSimulation } from './paths/path-simulation.ts';
import { RoutedSimulation } from './routed-simulation.ts';
import { Simulation, type SimulationReport } from './simulation.ts';
import { siteKinds } from './site-kinds.ts';
import { VerdictSimulation } from './verdict/verdict-simulation.ts';
import { World } from './world.ts';

/**
 * @param site a name in `siteKinds`
 * @throws {Error} The first violation of an invariant.
 */
export function runSeed(
  site: string,
  seed: number,
  onTrace: (line: string) => void,
): Promise<SimulationReport> {
  const kind = siteKinds[site];
  if (kind === undefined) throw new TypeError(`${site} is no kind of site`);
  // Without the name, all kinds would draw the same machines for a seed.
  const world = new World(crc32(site) + seed, (atMs, source, text) =>
    onTrace(`${(atMs / 1000).toFixed(3).padStart(8)} ${source.padEnd(9)} ${text}`),
  );
  if (kind.isGuarded) return new MoveSimulation(world).run();
  if (kind.hasPaths) return new PathSimulation(world).run();
  if (kind.isWatched) return new VerdictSimulation(world).run();
  if (kind.isRouted) return new RoutedSimulation(world, kind).run();
  if (kind.hasBlackout) return new BlackoutSimulation(world, kind).run();
  return new Simulation(world, kind).run();
}
