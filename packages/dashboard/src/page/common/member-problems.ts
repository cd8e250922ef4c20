import type { Health, HealthProblem } from '@raftwall/admin-api/client';
import type { Tone } from './tone.ts';

/** The verdict's problems that concern a member which carries no traffic, errors first. Those of planned work are left out. */
export function problemsOf(id: string, { problems, carriers }: Health): HealthProblem[] {
  return problems.filter((it) => !it.inProgress && concerns(it, id, carriers));
}

export function worstTone(problems: readonly HealthProblem[]): Tone {
  return problems.some(({ severity }) => severity === 'error') ? 'bad' : 'warning';
}

/** A difference does not concern the members that agree with a firewall that carries the traffic. */
function concerns(
  { member, peers = [], sides = [] }: HealthProblem,
  id: string,
  carriers: readonly string[],
): boolean {
  if (member !== null) return member === id;
  const ownSide = sides.find((side) => side.includes(id));
  if (ownSide === undefined) return peers.includes(id);
  return !ownSide.some((it) => carriers.includes(it));
}
