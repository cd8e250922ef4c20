export { InvariantError, Invariants } from './invariants.ts';
export type { RegisterOperation, Timed } from './linearizability.ts';
export { type CrashOutcome, MemoryLogStore, type SyncDelay } from './memory-log-store.ts';
export { MemorySnapshotStore } from './memory-snapshot-store.ts';
export { Random } from './random.ts';
export { SimClock } from './sim-clock.ts';
export { type NetworkFaults, SimNetwork } from './sim-network.ts';
export { type SimulationReport, Simulator, type SimulatorOptions } from './simulator.ts';
export { Swarm, type SwarmChunk, type SwarmDependencies, type SwarmOptions } from './swarm.ts';
export {
  describeCoverage,
  emptyTally,
  type SwarmFailure,
  type SwarmTally,
  type SwarmTotal,
} from './swarm-tally.ts';
