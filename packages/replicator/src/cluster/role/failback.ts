import { never } from './deadlines.ts';
import type { ModePolicy } from './modes/policy.ts';
import type { Turn } from './state.ts';

/**
 * Whether a standby with a higher priority leaves the VIPs with a MASTER that wants to keep them. It waits for the site's `preempt_delay`,
 * until its paths have been steady, and for the supervisor of moves. keepalived cannot do that, because it would delay the planned moves too.
 */
export function delaysFailback({ state, facts, time }: Turn, policy: ModePolicy): boolean {
  const { priority, mastering, failbackDelayMs = 0 } = facts.vrrp;
  // The last beacon counts however old it is. If the MASTER has died, VRRP replaces it with any priority.
  const [master] = [...facts.peers.values()]
    .filter((it) => it.isMaster)
    .sort((a, b) => b.atMs - a.atMs);
  const rival = master?.priority;
  state.awaitsSupervisor = false;
  if (mastering || !priority || !rival) {
    state.outranksSinceMs = never;
    return false;
  }
  const outranks = facts.vrrp.state === 'BACKUP' && priority.current > rival.current;
  state.outranksSinceMs = time.since(outranks, state.outranksSinceMs);
  const isForced =
    !master.isEligible || rival.current < rival.ready || !time.hasPassed(state.targetUntilMs);
  if (isForced || priority.ready <= rival.current) return false;
  const delayEndMs = failbackDelayMs > 0 ? state.outranksSinceMs + failbackDelayMs : 0;
  const hasWaited = time.hasPassed(Math.max(delayEndMs, state.paths.calmAtMs));
  const isDue = hasWaited && !facts.pathChecks?.isPending;
  // Where the traffic follows the leader, a higher priority moves nothing.
  state.awaitsSupervisor = isDue && facts.blocksFailback === true && !policy.followsLeader;
  if (isDue && !state.awaitsSupervisor) return false;
  state.delayedAtMs = facts.nowMs;
  return true;
}
