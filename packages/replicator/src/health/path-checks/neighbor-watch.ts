import { nextBeatMs } from '../../base/tasks.ts';
import type { Source } from './layout.ts';
import type { Evidence } from './messages.ts';
import type { Probe } from './network.ts';
import { missMs, retryMs, roundMs } from './pace.ts';
import { Silence } from './silence.ts';

/**
 * Where a standby only listens to this firewall's probes: its last received probe and the neighbors' last reply must be this
 * close in time, to count as one failure of this firewall's port.
 */
const togetherMs = 10_000;
/**
 * While a neighbor is silent, every third probe is a broadcast, because its MAC address may have changed. The others stay
 * unicast, because a host that saves power misses broadcasts.
 */
const broadcastEvery = 3;
const longAgo = Number.NEGATIVE_INFINITY;

/** A neighbor, and how this firewall probes it. */
export interface Target {
  readonly address: string;
  /** The neighbor that the other firewalls probe for comparison. It differs from `address` if they have another gateway. */
  readonly reference: string;
  readonly source: Source;
}

/** Probes neighbors on one interface of which at least one should reply: a gateway, some hosts, or the other firewalls. */
export class NeighborWatch {
  readonly link: string;
  readonly kind: 'gateway' | 'hosts' | 'firewalls';
  readonly silence: Silence = new Silence();
  /** The time between two probes while the neighbors reply. */
  periodMs: number = roundMs;
  /** A reply shows that the interface works, but silence is no failure: a switch may isolate the firewalls from each other on purpose. */
  isSpare = false;
  round = 0;
  probedAtMs: number = longAgo;
  repliedAtMs: number = longAgo;
  isAwaited = false;
  isHurried = true;
  /** The next one to be probed comes first. */
  #targets: readonly Target[] = [];
  readonly #macs = new Map<string, string>();
  #broadcastAtMs = longAgo;

  constructor(link: string, kind: NeighborWatch['kind']) {
    this.link = link;
    this.kind = kind;
  }

  get target(): Target {
    return this.#targets[0]!;
  }

  get hasEverReplied(): boolean {
    return this.repliedAtMs !== longAgo;
  }

  /** No probe has been answered or has timed out yet. */
  get isNew(): boolean {
    return this.silence.misses === 0 && !this.hasEverReplied;
  }

  /** Stays true after one lost probe, and after several if that is usual on this link. */
  get isReplying(): boolean {
    const { misses, isForAll, isUnusual } = this.silence;
    return this.hasEverReplied && !isForAll && (misses < 2 || !isUnusual);
  }

  has(address: string): boolean {
    return this.#targets.some((it) => it.address === address);
  }

  /** The MAC address to probe. Null if the last probe got no reply, so that the next one is a broadcast. */
  macOf(address: string): string | null {
    return this.silence.misses === 0 ? (this.#macs.get(address) ?? null) : null;
  }

  setTargets(targets: readonly Target[], nowMs: number): void {
    const kept = this.#targets.flatMap(({ address }) =>
      targets.filter((it) => it.address === address),
    );
    this.#targets = [...new Set([...kept, ...targets])];
    for (const address of this.#macs.keys()) if (!this.has(address)) this.#macs.delete(address);
    if (kept.length > 0) return;
    this.silence.end(false, nowMs);
    this.repliedAtMs = longAgo;
    this.isHurried = true;
  }

  /** Whether an unexplained silence calls for probes in quick succession. */
  isSuspect(nowMs: number): boolean {
    return !this.isSpare && this.silence.isOpen(nowMs);
  }

  /** When its next round may begin. */
  dueAtMs(nowMs: number): number {
    if (this.isHurried) return 0;
    if (!this.isSuspect(nowMs)) return nextBeatMs(this.probedAtMs, this.periodMs);
    // Other firewalls are probed more slowly, because their replies count against the ARP rate limit of their own switch ports.
    return this.probedAtMs + (this.kind === 'firewalls' ? retryMs : missMs);
  }

  beginRound(nowMs: number): Probe {
    const { misses, isFresh } = this.silence;
    if (misses > 0 && !isFresh) this.#targets = [...this.#targets.slice(1), this.target];
    const { address, source } = this.target;
    // A standby that may not probe listens for the MASTER's broadcasts instead. A firewall in the wrong VLAN replies only to broadcasts.
    const needsBroadcast =
      misses === 0
        ? source.isMasters && nowMs - this.#broadcastAtMs >= roundMs - missMs
        : source.isMasters || this.kind === 'firewalls' || misses % broadcastEvery === 0;
    const mac = needsBroadcast ? null : (this.#macs.get(address) ?? null);
    if (mac === null) this.#broadcastAtMs = nowMs;
    this.round += 1;
    this.probedAtMs = nowMs;
    this.isAwaited = true;
    this.isHurried = false;
    return { link: this.link, address, source: source.address, mac, isForAll: source.isMasters };
  }

  endRound(nowMs: number): void {
    this.isAwaited = false;
    this.silence.onMiss(this.probedAtMs, 2 * this.#targets.length + 1, nowMs);
  }

  /** @param mac null if there was no reply to a probe, but TCP traffic has shown that the neighbor answers */
  onReply(address: string, mac: string | null, nowMs: number): void {
    if (mac !== null) this.#macs.set(address, mac);
    if (address !== this.target.address) {
      const replier = this.#targets.filter((it) => it.address === address);
      this.#targets = [...new Set([...replier, ...this.#targets])];
    }
    this.silence.end(this.hasEverReplied, nowMs);
    this.repliedAtMs = nowMs;
    this.isAwaited = false;
  }

  /** That firewall has replied from another of its interfaces, so this port leads to the wrong network. */
  onWrongInterfaceReply(peer: string): void {
    if (this.silence.misses > 0) this.silence.onPeerResult({ peer, confirms: true });
  }

  onEvidence(peer: string, evidence: Evidence, nowMs: number): void {
    const { round, hasReply, overheardAgoMs, noise } = evidence;
    const isOfThisSilence = round > this.round - this.silence.misses;
    if (!isOfThisSilence || this.silence.misses === 0) return;
    if (overheardAgoMs === undefined) {
      this.silence.onPeerResult({ peer, confirms: hasReply, noise });
      return;
    }
    // That standby only listens to this firewall's probes. Its report counts less, because an outage of the whole network looks the same.
    if (overheardAgoMs === 0) this.silence.onOverheard();
    const isTogether = Math.abs(nowMs - overheardAgoMs - this.repliedAtMs) < togetherMs;
    const confirms = overheardAgoMs > 0 && isTogether;
    this.silence.onPeerResult({ peer, confirms, noise: { rounds: 1, ms: 0 } });
  }
}
