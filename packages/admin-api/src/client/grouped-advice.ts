import type { Health, Problem } from '@raftwall/replicator';

/** Each piece of advice once. Its message begins with the members that have it. */
export function groupedAdvice({ advice = [] }: Health): Problem[] {
  const distinct = new Map(advice.map((it) => [it.message, it]));
  return Array.from(distinct, ([message, first]) => {
    if (first.member === null) return first;
    const members = advice.filter((it) => it.message === message).map(({ member }) => member);
    return { ...first, member: null, message: `${members.sort().join(', ')}: ${message}` };
  });
}
