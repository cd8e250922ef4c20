import { checkpointerDefaults, reconcilerDefaults } from '@raftwall/replicator';
import { cpuUsOfAll } from './process-cpu.ts';

/** Of a load whose cost counts: a shorter one would mostly fall between two checkpoints and two comparisons with the kernel. */
export const costedMs = Math.max(checkpointerDefaults.intervalMsMax, reconcilerDefaults.intervalMs);

/** Microseconds of the active daemon, and of one standby on average. */
export interface FlowCost {
  readonly activeCpuUsPerFlow: number;
  readonly standbyCpuUsPerFlow: number;
}

interface Daemon {
  readonly pid: number;
}

/** @returns What each of so many flows has cost these daemons since this call. */
export function meterFlowCost(
  active: Daemon,
  standbys: readonly Daemon[],
): (flows: number) => FlowCost {
  const activeUs = meterMeanUs([active]);
  const standbyUs = meterMeanUs(standbys);
  return (flows) => ({
    activeCpuUsPerFlow: activeUs() / flows,
    standbyCpuUsPerFlow: standbyUs() / flows,
  });
}

function meterMeanUs(daemons: readonly Daemon[]): () => number {
  const pids = daemons.map(({ pid }) => pid);
  const before = cpuUsOfAll(pids);
  return () => (cpuUsOfAll(pids) - before) / pids.length;
}
