/** Each distinct item, with the members that have it. @param results by member */
export function grouped<Result, Item>(
  results: ReadonlyMap<string, Result>,
  itemsOf: (result: Result) => readonly Item[],
): [Item, string[]][] {
  const groups = new Map<string, [Item, string[]]>();
  for (const id of [...results.keys()].sort()) {
    for (const item of itemsOf(results.get(id)!)) {
      const key = JSON.stringify(item);
      groups.set(key, [item, [...(groups.get(key)?.[1] ?? []), id]]);
    }
  }
  return [...groups.values()];
}

/** Each distinct text, after the names of the members that have it. */
export function lines<Result>(
  results: ReadonlyMap<string, Result>,
  textsOf: (result: Result) => readonly string[],
): string[] {
  return grouped(results, textsOf).map(([text, members]) => `${members.join(', ')}: ${text}`);
}
