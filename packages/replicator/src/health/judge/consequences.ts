import type { Problem } from '../../views/health.ts';
import type { NodeStatus } from '../../views/status.ts';
import type { CauseScope } from '../registry/problem-kind.ts';
import { isAmong, kindOf } from '../registry/problems.ts';

type Cluster = Pick<NodeStatus, 'node' | 'members'>;
/** Picks the cause of `effect` among the problems that have a fitting code and reason. */
type Picker = (
  causes: readonly Problem[],
  effect: Problem,
  cluster: Cluster,
  isIsolated: boolean,
) => Problem | undefined;

const pickers: Readonly<Record<CauseScope, Picker>> = {
  any: ([first]) => first,
  'same-member': (causes, { member }) => causes.find((it) => it.member === member),
  'named-member': (causes, effect) => causes.find(({ member }) => names(effect, member)),
  'other-firewall': (causes, effect, { members }) =>
    causes.find(
      ({ member }) =>
        members.some((it) => it.id === member && !it.witness) && !names(effect, member),
    ),
  'every-firewall': (causes, _, { members }) =>
    members.every(({ id, witness }) => witness || causes.some((it) => it.member === id))
      ? causes[0]
      : undefined,
  'lost-majority': (causes, _, cluster, isIsolated) => {
    const voters = cluster.members.filter(({ role }) => role !== 'learner');
    const lost = causes.filter(({ member }) => voters.some(({ id }) => id === member));
    return 2 * lost.length >= voters.length && !isIsolated ? lost[0] : undefined;
  },
  'isolated-node': ([first], _effect, _cluster, isIsolated) => (isIsolated ? first : undefined),
  // Both ends report a dead link. It is one member's if all reports involve that member, once for each direction and peer.
  'same-link': (causes) =>
    causes.find(({ member: end }) => {
      const own = causes.filter(({ member }) => member === end);
      const others = causes.filter(({ member }) => member !== end);
      const isMirrored = (it: Problem): boolean =>
        names(it, end) &&
        own.filter((mine) => names(mine, it.member)).length === 1 &&
        others.every((other) => other === it || !names(other, it.member));
      return own.length <= others.length && others.every(isMirrored);
    }),
};

/**
 * Sets `consequenceOf` by the registry's `follows`. Every problem keeps its place. It is a pure function.
 *
 * @param offset The position of the first problem in the whole list.
 */
export function withConsequences(
  problems: readonly Problem[],
  cluster: Cluster,
  offset = 0,
): Problem[] {
  const causes = new Map<Problem, Problem>();
  const rootOf = (it: Problem): Problem => (causes.has(it) ? rootOf(causes.get(it)!) : it);
  for (const effect of problems) {
    const cause = causesOf(effect, problems, cluster).find((it) => rootOf(it) !== effect);
    if (cause) causes.set(effect, cause);
  }
  return problems.map((it) =>
    causes.has(it) ? { ...it, consequenceOf: offset + problems.indexOf(rootOf(it)) } : it,
  );
}

/** The first of `problems` that explains the effect. */
export function causeOf(
  effect: Problem,
  problems: readonly Problem[],
  cluster: Cluster,
): Problem | undefined {
  return causesOf(effect, problems, cluster)[0];
}

function causesOf(effect: Problem, problems: readonly Problem[], cluster: Cluster): Problem[] {
  return (kindOf(effect.code)?.follows ?? [])
    .filter(({ effectReasons }) => effectReasons?.includes(effect.reason ?? '') ?? true)
    .flatMap(({ scope, codes, causeReasons }) => {
      const fitting = problems.filter((it) => isAmong(it, codes, causeReasons));
      return pickers[scope](fitting, effect, cluster, isIsolated(problems, cluster)) ?? [];
    });
}

export function names({ member, peers = [] }: Problem, id: string | null): boolean {
  return id !== null && (member === id || peers.includes(id));
}

/** No packet comes from any of several members, as when this node's own link is cut. */
function isIsolated(problems: readonly Problem[], { node, members }: Cluster): boolean {
  const others = members.filter(({ id }) => id !== node);
  const silent = problems.filter((it) => isAmong(it, ['member-unreachable'], ['silent']));
  return others.length > 1 && others.every(({ id }) => silent.some(({ member }) => member === id));
}
