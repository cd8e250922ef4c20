import type { Problem } from '../../views/health.ts';
import type { BareStatus } from '../../views/status.ts';
import { problem } from '../registry/problems.ts';

/** Readiness decides where the VIPs are only if one weight outweighs every difference between the priorities. */
export function priorityProblems({ groups, members }: BareStatus): Problem[] {
  return groups.flatMap(({ name }) => {
    const known = members
      .flatMap(({ id, vrrpPriorities: all }) => (all?.[name] ? { id, ...all[name] } : []))
      .sort((left, right) => right.ready - left.ready);
    const [high, low] = [known[0], known.at(-1)];
    if (high === undefined || low === undefined || high === low) return [];
    const of = groups.length > 1 ? ` of group ${name}` : '';
    if (known.some(({ weight }) => weight !== high.weight)) {
      const weights = known.map(({ id, weight }) => `${weight} on ${id}`).join(', ');
      return problem(
        'vrrp-priorities',
        null,
        `The weights of the track file${of} differ: ${weights}.`,
      );
    }
    if (high.ready - high.weight < low.ready) return [];
    const text = `The VRRP priority${of} is ${high.ready - low.ready} higher on ${high.id} than on ${low.id}, but the weight of the track file is only ${high.weight}.`;
    return problem('vrrp-priorities', null, text);
  });
}
