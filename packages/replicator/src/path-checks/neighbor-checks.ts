import { beaconMs } from '../role/contact.ts';
import { nextBeatMs } from '../tasks.ts';
import type { Compared } from './findings.ts';
import type { Layout } from './layout.ts';
import { type LinkNeighbors, LinkWatch } from './link-watch.ts';
import type { Doubt, Evidence } from './messages.ts';
import type { Network } from './network.ts';
import { hostOf } from './network-index.ts';
import { roundMs, silentPeerMs } from './pace.ts';

/** The kernel lists the counters of all interfaces at once. With more than these, they are read less often. */
const linksPerBeacon = 48;
/** With more interfaces than these, each is probed only in every second or third round. */
const linksPerRound = 64;
const roundsMax = 3;
/** Further doubts of other firewalls get no answer. */
const errandsMax = 8_192;

/** Probes that were sent for another firewall's doubt. */
interface Errand {
  readonly round: number;
  readonly atMs: number;
  readonly link: string;
  readonly neighbors: readonly string[];
  hasReply: boolean;
}

/** Probes the neighbors on all interfaces, for this firewall and for the others. */
export class NeighborChecks {
  /** When a round last began. */
  probedAtMs = Number.NEGATIVE_INFINITY;
  readonly #network: Network;
  #watches = new Map<string, LinkWatch>();
  /** By firewall and doubt. */
  readonly #errands = new Map<string, Errand>();
  #countersDueAtMs = 0;

  constructor(network: Network) {
    this.#network = network;
  }

  get watches(): ReadonlyMap<string, LinkWatch> {
    return this.#watches;
  }

  get dueAtMs(): number {
    let dueAtMs = this.#countersDueAtMs;
    for (const watch of this.#watches.values()) dueAtMs = Math.min(dueAtMs, watch.dueAtMs);
    return dueAtMs;
  }

  get awaitsFirstReply(): boolean {
    return [...this.#watches.values()].some((it) => it.awaitsFirstReply);
  }

  isPending(peers: number): boolean {
    return [...this.#watches.values()].some((it) => it.isPending(peers));
  }

  /** @param wanted by this firewall's name of the interface */
  setNeighbors(layout: Layout, wanted: ReadonlyMap<string, LinkNeighbors>): void {
    const before = this.#watches;
    this.#watches = new Map();
    for (const [name, neighbors] of wanted) {
      const link = layout.links.get(name)!;
      const watch = before.get(name) ?? new LinkWatch(link, this.#network);
      watch.calmPeriodMs = roundMs * Math.min(roundsMax, Math.ceil(wanted.size / linksPerRound));
      watch.setNeighbors(layout, link, neighbors);
      this.#watches.set(name, watch);
    }
  }

  hurry(pauseMs?: number): void {
    for (const watch of this.#watches.values()) watch.hurry(pauseMs);
  }

  /** @returns the questions for the other firewalls */
  advance(peers: number, isMaster: boolean, nowMs: number): Doubt[] {
    this.#readReplies(nowMs);
    if (nowMs >= this.#countersDueAtMs) this.#readCounters(isMaster, nowMs);
    const doubts: Doubt[] = [];
    for (const watch of this.#watches.values()) {
      if (nowMs < watch.dueAtMs) continue;
      doubts.push(...watch.advance(peers, nowMs));
      if (watch.isAwaited) this.probedAtMs = nowMs;
    }
    return doubts;
  }

  /** Probes the same neighbors as another firewall. @returns the results of the round before */
  onDoubts(peer: string, doubts: readonly Doubt[], layout: Layout, nowMs: number): Evidence[] {
    this.#readReplies(nowMs);
    const evidence: Evidence[] = [];
    for (const doubt of doubts) {
      const { id, round } = doubt;
      const before = this.#errands.get(`${peer} ${id}`);
      if (before === undefined && this.#errands.size >= errandsMax) continue;
      if (before?.round === round - 1) evidence.push({ id, round, hasReply: before.hasReply });
      this.#errands.set(`${peer} ${id}`, this.#runErrand(doubt, layout, nowMs));
    }
    return evidence;
  }

  onEvidence(peer: string, evidence: readonly Evidence[], nowMs: number): void {
    for (const it of evidence) {
      const [link = '', key = ''] = it.id.split(' ');
      this.#watches.get(link)?.onEvidence(peer, key, it, nowMs);
    }
  }

  findings(node: string, nowMs: number): Compared[] {
    return [...this.#watches.values()].flatMap((it) => it.finding(node, nowMs) ?? []);
  }

  #runErrand(doubt: Doubt, layout: Layout, nowMs: number): Errand {
    const link = layout.counterpartOf(doubt.link);
    const own = link?.addresses.map(hostOf) ?? [];
    const neighbors = doubt.neighbors.filter((it) => !own.includes(it));
    for (const address of this.#network.canProbe ? neighbors : []) {
      const source = link && layout.sourceFor(link, address);
      if (link && source) this.#network.probe({ link: link.name, address }, source);
    }
    return { round: doubt.round, atMs: nowMs, link: link?.name ?? '', neighbors, hasReply: false };
  }

  #readReplies(nowMs: number): void {
    const heard = new Set<string>();
    for (const { link, address } of this.#network.replies()) {
      this.#watches.get(link)?.onReply(address, nowMs);
      if (this.#errands.size > 0) heard.add(`${link} ${address}`);
    }
    for (const [key, errand] of this.#errands) {
      errand.hasReply ||= errand.neighbors.some((it) => heard.has(`${errand.link} ${it}`));
      if (nowMs - errand.atMs >= silentPeerMs) this.#errands.delete(key);
    }
  }

  #readCounters(isMaster: boolean, nowMs: number): void {
    const packets = isMaster && this.#watches.size > 0 ? this.#network.receivedPackets() : null;
    let periodMs = roundMs;
    for (const [name, watch] of this.#watches) {
      watch.onPackets(packets?.get(name), nowMs);
      if (packets && watch.hasSteadyTraffic) periodMs = countersPeriodMs(packets.size);
    }
    this.#countersDueAtMs = nextBeatMs(nowMs, periodMs);
  }
}

/** It divides a round, so that they share their wake-ups. */
function countersPeriodMs(links: number): number {
  const doublings = Math.max(0, Math.ceil(Math.log2(links / linksPerBeacon)));
  return Math.min(roundMs / 2, beaconMs * 2 ** doublings);
}
