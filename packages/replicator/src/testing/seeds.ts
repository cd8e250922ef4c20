import { randomInt } from 'node:crypto';
import { RoutedSimulation } from './routed-simulation.ts';
import { Simulation } from './simulation.ts';
import { type SiteKind, seedsPerKind, siteKindOf, siteKinds } from './site-plan.ts';
import type { Trace } from './world.ts';

export function simulationOf(seed: number, trace: Trace | null = null): Pick<Simulation, 'run'> {
  const isRouted = ['routed', 'hasty'].includes(siteKindOf(seed));
  return isRouted ? new RoutedSimulation(seed, trace) : new Simulation(seed, trace);
}

/** The first of `count` seeds of this kind, at random. */
export function drawSeed(kind: SiteKind, count: number): number {
  const million = randomInt(1, 200) * siteKinds.length + siteKinds.indexOf(kind);
  return million * seedsPerKind + randomInt(1, Math.max(2, seedsPerKind - count));
}
