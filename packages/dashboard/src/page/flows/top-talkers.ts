import type { FlowView } from '@raftwall/admin-api/client';

/** Who takes part in how many flows. */
export interface Talker {
  readonly name: string;
  readonly flows: number;
}

/** The busiest, the busiest first. */
export interface TopTalkers {
  readonly sources: readonly Talker[];
  readonly destinations: readonly Talker[];
  /** Protocol and destination port. */
  readonly services: readonly Talker[];
  /** Number of flows that were counted. */
  readonly counted: number;
}

/** Counts flows: the kernel's counters of bytes are no part of the replicated table. */
export function topTalkers(flows: readonly FlowView[], places: number): TopTalkers {
  return {
    sources: busiest(flows, places, ({ original }) => original.src),
    destinations: busiest(flows, places, ({ original }) => original.dst),
    services: busiest(flows, places, serviceOf),
    counted: flows.length,
  };
}

function serviceOf({ protocol, original }: FlowView): string {
  return original.dport === undefined ? protocol : `${protocol}/${original.dport}`;
}

function busiest(
  flows: readonly FlowView[],
  places: number,
  nameOf: (flow: FlowView) => string,
): Talker[] {
  const counts = new Map<string, number>();
  for (const flow of flows) counts.set(nameOf(flow), (counts.get(nameOf(flow)) ?? 0) + 1);
  return [...counts]
    .map(([name, count]) => ({ name, flows: count }))
    .sort((a, b) => b.flows - a.flows || a.name.localeCompare(b.name))
    .slice(0, places);
}
