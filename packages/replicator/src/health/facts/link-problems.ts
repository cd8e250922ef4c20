import type { LinkStatus } from 'raft-ts';
import { listText } from '../../base/wording.ts';
import type { Problem } from '../../views/health.ts';
import { problem } from '../registry/problems.ts';

/** A member whose links are all down has another problem. */
export function linkProblems(node: string, peer: string, links: readonly LinkStatus[]): Problem[] {
  const used = links.find(({ state }) => state === 'in-use');
  const down = links.filter(({ state }) => state === 'down').map(({ address }) => address);
  if (used === undefined || down.length === 0) return [];
  return [
    problem(
      'member-link-down',
      node,
      `${node} cannot reach ${peer} at ${listText(down)}, and uses ${used.address}.`,
      { peers: [peer] },
    ),
  ];
}
