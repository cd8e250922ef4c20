import type { Health, MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import type { Tone } from './tone.ts';

export type Traffic = Pick<Health, 'carriers' | 'standbys'>;

export function trafficOf({ health }: NodeStatus): Traffic {
  return { carriers: health?.carriers ?? [], standbys: health?.standbys ?? [] };
}

/** A member's state in a few words, and how it is meant. */
export function memberState(
  { id, reachable, ready, witness, state, trial }: MemberStatus,
  { carriers, standbys }: Traffic,
): { readonly tone: Tone; readonly text: string } {
  if (!reachable) return { tone: 'bad', text: 'unknown' };
  if (state === 'active') return { tone: 'active', text: 'active' };
  if (carriers.includes(id)) {
    return standbys.includes(id)
      ? { tone: 'good', text: 'standby, forwarding' }
      : { tone: 'warning', text: 'forwarding only' };
  }
  if (witness) return { tone: 'plain', text: 'witness' };
  if (trial) return { tone: 'plain', text: 'trial' };
  if (standbys.includes(id)) return { tone: 'good', text: 'standby, ready' };
  return { tone: 'warning', text: ready ? 'cannot take over' : 'not ready' };
}
