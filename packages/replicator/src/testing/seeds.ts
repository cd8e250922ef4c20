import { RoutedSimulation } from './routed-simulation.ts';
import { Simulation } from './simulation.ts';
import { firstRoutedSeed } from './site-plan.ts';
import type { Trace } from './world.ts';

export function simulationOf(seed: number, trace: Trace | null = null): Pick<Simulation, 'run'> {
  return seed >= firstRoutedSeed ? new RoutedSimulation(seed, trace) : new Simulation(seed, trace);
}
