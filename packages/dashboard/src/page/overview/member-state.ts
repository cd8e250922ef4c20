import type { HealthProblem, MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import { problemsOf, worstTone } from '../common/member-problems.ts';
import type { Tone } from '../common/tone.ts';

interface MemberState {
  readonly tone: Tone;
  readonly text: string;
  /** Those that keep an otherwise healthy member from being green. */
  readonly problems?: readonly HealthProblem[];
}

/** A member's part in the traffic. It comes from the verdict, so the two cannot disagree. */
export function memberState(
  { id, reachable, witness, trial }: MemberStatus,
  { health }: NodeStatus,
): MemberState {
  const { carriers, standbys, planned = [] } = health;
  const plans = planned.filter(({ member }) => member === id).map(({ kind }) => kind);
  if (plans.includes('maintenance') && !carriers.includes(id))
    return { tone: 'warning', text: 'under maintenance' };
  if (!reachable) return { tone: plans.includes('stop') ? 'warning' : 'bad', text: 'unreachable' };
  if (witness) return usableState('reachable', problemsOf(id, health));
  if (carriers.includes(id)) {
    return {
      tone: 'active',
      text: carriers.length > 1 ? 'carries traffic' : 'carries the traffic',
    };
  }
  if (trial) return { tone: 'plain', text: 'in a trial' };
  if (standbys.includes(id)) return usableState('can take over', problemsOf(id, health));
  return { tone: 'warning', text: plans.includes('drain') ? 'drained' : 'cannot take over' };
}

function usableState(text: string, problems: readonly HealthProblem[]): MemberState {
  if (problems.length === 0) return { tone: 'good', text };
  return { tone: worstTone(problems), text: `${text}, with a problem`, problems };
}
