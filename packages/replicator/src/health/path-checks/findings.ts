import type { ViewOf } from '../../base/view-of.ts';
import type { PathsSchema } from '../../views/paths-schema.ts';
import type { LocalLink } from './layout.ts';

/** The results of one firewall's path checks. */
export type PathStatus = ViewOf<typeof PathsSchema>;

/** A place that fails on one firewall, or that could not be tested there. */
export type PathFinding = PathStatus['findings'][number];

type InterfaceStatus = PathStatus['interfaces'][number];
type PathState = InterfaceStatus['state'];

/** A finding, and the firewalls that work at its place. */
export interface Compared extends PathFinding {
  /** By firewall: when this one was last seen to fail there while the other worked. */
  readonly worksOn: ReadonlyMap<string, number>;
  /** The last sign that it worked on this firewall. */
  readonly workedAtMs?: number;
}

/** A failure ends when no other firewall has confirmed it for so long. */
export const evidenceMs = 10_000;
const findingsMax = 16;

/** One for each place, the failures first. */
export function distinct<Finding extends PathFinding>(findings: readonly Finding[]): Finding[] {
  const byPlace = new Map<string, Finding>();
  for (const state of ['fails', 'untested']) {
    for (const it of findings) {
      const place = `${it.subject} ${it.interface} ${it.network}`;
      if (it.state === state && !byPlace.has(place)) byPlace.set(place, it);
    }
  }
  return [...byPlace.values()];
}

export function statusOf(
  watched: readonly string[],
  findings: readonly Compared[],
  links: ReadonlyMap<string, LocalLink>,
): PathStatus {
  const states = new Map<string, PathState>(watched.map((name) => [name, 'works']));
  for (const it of findings.toReversed()) states.set(it.interface, it.state);
  return {
    interfaces: [...states].map(([name, state]) => {
      const link = links.get(name);
      if (link === undefined) return { name, state };
      return { name, state, networks: link.networks, vips: link.vips, up: link.isUp };
    }),
    findings: findings.slice(0, findingsMax).map(({ worksOn, workedAtMs, ...finding }) => finding),
  };
}

/** Of several traffic groups. An interface that they share gets its worst state. */
export function mergedStatus(all: readonly PathStatus[]): PathStatus | undefined {
  if (all.length <= 1) return all[0];
  const interfaces = all.flatMap((it) => it.interfaces);
  const worst = new Map<string, InterfaceStatus>();
  for (const state of ['works', 'untested', 'fails'] as const) {
    for (const it of interfaces) if (it.state === state) worst.set(it.name, it);
  }
  return {
    interfaces: [...worst.values()],
    findings: distinct(all.flatMap((it) => it.findings)).slice(0, findingsMax),
  };
}
