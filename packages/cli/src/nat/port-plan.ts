import { intersect, type PortRange } from '@raftwall/daemon/setup';

const NAT_PORTS: PortRange = { first: 1024, last: 65_535 };

export interface NodeRange extends PortRange {
  readonly node: string;
  /** Whether the firewall's rules have this range already. */
  readonly loaded: boolean;
}

/**
 * Gives each firewall a range that no other has. The loaded rules are the only state: a firewall keeps its range, so a new member
 * changes no other's rules. The result stays the same while the firewalls load it, in any order.
 *
 * @param loaded The range in each firewall's rules, or null.
 * @param count Into how many ranges the ports are divided; at least one for each firewall.
 * @param isFresh Whether loaded ranges are given up. That also happens if they leave too few ports.
 */
export function planPorts(
  loaded: ReadonlyMap<string, PortRange | null>,
  count: number,
  isFresh: boolean,
): readonly NodeRange[] {
  // Not by locale, which may differ between the firewalls.
  const sortKey = (id: string): string =>
    `${id.replace(/\d+/g, (it) => it.padStart(9, '0'))} ${id}`;
  const nodes = [...loaded.keys()].sort((left, right) => (sortKey(left) < sortKey(right) ? -1 : 1));
  const kept = new Map<string, PortRange>();
  const isFree = (range: PortRange): boolean =>
    ![...kept.values()].some((it) => intersect(it, range));
  for (const node of isFresh ? [] : nodes) {
    const range = loaded.get(node);
    if (range && isFree(range)) kept.set(node, range);
  }
  const size = Math.floor((NAT_PORTS.last + 1 - NAT_PORTS.first) / count);
  const free = Array.from({ length: count }, (_, at) => NAT_PORTS.first + at * size)
    .map((first) => ({ first, last: first + size - 1 }))
    .filter(isFree);
  if (kept.size + free.length < nodes.length) return planPorts(loaded, count, true);
  return nodes.map((node) => {
    const { first, last } = kept.get(node) ?? free.shift()!;
    const now = loaded.get(node);
    return { node, first, last, loaded: now?.first === first && now.last === last };
  });
}
