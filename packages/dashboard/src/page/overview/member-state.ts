import type { MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import type { Tone } from '../common/tone.ts';

interface MemberState {
  readonly tone: Tone;
  readonly text: string;
}

/** A member's part in the traffic. It comes from the verdict, so the two cannot disagree. */
export function memberState(
  { id, reachable, witness, trial }: MemberStatus,
  { health }: NodeStatus,
): MemberState {
  const { carriers = [], standbys = [], planned = [] } = health ?? {};
  const plans = planned.filter(({ member }) => member === id).map(({ kind }) => kind);
  if (!reachable) return { tone: plans.includes('stop') ? 'warning' : 'bad', text: 'unreachable' };
  if (witness) return { tone: 'good', text: 'reachable' };
  if (carriers.includes(id)) {
    return {
      tone: 'active',
      text: carriers.length > 1 ? 'carries traffic' : 'carries the traffic',
    };
  }
  if (trial) return { tone: 'plain', text: 'in a trial' };
  if (standbys.includes(id)) return { tone: 'good', text: 'can take over' };
  return { tone: 'warning', text: plans.includes('drain') ? 'drained' : 'cannot take over' };
}
