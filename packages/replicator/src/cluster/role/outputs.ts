import type { InjectionMode } from '../../base/ports.ts';
import type { ModePolicy } from './modes/policy.ts';
import { rankOf } from './rank.ts';
import { resetReadiness } from './readiness.ts';
import { epochOf, isCapturing, type Role, type RoleState, type Turn } from './state.ts';

/** Capture, injection and the track file are functions of the state. This sends their changes. */
export function emitOutputs(turn: Turn, policy: ModePolicy, before: Readonly<RoleState>): void {
  const { state, facts, effects } = turn;
  emitFlowEffects(turn, before);
  if (state.role.name === 'stopped') return;
  const isReady = state.readiness.name === 'ready';
  if (isReady !== (before.readiness.name === 'ready')) effects.push({ kind: 'ready', isReady });
  state.isEligible = isReady || policy.isLastResort(turn);
  const { value, ageMs } = rankOf(turn, policy);
  state.trackValue = value;
  state.trackAgeMs = ageMs;
  if (
    value !== before.trackValue ||
    ageMs !== before.trackAgeMs ||
    before.role.name === 'starting'
  ) {
    effects.push({ kind: 'track', value, ageMs });
  }
  const hasExpired = facts.cluster.role === 'leader' && facts.nowMs >= state.leaseEndMs;
  if (policy.needsLease && hasExpired && state.trackValue < before.trackValue) {
    effects.push({ kind: 'lease-expired' });
  }
}

function emitFlowEffects(turn: Turn, before: Readonly<RoleState>): void {
  const { state, group, effects } = turn;
  const [from, to] = [before.role, state.role];
  if (isCapturing(from) && !isCapturing(to)) {
    const isEpochOpen = group.epoch === from.epoch && !group.released;
    effects.push({ kind: 'stop-capture', flushes: isEpochOpen && to.name !== 'stopped' });
  }
  state.injection = injectionOf(turn);
  const isChanged = state.injection !== before.injection;
  if (isChanged) effects.push({ kind: 'inject', mode: state.injection });
  if (isCapturing(to) && !isCapturing(from)) {
    effects.push({ kind: 'start-capture', epoch: to.epoch });
    effects.push({ kind: 'resync', reason: 'activation' });
  }
  // The first heartbeat also shows that the promotion is complete.
  if (isCapturing(to) && hasGap(to) !== hasGap(from)) effects.push({ kind: 'heartbeat' });
  // The TCP windows of this kernel go stale while another firewall forwards.
  const hasForwarded = from.name === 'claiming' || from.name === 'fenced' || epochOf(from) > 0;
  if (hasForwarded && to.name !== from.name && epochOf(to) === 0) {
    effects.push({ kind: 'set-liberal' });
  }
  if (isChanged && state.injection === 'standby') {
    // The index that the kernel reached while it was only added to proves nothing.
    if (state.readiness.name !== 'ready') resetReadiness(turn);
    const hinted = before.injection === 'addOnly' ? 'no longer master' : 'start';
    effects.push({ kind: 'resync', reason: hasForwarded ? 'demotion' : hinted });
  }
}

function hasGap(role: Role): boolean {
  return isCapturing(role) && role.gap !== 0;
}

function injectionOf({ options, state, facts }: Turn): InjectionMode {
  const { role } = state;
  if (isCapturing(role)) return 'active';
  if (!options.writesKernel || role.name === 'stopped') return 'blocked';
  if (state.table === 'replacing') return 'blocked';
  // From the first sign of MASTER on, packets may use this kernel's entries.
  if (facts.vrrp.mastering) return 'addOnly';
  if (role.name === 'syncing') return facts.restore === 'writing' ? 'addOnly' : 'blocked';
  return role.name === 'standby' ? 'standby' : 'addOnly';
}

/** Whether entries that the table lacks may be deleted: the node has been BACKUP and in sync for a while, and has a quorum. */
export function mayClean(state: Readonly<RoleState>, nowMs: number, afterMs: number): boolean {
  if (state.injection !== 'standby' || !state.hasQuorum) return false;
  return nowMs - Math.max(state.backupSinceMs, state.inSyncSinceMs) >= afterMs;
}
