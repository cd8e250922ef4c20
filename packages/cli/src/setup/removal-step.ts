/**
 * How to remove a member whose raftwalld is stopped. The survivor of a pair then has no quorum.
 * The text covers both cases, because raftwall.yaml does not list the members that joined later.
 */
export function removalStep(id: string): string {
  return `On a working member, if it still lists ${id} (in a pair, add --force): raftwall members remove ${id}`;
}
