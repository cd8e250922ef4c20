import type { Activity } from '../../base/ports.ts';
import { nextBeatMs } from '../../base/tasks.ts';
import type { Layout } from './layout.ts';
import { linkGaps } from './link-results.ts';
import type { NeighborChecks } from './neighbor-checks.ts';
import type { Network } from './network.ts';
import { roundMs } from './pace.ts';
import { type Gap, partName, type Takeovers } from './takeovers.ts';

export interface TrafficEvidenceDependencies {
  readonly network: Network;
  readonly activity: Activity;
  readonly neighbors: NeighborChecks;
  readonly takeovers: Takeovers;
  /** The routes that this firewall lacks as a standby. */
  readonly routeGaps: () => readonly Gap[];
  readonly forwardedPackets: () => number;
}

/** Informs the record of takeovers and the probes of this firewall's role, and of the forwarded traffic that gets answers. */
export class TrafficEvidence {
  readonly #dependencies: TrafficEvidenceDependencies;
  #forwarded = { packets: 0, dueAtMs: 0 };
  /** The interfaces on which a host has answered; null while nobody asks. */
  #answered: Set<string> | null = null;
  /** The survivor of a pair stops its checks, so the interfaces are kept for the whole watch. */
  readonly #watched = new Set<string>();

  constructor(dependencies: TrafficEvidenceDependencies) {
    this.#dependencies = dependencies;
  }

  /** The checked interfaces, by whether a host has answered there since the first call. It costs time for each packet until `endWatch`. */
  watchAnswers(): { answered: string[]; silent: string[] } {
    this.#answered ??= new Set();
    for (const link of this.#dependencies.neighbors.links.keys()) this.#watched.add(link);
    return { answered: [...this.#answered].sort(), silent: this.#silentLinks };
  }

  endWatch(): void {
    this.#answered = null;
    this.#watched.clear();
  }

  followRole(hasRole: boolean, nowMs: number): void {
    const { activity, network, neighbors, takeovers, routeGaps } = this.#dependencies;
    const isScripted = activity.state === 'BACKUP' && network.additions().hasBackupScript;
    const standbyRole = isScripted ? 'backup' : 'other';
    const gaps = (): Gap[] => [...routeGaps(), ...linkGaps(neighbors.links.values())];
    // A drill may give the role back before the next round has read the answers.
    const unproven = hasRole ? [] : takeovers.unprovenLinks(nowMs);
    if (unproven.length > 0) takeovers.onLastAnswers(network.answers(unproven), nowMs);
    takeovers.setRole(hasRole ? 'master' : standbyRole, gaps, nowMs);
    takeovers.advance(nowMs);
  }

  followTraffic(layout: Layout, nowMs: number): void {
    const { network, neighbors, takeovers, forwardedPackets } = this.#dependencies;
    const links = [...neighbors.suspectLinks, ...takeovers.unprovenLinks(nowMs)];
    const answers = network.answers([...links, ...this.#silentLinks]);
    for (const { link, address } of answers)
      if (!layout.isOfCluster(address)) this.#answered?.add(link);
    neighbors.onAnswers(answers, layout, nowMs);
    takeovers.onAnswers(answers, nowMs);
    if (nowMs < this.#forwarded.dueAtMs) return;
    const packets = layout.isMaster ? forwardedPackets() : 0;
    neighbors.setBusy(packets > this.#forwarded.packets);
    this.#forwarded = { packets, dueAtMs: nextBeatMs(nowMs, roundMs) };
    const tunnels = [...neighbors.links.values()].filter((it) => it.link.isTunnel);
    const heard = tunnels.filter((it) => it.isHeard).map((it) => partName.replies(it.link.name));
    takeovers.notePresent(heard, nowMs);
    takeovers.save();
  }

  get #silentLinks(): string[] {
    return [...this.#watched].filter((it) => !this.#answered?.has(it)).sort();
  }
}
