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

/** The results of one firewall's path checks. */
export interface PathStatus {
  /** Those with a VIP or with forwarded sessions. The state includes their routes. */
  readonly interfaces: readonly { readonly name: string; readonly state: PathState }[];
  /** The failures come first. */
  readonly findings: readonly PathFinding[];
}

/** A finding, and the firewalls that work at its place. */
export interface Compared extends PathFinding {
  readonly worksOn: readonly string[];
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

export function statusOf(links: readonly string[], findings: readonly Compared[]): PathStatus {
  const states = new Map<string, PathState>(links.map((name) => [name, 'works']));
  for (const it of findings.toReversed()) states.set(it.interface, it.state);
  return {
    interfaces: [...states].map(([name, state]) => ({ name, state })),
    findings: findings.slice(0, findingsMax).map(({ worksOn, ...finding }) => finding),
  };
}

/** Of several traffic groups. An interface that they share gets its worst state. */
export function mergedStatus(all: readonly PathStatus[]): PathStatus | undefined {
  if (all.length <= 1) return all[0];
  const interfaces = all.flatMap((it) => it.interfaces);
  const states = new Map<string, PathState>();
  for (const state of ['works', 'untested', 'fails'] as const) {
    for (const it of interfaces) if (it.state === state) states.set(it.name, state);
  }
  return {
    interfaces: [...states].map(([name, state]) => ({ name, state })),
    findings: distinct(all.flatMap((it) => it.findings)).slice(0, findingsMax),
  };
}
