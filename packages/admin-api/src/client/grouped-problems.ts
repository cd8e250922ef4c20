import type { Health, Problem } from '@raftwall/replicator';

/** Each independent problem with its consequences. A group with an error comes first. Those of planned work are left out. */
export function groupedProblems({
  problems,
}: Health): (Problem & { readonly consequences: readonly Problem[] })[] {
  const roots = new Set(
    problems.flatMap(({ consequenceOf, inProgress }, at) =>
      inProgress ? [] : (consequenceOf ?? at),
    ),
  );
  return Array.from(roots, (at) => ({
    ...problems[at]!,
    consequences: problems.filter(({ consequenceOf }) => consequenceOf === at),
  }));
}
