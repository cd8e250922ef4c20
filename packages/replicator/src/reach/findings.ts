import type { LocalLink } from './layout.ts';

type PathState = 'works' | 'fails' | 'untested';

/** A place that fails on one firewall, or that could not be tested there. */
export interface PathFinding {
  readonly state: 'fails' | 'untested';
  readonly subject: 'interface' | 'gateway' | 'route' | 'mtu';
  readonly interface: string;
  /** The destination of a route, as ADDRESS/LENGTH. */
  readonly network: string | null;
  /** The kernel rejects the packets, as `rp_filter` does. */
  readonly rejected?: boolean;
  /** A sentence that names the firewall and the place, without its full stop. */
  readonly message: string;
}

/** It has only a name and a state if the firewall lacks the interface. */
interface InterfaceStatus {
  readonly name: string;
  readonly state: PathState;
  /** As ADDRESS/LENGTH. */
  readonly networks?: readonly string[];
  /** Those that it has now. */
  readonly vips?: readonly string[];
  /** It is up, and has a carrier. */
  readonly up?: boolean;
}

/** The results of one firewall's path checks. */
export interface PathStatus {
  /** Those with a VIP or with forwarded sessions. The state includes their routes. */
  readonly interfaces: readonly InterfaceStatus[];
  /** The failures come first. */
  readonly findings: readonly PathFinding[];
}

/** A finding, and the firewalls that work at its place. */
export interface Compared extends PathFinding {
  readonly worksOn: readonly string[];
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
