import {
  activeOf,
  type Facts,
  type KernelLack,
  type RoleOptions,
  type RoleState,
} from './state.ts';

export type NotReadyReason =
  | KernelLack['reason']
  | 'storage'
  | 'drained'
  | 'join-check'
  | 'trial'
  | 'split-brain'
  | 'no-capacity'
  | 'shared-state'
  | 'proof'
  | 'path'
  | 'path-pending'
  | 'path-flapping'
  | 'move-failed'
  | 'no-quorum'
  | 'no-active-node'
  | 'unconfirmed';

export interface NotReady {
  readonly reason: NotReadyReason;
  /** One sentence that names what is missing. */
  readonly text: string;
  /** The members that it waits for. */
  readonly peers?: readonly string[];
}

/** Why a firewall cannot take a share of steered traffic. */
export interface ForwardingFault {
  readonly reason: NotReadyReason | 'link' | 'no-route' | 'rules';
  readonly text: string;
}

/**
 * To become ready, a standby may lag this much, which is far less than to stay ready. The verdict has ignored it so far,
 * and it may win the next VRRP election before a proof has shown what it lacks.
 */
const caughtUpMsMax = 500;

/** null when the node is ready. */
export function notReadyOf(
  options: RoleOptions,
  state: Readonly<RoleState>,
  facts: Facts,
): NotReady | null {
  const { readiness } = state;
  if (readiness.name === 'ready') return null;
  if (state.failure !== null) return { reason: 'storage', text: state.failure };
  if (state.isDrained) {
    return {
      reason: 'drained',
      text: 'drained by an operator; run `raftwall undrain` to end that',
    };
  }
  if (facts.joinBlocker) return { reason: 'join-check', text: facts.joinBlocker };
  if (state.paths.givesWay && facts.pathChecks?.failure)
    return { reason: 'path', text: facts.pathChecks.failure };
  const obstacle = obstacleOf(options, state, facts) ?? gapOf(options, state, facts);
  if (obstacle !== null) return obstacle;
  if (
    readiness.name === 'catching-up' &&
    facts.kernelIndex >= readiness.index &&
    awaitsPaths(options, facts)
  ) {
    return { reason: 'path-pending', text: 'its interfaces and routes are being checked' };
  }
  if (readiness.name === 'catching-up') {
    const text = `the kernel has caught up to index ${facts.kernelIndex} of ${readiness.index}`;
    return { reason: 'catching-up', text };
  }
  if (readiness.name !== 'confirming' && (readiness.name === 'asking' || !state.hasQuorum)) {
    return { reason: 'no-quorum', text: 'waiting for a quorum to confirm the commit index' };
  }
  const active = otherActiveOf(options, facts);
  if (active === null) {
    return {
      reason: 'no-active-node',
      text: 'no node is active; waiting for a MASTER to activate',
    };
  }
  const text = `waiting for the active node ${active} to confirm that all its flows are in the log`;
  return { reason: 'unconfirmed', text, peers: [active] };
}

export function obstacleOf(
  options: RoleOptions,
  state: Readonly<RoleState>,
  facts: Facts,
): NotReady | null {
  if (!options.writesKernel) {
    const text = 'kernel.apply is false: this node is in a trial, and does not write its kernel';
    return { reason: 'trial', text };
  }
  if (facts.restore === 'writing') {
    return { reason: 'catching-up', text: 'the stored flows are being restored' };
  }
  const active = otherActiveOf(options, facts);
  // Such a kernel may have other entries in the way of the active node's.
  if (state.injection === 'addOnly' && active !== null) {
    if (!facts.cluster.quorum) {
      return {
        reason: 'no-quorum',
        text: 'this node is MASTER, but has no quorum to become active',
      };
    }
    if (state.role.name !== 'fenced') {
      return { reason: 'catching-up', text: `this node is taking over from ${active}` };
    }
    return {
      reason: 'split-brain',
      text: `split brain: this node is MASTER, and ${active} is active`,
    };
  }
  if (state.injection === 'blocked' && !facts.isTableEmpty) {
    return { reason: 'no-active-node', text: 'no heartbeat from an active node since startup' };
  }
  return impairmentOf(facts) ?? pathFaultOf(state, facts) ?? lagOf(facts);
}

function lagOf({ nowMs, waitingSinceMs }: Facts): NotReady | null {
  if (nowMs < waitingSinceMs + caughtUpMsMax) return null;
  const text = `its kernel is more than ${caughtUpMsMax / 1_000} s behind the replicated flows`;
  return { reason: 'catching-up', text };
}

/** A MASTER stays ready until it has a better standby. */
export function pathFaultOf({ paths }: Readonly<RoleState>, facts: Facts): NotReady | null {
  if (facts.vrrp.mastering || facts.isReclaiming) return null;
  if (facts.pathChecks?.failure) return { reason: 'path', text: facts.pathChecks.failure };
  if (facts.failedMove) {
    const text = `the last move to it has failed: ${facts.failedMove.replace(/\.$/, '')}`;
    return { reason: 'move-failed', text };
  }
  // Where standbys forward, each return to readiness moves traffic.
  if (!paths.isFlapping || !facts.needsActiveNode) return null;
  return {
    reason: 'path-flapping',
    text: 'an interface or a route has failed twice, and must work for a minute',
  };
}

/** Every move that nothing forces needs a ready standby, so it waits for the checks too. */
export function awaitsPaths(options: RoleOptions, facts: Facts): boolean {
  return facts.pathChecks?.isPending === true && otherActiveOf(options, facts) !== null;
}

export function impairmentOf(facts: Facts): NotReady | null {
  const { missingHooks, shortage, sharedStateLack, vrrp } = facts;
  if (missingHooks !== null) return missingHooks;
  if (shortage !== null) return { reason: 'no-capacity', text: shortage };
  return sharedStateLack && !vrrp.mastering
    ? { reason: 'shared-state', text: sharedStateLack }
    : proofFaultOf(facts);
}

/**
 * A failed proof never moves traffic. So it does not count on a MASTER, or where standbys forward.
 * Nor does it keep the traffic on a MASTER with a dead path.
 */
function proofFaultOf({ proofFailure, vrrp, needsActiveNode, pathChecks }: Facts): NotReady | null {
  const isExempt = vrrp.mastering || needsActiveNode || pathChecks?.isActiveFailing === true;
  return proofFailure && !isExempt ? { reason: 'proof', text: proofFailure } : null;
}

export function gapOf(
  options: RoleOptions,
  state: Readonly<RoleState>,
  facts: Facts,
): NotReady | null {
  const active = state.activeHasGap ? otherActiveOf(options, facts) : null;
  if (active === null) return null;
  const text = `the active node ${active} is still writing the flows of its kernel to the log`;
  return { reason: 'catching-up', text, peers: [active] };
}

export function otherActiveOf(options: RoleOptions, { log }: Facts): string | null {
  const active = activeOf(log.group(options.group));
  return active === options.node ? null : active;
}
