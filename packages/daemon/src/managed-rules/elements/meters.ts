import type { Outline } from '../outline.ts';

/**
 * A rule copies its limit into each element that it adds, and the kernel then uses only that copy.
 * @returns the sets whose elements a change makes wrong, as `FAMILY TABLE SET`
 */
export function changedMeters(before: Outline | null, after: Outline): Set<string> {
  const [old, next] = [before === null ? new Map() : metersOf(before), metersOf(after)];
  // The value of a variable is not known here. Newer versions of nft make a set for `meter`, which the file does not declare.
  const differs = (set: string): boolean =>
    old.get(set) !== next.get(set) || /\$|^meter/.test(next.get(set)!);
  return new Set([...old.keys(), ...next.keys()].filter(differs));
}

/** By set: the statements that add elements with a limit, a quota or a count of connections. */
function metersOf({ tables, body }: Outline): Map<string, string> {
  const meters = new Map<string, string>();
  for (const [table, { parts }] of tables) {
    const text = parts.map(({ start, end }) => body.slice(start, end)).join('\n');
    for (const [, set, inside = ''] of text.matchAll(/@([\w./-]+)\s*\{([^{}]*)\}/g)) {
      const name = `${table} ${set}`;
      if (/\b(limit|quota|ct count)\b/.test(inside))
        meters.set(name, `${meters.get(name) ?? ''}${inside}`);
    }
    for (const [found, set] of text.matchAll(/\bmeter\s+([\w./-]+)/g))
      meters.set(`${table} ${set}`, found);
  }
  return meters;
}
