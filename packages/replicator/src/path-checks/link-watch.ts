import { nextBeatMs } from '../tasks.ts';
import type { Compared } from './findings.ts';
import type { Layout, LocalLink } from './layout.ts';
import type { Doubt, Evidence } from './messages.ts';
import { NeighborSet } from './neighbor-set.ts';
import type { Network } from './network.ts';
import { retryMs, roundMs } from './pace.ts';

/** How much an interface receives. The numbers are in the messages. */
const Hearing = { nothing: 0, packets: 1, replies: 2 } as const;

/** So many received packets a second replace the probes. The broadcasts of a wrong VLAN are fewer. */
const busyRate = 100;
/** From this rate on, a fall to a quarter starts a round. */
const steadyRate = 8;
/** The shortest time between two rounds while nothing is in doubt. */
const pauseMs = 500;

export interface LinkNeighbors {
  /** By this firewall's gateway: the one that the active node has in its place. */
  readonly gateways: ReadonlyMap<string, string>;
  readonly hosts: readonly string[];
  readonly firewalls: readonly string[];
}

/** Probes the neighbors on one interface. */
export class LinkWatch {
  /** When `advance` has work. */
  dueAtMs = 0;
  /** Of the rounds while all neighbors reply, unless one of them is a gateway. */
  calmPeriodMs = roundMs;
  readonly #network: Network;
  #link: LocalLink;
  /** By the gateway's address, or by kind. */
  #sets = new Map<string, NeighborSet>();
  /** By neighbor. */
  #sources = new Map<string, string>();
  #round = 0;
  #isRoundOpen = false;
  #beganAtMs = Number.NEGATIVE_INFINITY;
  /** The next round begins by then. */
  #hurriedAtMs = Number.POSITIVE_INFINITY;
  #received: { readonly packets: number; readonly atMs: number } | null = null;
  #rate = 0;
  #receivedAtMs = Number.NEGATIVE_INFINITY;
  /** The start of the last period in which traffic has replaced the probes. */
  #busyAtMs = Number.NEGATIVE_INFINITY;
  #stalledAtMs = Number.NEGATIVE_INFINITY;

  constructor(link: LocalLink, network: Network) {
    this.#link = link;
    this.#network = network;
  }

  get hasSteadyTraffic(): boolean {
    return this.#rate >= steadyRate;
  }

  get areHostsGone(): boolean {
    return this.#sets.get('hosts')?.isGone === true;
  }

  get isAwaited(): boolean {
    return this.#some((it) => it.isAwaited);
  }

  /** Neighbors that have missed no probe are being probed, or are about to be. */
  get awaitsFirstReply(): boolean {
    const isHurried = Number.isFinite(this.#hurriedAtMs);
    return this.#some((it) => it.misses === 0 && (it.isAwaited || isHurried));
  }

  setNeighbors(
    layout: Layout,
    link: LocalLink,
    { gateways, hosts, firewalls }: LinkNeighbors,
  ): void {
    const before = this.#sets;
    this.#link = link;
    this.#sets = new Map();
    this.#sources = new Map();
    for (const address of this.#network.canProbe
      ? [...gateways.keys(), ...hosts, ...firewalls]
      : []) {
      const source = layout.sourceFor(link, address);
      if (source !== undefined) this.#sources.set(address, source);
    }
    const add = (key: string, kind: NeighborSet['kind'], wanted: readonly string[]): void => {
      const addresses = wanted.filter((it) => this.#sources.has(it));
      if (addresses.length === 0) return;
      const set = before.get(key) ?? new NeighborSet(kind);
      set.setAddresses(addresses);
      set.references = addresses.map((it) => gateways.get(it) ?? it);
      this.#sets.set(key, set);
    };
    for (const gateway of gateways.keys()) add(gateway, 'gateway', [gateway]);
    add('hosts', 'hosts', hosts);
    add('firewalls', 'firewalls', firewalls);
    if (this.#some((it) => it.isNew) && !this.#isRoundOpen) this.dueAtMs = 0;
  }

  /** Whether a result is still to come. @param peers the number of other firewalls */
  isPending(peers: number): boolean {
    // On a site with many networks, some host is always falling asleep. That must not hold up every move.
    const isHeard = this.#some(hasJustReplied);
    const mayDoze = (it: NeighborSet): boolean => it.kind === 'hosts' && it.hasEverReplied;
    return this.#undecided(peers).some((it) => !isHeard || !mayDoze(it));
  }

  /** Brings the next round forward. */
  hurry(pausesMs = pauseMs): void {
    this.#hurriedAtMs = Math.min(this.#hurriedAtMs, this.#beganAtMs + pausesMs);
    if (this.isAwaited) return;
    this.#isRoundOpen = false;
    this.dueAtMs = this.#hurriedAtMs;
  }

  /** @param packets the interface's counter; undefined while this firewall is not MASTER */
  onPackets(packets: number | undefined, nowMs: number): void {
    const [before, rateBefore] = [this.#received, this.#rate];
    this.#received = packets === undefined ? null : { packets, atMs: nowMs };
    this.#rate = 0;
    if (before === null || packets === undefined) return;
    this.#rate = (1000 * (packets - before.packets)) / Math.max(retryMs, nowMs - before.atMs);
    if (this.#rate > 0) this.#receivedAtMs = nowMs;
    if (this.#rate >= busyRate) this.#busyAtMs = before.atMs;
    if (rateBefore < steadyRate || this.#rate >= rateBefore / 4) return;
    this.#stalledAtMs = nowMs;
    this.hurry();
  }

  onReply(address: string, nowMs: number): void {
    for (const set of this.#sets.values()) set.onReply(address, nowMs);
  }

  /** An answer to an earlier round may describe any time, so it is no evidence. */
  onEvidence(peer: string, key: string, { round, hasReply }: Evidence, nowMs: number): void {
    if (round === this.#round) this.#sets.get(key)?.onEvidence(peer, hasReply, nowMs);
  }

  /** Ends a round or begins one. @returns the questions for the other firewalls */
  advance(peers: number, nowMs: number): Doubt[] {
    const sets = [...this.#sets.values()];
    if (this.#isRoundOpen) {
      this.#isRoundOpen = false;
      for (const set of sets) set.endRound();
      const isAbrupt = this.#isAbrupt(nowMs);
      for (const set of sets) set.judge(isAbrupt, nowMs);
      // A switch may isolate one firewall from the others on purpose.
      const firewalls = this.#sets.get('firewalls');
      if (firewalls?.isFailed && sets.some(hasJustReplied)) firewalls.writeOff();
      this.dueAtMs = Math.min(this.#hurriedAtMs, nextBeatMs(nowMs, this.#periodMs));
      if (nowMs < this.dueAtMs && this.#undecided(peers).length === 0) return [];
    }
    this.#hurriedAtMs = Number.POSITIVE_INFINITY;
    const isBusy = this.#rate >= busyRate;
    const hasMiss = sets.some((it) => it.misses > 0);
    for (const set of sets) {
      // With traffic on the interface, a missing reply shows only congestion.
      const isExcused = isBusy && set.hasEverReplied;
      const isSpare = set.kind === 'firewalls' && sets.length > 1 && !hasMiss && !set.isNew;
      if (isExcused) set.acquit();
      else if (!isSpare) this.#probe(set);
    }
    this.#round += 1;
    this.#isRoundOpen = this.isAwaited;
    if (this.#isRoundOpen) this.#beganAtMs = nowMs;
    this.dueAtMs = this.#isRoundOpen ? nowMs + retryMs : nextBeatMs(nowMs, this.#periodMs);
    return hasMiss ? this.#doubts() : [];
  }

  /** A `Hearing`. @param sinceMs earlier replies do not count */
  hearing(sinceMs: number, nowMs: number): number {
    if (this.#some((it) => isReplying(it) && it.repliedAtMs >= sinceMs)) return Hearing.replies;
    return nowMs - this.#receivedAtMs < 2 * roundMs ? Hearing.packets : Hearing.nothing;
  }

  /** It probes nothing while it is alone. A firewall that returns must not depose it before the first replies are there. */
  hearingAsActive(nowMs: number): number {
    return this.#some((it) => it.isNew) ? Hearing.replies : this.hearing(0, nowMs);
  }

  /** null if the interface works. */
  finding(node: string, nowMs: number): Compared | null {
    const { name } = this.#link;
    const isHeard = this.#some(isReplying);
    const failed = [...this.#sets.values()].find(
      (it) => it.isFailed && (it.kind !== 'firewalls' || !isHeard),
    );
    const place = { subject: 'interface', interface: name, network: null } as const;
    if (failed === undefined) {
      if (isHeard || this.#rate >= busyRate) return null;
      const message = `${name} of ${node} is untested: ${this.#whyUntested}`;
      return { ...place, state: 'untested', message, worksOn: [] };
    }
    const [neighbor] = failed.addresses;
    // A reply is read at the end of its round. While other neighbors reply, the traffic may be theirs.
    const repliedAtMs = failed.repliedAtMs - retryMs;
    const workedAtMs = isHeard ? repliedAtMs : Math.max(repliedAtMs, this.#busyAtMs);
    const found = { ...place, state: 'fails', worksOn: failed.worksOn(nowMs), workedAtMs } as const;
    if (!this.#link.isUp)
      return { ...found, message: `${name} of ${node} is down, or has no carrier` };
    if (failed.kind === 'gateway' && isHeard) {
      const message = `${node} gets no reply from its gateway ${neighbor} on ${name}, but another firewall reaches its gateway`;
      return { ...found, subject: 'gateway', message };
    }
    const message = `${name} of ${node} does not reach its network: ${neighbor} replies to another firewall, but not to ${node}`;
    return { ...found, message };
  }

  get #periodMs(): number {
    return this.#some((it) => it.kind === 'gateway' || it.misses > 0) ? roundMs : this.calmPeriodMs;
  }

  get #whyUntested(): string {
    if (this.#link.kind === 'tunnel') return 'it has no ARP or neighbor discovery';
    if (!this.#network.canProbe) return 'raftwalld needs CAP_NET_RAW to send ARP requests';
    if (this.#link.sources.length === 0) return 'it has no address of its own';
    if (this.#sets.size === 0) return 'no neighbor is known in its own network';
    return 'no neighbor replies';
  }

  #some(isTrue: (set: NeighborSet) => boolean): boolean {
    for (const set of this.#sets.values()) if (isTrue(set)) return true;
    return false;
  }

  /** The sets for which quick rounds go on. */
  #undecided(peers: number): NeighborSet[] {
    if (this.#some((it) => it.isFailed)) return [];
    return [...this.#sets.values()].filter((it) => it.isNew || it.isInDoubt(peers));
  }

  #probe(set: NeighborSet): void {
    for (const address of set.beginRound())
      this.#network.probe({ link: this.#link.name, address }, this.#sources.get(address)!);
  }

  /** Nothing replies, and two independent signs of life have ended. A host and its traffic may well end together. */
  #isAbrupt(nowMs: number): boolean {
    if (this.#some((it) => it.misses === 0)) return false;
    const lost = [...this.#sets.values()].filter((it) => it.hasJustFallenSilent);
    const hasStalled = nowMs - this.#stalledAtMs < roundMs;
    return lost.length >= 2 || (hasStalled && lost.some((it) => it.kind !== 'hosts'));
  }

  #doubts(): Doubt[] {
    const { name, networks, vips } = this.#link;
    return [...this.#sets]
      .filter(([, set]) => set.misses > 0)
      .map(([key, set]) => ({
        id: `${name} ${key}`,
        round: this.#round,
        link: { name, networks, vips },
        neighbors: set.references,
      }));
  }
}

function hasJustReplied(set: NeighborSet): boolean {
  return set.hasEverReplied && set.misses === 0;
}

/** One lost probe changes nothing. */
function isReplying(set: NeighborSet): boolean {
  return set.hasEverReplied && set.misses < 2;
}
