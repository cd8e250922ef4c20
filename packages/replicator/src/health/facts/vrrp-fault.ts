import type { Problem } from '../../views/health.ts';
import { problem } from '../registry/problems.ts';

/** All VLANs of a trunk fail together. */
const namesMax = 3;

/** @param down the interfaces that keepalived tracks, and that are down */
export function faultProblem(node: string, down: readonly string[]): Problem {
  const state = `VRRP is in state FAULT on ${node}`;
  if (down.length === 0) return problem('vrrp-fault', node, `${state}.`);
  const more = down.length > namesMax ? ` and ${down.length - namesMax} more` : '';
  const cause = down.length === 1 ? 'is down, or has no carrier' : 'are down, or have no carrier';
  return problem(
    'vrrp-fault',
    node,
    `${state}: ${down.slice(0, namesMax).join(', ')}${more} ${cause}.`,
  );
}
