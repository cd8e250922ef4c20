import type { Layout } from './layout.ts';
import { type LinkNeighbors, LinkWatch } from './link-watch.ts';
import type { Evidence, ProbeRequest } from './messages.ts';
import type { NeighborWatch } from './neighbor-watch.ts';
import type { Neighbor, Network, Probe, Reply } from './network.ts';
import { beatMs, missMs, roundMs } from './pace.ts';
import { ProbeBudget, probesPerSecond } from './probe-budget.ts';
import { RequestedProbes } from './requested-probes.ts';

/** With more interfaces than these, those without a gateway are probed only in every second or third round. */
const linksPerRound = 64;
const roundsMax = 3;
/** With more interfaces than these, a busy MASTER probes no more often than a standby. */
const busyLinksMax = 8;
/** Limits for one port: routine probes in a beat, and probes in a second unless another firewall has confirmed the fault. */
const routineLimit = 2;
const unconfirmedLimit = 5;
/** On a port with too many VLANs for one round, a gateway gets its turn so many times as often. */
const gatewayWeight = 10;
/** Readiness waits so long for the first results. A trunk with hundreds of VLANs needs longer. */
const firstResultsMs = 10_000;

export interface NeighborChecksDependencies {
  readonly network: Pick<Network, 'probe' | 'listen' | 'replies'>;
  /** All traffic groups share it. */
  readonly budget: ProbeBudget;
  readonly groupCount: number;
  /** The VIPs may move at any moment. A probe from a MASTER's address could then undo the next MASTER's gratuitous ARP. */
  readonly isMoveExpected: () => boolean;
}

/** The messages to send: requests for the neighbors that do not reply here, and this firewall's results for the requests of the others. */
export interface ProbeNews {
  readonly requests: readonly ProbeRequest[];
  /** By firewall. */
  readonly evidence: ReadonlyMap<string, readonly Evidence[]>;
}

/** Probes the neighbors on all interfaces, for this firewall and for the others, within the budget of each port. */
export class NeighborChecks {
  links: ReadonlyMap<string, LinkWatch> = new Map();
  /** When a round last began. */
  probedAtMs: number = Number.NEGATIVE_INFINITY;
  readonly #dependencies: NeighborChecksDependencies;
  readonly #requested = new RequestedProbes();
  /** This budget spreads the routine probes over time, and gives each traffic group its share. */
  readonly #routine: ProbeBudget;
  #layout: Layout | null = null;
  #watches: readonly NeighborWatch[] = [];
  #newSinceMs = 0;
  #isBusy = false;

  constructor(dependencies: NeighborChecksDependencies) {
    this.#dependencies = dependencies;
    this.#routine = new ProbeBudget(dependencies.groupCount * beatMs - missMs / 6);
  }

  /** The interfaces with an unusually long silence, on which answered traffic would show that they work. */
  get suspectLinks(): string[] {
    const isOpenSuspect = (it: NeighborWatch): boolean =>
      it.hasEverReplied && !it.isSpare && it.silence.isUnusual;
    return this.#watches.filter(isOpenSuspect).map((it) => it.link);
  }

  /** When `advance` has work. */
  dueAtMs(nowMs: number): number {
    let dueAtMs = this.#requested.dueAtMs;
    for (const watch of this.#watches) {
      const atMs = watch.isAwaited ? watch.probedAtMs + missMs : this.#probeAtMs(watch, nowMs);
      dueAtMs = Math.min(dueAtMs, atMs);
    }
    return dueAtMs;
  }

  /** Whether a result is still to come. */
  isPending(nowMs: number): boolean {
    const awaitsFirst = nowMs < this.#newSinceMs + firstResultsMs;
    return [...this.links.values()].some(
      (link) =>
        !link.some((it) => it.silence.isFailed) &&
        link.some((it) => !it.isSpare && (it.isNew ? awaitsFirst : it.silence.isSuspect)),
    );
  }

  /** @param wanted by this firewall's name of the interface */
  setNeighbors(layout: Layout, wanted: ReadonlyMap<string, LinkNeighbors>, nowMs: number): void {
    const links = new Map<string, LinkWatch>();
    const hadNew = this.#watches.some((it) => it.isNew && !it.isSpare);
    for (const [name, neighbors] of wanted) {
      const link = layout.links.get(name)!;
      const watch = this.links.get(name) ?? new LinkWatch(link);
      watch.setNeighbors(layout, link, neighbors, nowMs);
      if (layout.canProbe) for (const it of watch.neighbors) this.#dependencies.network.listen(it);
      links.set(name, watch);
    }
    this.links = links;
    this.#layout = layout;
    this.#watches = [...links.values()].flatMap((it) => [...it.watches.values()]);
    if (!hadNew) this.#newSinceMs = nowMs;
    this.setBusy(this.#isBusy);
  }

  /** A dead port that carries traffic has to be found fast, so the first neighbor of each interface is then probed more often. */
  setBusy(isBusy: boolean): void {
    const { size } = this.links;
    const calmMs = roundMs * Math.min(roundsMax, Math.ceil(size / linksPerRound));
    this.#isBusy = isBusy;
    for (const link of this.links.values()) {
      const watches = [...link.watches.values()];
      const first = watches.find((it) => it.kind !== 'firewalls' && !it.silence.isForAll);
      for (const it of watches) it.periodMs = it.kind === 'gateway' ? roundMs : calmMs;
      if (first && isBusy && size <= busyLinksMax) first.periodMs = beatMs;
    }
  }

  /** Brings the next round forward. */
  hurry(isMeant: (watch: NeighborWatch) => boolean = () => true): void {
    for (const watch of this.#watches) watch.isHurried ||= isMeant(watch);
    this.#routine.clear();
  }

  advance(nowMs: number): ProbeNews {
    this.#readReplies(nowMs);
    for (const watch of this.#watches)
      if (watch.isAwaited && nowMs >= watch.probedAtMs + missMs) watch.endRound(nowMs);
    const isDue = (it: NeighborWatch): boolean =>
      !it.isAwaited && nowMs >= this.#probeAtMs(it, nowMs);
    const due = this.#watches.filter(isDue);
    due.sort((a, b) => urgencyOf(b, nowMs) - urgencyOf(a, nowMs));
    const requests: ProbeRequest[] = [];
    for (const watch of due) {
      if (!isDue(watch)) continue;
      const { port, name, networks, vips } = this.links.get(watch.link)!.link;
      if (!watch.isSuspect(nowMs)) this.#routine.spend(port, nowMs);
      this.#send(watch.beginRound(nowMs), nowMs);
      this.probedAtMs = nowMs;
      if (watch.silence.misses === 0 || watch.isSpare) continue;
      const { address, reference } = watch.target;
      const id = `${name} ${watch.kind === 'gateway' ? address : watch.kind}`;
      const link = { name, networks, vips };
      requests.push({ id, round: watch.round, link, neighbors: [reference] });
    }
    return { requests, evidence: this.#requested.advance(this.links, nowMs) };
  }

  onRequests(peer: string, requests: readonly ProbeRequest[], layout: Layout, nowMs: number): void {
    const { budget, isMoveExpected } = this.#dependencies;
    const send = (probe: Probe): boolean => {
      const link = layout.links.get(probe.link)!;
      const mustNotProbe = layout.sourceFor(link, probe.address)!.isMasters && isMoveExpected();
      if (mustNotProbe || nowMs < budget.freeAtMs(link.port, probesPerSecond)) return false;
      const watches = [...(this.links.get(probe.link)?.watches.values() ?? [])];
      const mac = watches.find((it) => it.has(probe.address))?.macOf(probe.address) ?? null;
      this.#dependencies.network.probe({ ...probe, mac });
      budget.spend(link.port, nowMs);
      return true;
    };
    this.#readReplies(nowMs);
    for (const request of requests)
      this.#requested.onRequest(peer, request, { layout, send }, nowMs);
  }

  onEvidence(peer: string, evidence: readonly Evidence[], nowMs: number): void {
    for (const it of evidence) {
      const [link = '', key = ''] = it.id.split(' ');
      this.links.get(link)?.watches.get(key)?.onEvidence(peer, it, nowMs);
    }
  }

  /**
   * Counts answered traffic as a reply to a probe.
   * A gateway counts only if it answered itself, or the host is beyond the interface's networks.
   */
  onAnswers(hosts: readonly Neighbor[], layout: Layout, nowMs: number): void {
    for (const { link, address } of hosts) {
      const isRemote = layout.linkWith(address)?.name !== link;
      for (const watch of this.links.get(link)?.watches.values() ?? []) {
        const neighbor = watch.target.address;
        const isSameFamily = neighbor.includes(':') === address.includes(':');
        const isMeant =
          watch.kind !== 'gateway' || watch.has(address) || (isRemote && isSameFamily);
        if (isMeant && watch.hasEverReplied) watch.onReply(neighbor, null, nowMs);
      }
    }
  }

  /** The earliest time at which the port's budget allows the watch's next round. */
  #probeAtMs(watch: NeighborWatch, nowMs: number): number {
    const { budget, isMoveExpected } = this.#dependencies;
    const link = this.links.get(watch.link)!;
    const mustNotProbe = watch.target.source.isMasters && isMoveExpected();
    if (mustNotProbe || !link.isWanted(watch)) return Number.POSITIVE_INFINITY;
    const { port } = link.link;
    const isSuspect = watch.isSuspect(nowMs);
    const limit = isSuspect && watch.silence.isConfirmed ? probesPerSecond : unconfirmedLimit;
    const routineAtMs = isSuspect ? 0 : this.#routine.freeAtMs(port, routineLimit);
    return Math.max(watch.dueAtMs(nowMs), budget.freeAtMs(port, limit), routineAtMs);
  }

  #send(probe: Probe, nowMs: number): void {
    this.#dependencies.network.probe(probe);
    this.#dependencies.budget.spend(this.links.get(probe.link)!.link.port, nowMs);
  }

  #readReplies(nowMs: number): void {
    for (const reply of this.#dependencies.network.replies()) {
      const { address, mac } = reply;
      const link = this.links.get(reply.link);
      if (mac !== null) this.#onReply({ ...reply, mac }, link, nowMs);
      else if (link?.neighbors.includes(address)) link.onOverheard(nowMs);
    }
  }

  /** Linux replies for an address on any of its interfaces. So only the MAC address shows that a firewall is in the right VLAN. */
  #onReply(
    { link: name, address, mac }: Reply & { readonly mac: string },
    link: LinkWatch | undefined,
    nowMs: number,
  ): void {
    const owner = this.#layout?.firewallWith(address);
    if (owner === undefined || owner.macs.get(address) === mac) {
      this.#requested.onReply(name, address);
      for (const watch of link?.watches.values() ?? [])
        if (watch.has(address)) watch.onReply(address, mac, nowMs);
    } else if ([...owner.macs.values()].includes(mac)) {
      link?.watches.get('firewalls')?.onWrongInterfaceReply(owner.id);
    }
  }
}

/** A silence that another firewall has confirmed is probed first, so that one is decided before the next. */
function urgencyOf(watch: NeighborWatch, nowMs: number): number {
  const { misses, isConfirmed, isFailed } = watch.silence;
  if (watch.isSuspect(nowMs)) return 1e12 * (isConfirmed && !isFailed ? 1 + misses : 1);
  const waitedMs = Math.min(nowMs - watch.probedAtMs, 1e9);
  return waitedMs * (watch.kind === 'gateway' ? gatewayWeight : 1);
}
