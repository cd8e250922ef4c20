import { randomInt } from 'node:crypto';
import { BlackoutSimulation } from './blackout-simulation.ts';
import { RoutedSimulation } from './routed-simulation.ts';
import { Simulation } from './simulation.ts';
import { hasBlackout, type SiteKind, seedsPerKind, siteKindOf, siteKinds } from './site-plan.ts';
import type { Trace } from './world.ts';

export function simulationOf(seed: number, trace: Trace | null = null): Pick<Simulation, 'run'> {
  const isRouted = ['routed', 'hasty'].includes(siteKindOf(seed));
  if (isRouted) return new RoutedSimulation(seed, trace);
  return hasBlackout(seed) ? new BlackoutSimulation(seed, trace) : new Simulation(seed, trace);
}

/** The first of `count` seeds of this kind, at random. */
export function drawSeed(kind: SiteKind, count: number): number {
  const million = randomInt(1, 200) * siteKinds.length + siteKinds.indexOf(kind);
  return million * seedsPerKind + randomInt(1, Math.max(2, seedsPerKind - count));
}
