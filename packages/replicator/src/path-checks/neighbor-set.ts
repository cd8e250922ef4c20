import { evidenceMs } from './findings.ts';
import { roundMs } from './pace.ts';

/**
 * In so many rounds in a row, the neighbors must reply to another firewall and not to this one. A single neighbor may doze or limit its
 * replies, so it takes many. Few are enough if the whole interface has fallen silent at once.
 */
const confirmationsNeeded = { abrupt: 2, otherwise: 12 } as const;
/** Without any confirmation, the quick rounds end after so many misses, or when every other firewall has missed the neighbors twice. */
const quickRoundsMax = 12;
const denialsNeeded = 2;
/** After so many misses they have left the network. */
const goneRounds = 8;

/** What another firewall has found since the neighbors fell silent here. */
interface Testimony {
  confirmations: number;
  denials: number;
  confirmedAtMs: number;
}

/** Neighbors on one interface of which at least one should reply: a gateway, some hosts, or the other firewalls. */
export class NeighborSet {
  readonly kind: 'gateway' | 'hosts' | 'firewalls';
  /** Those that the other firewalls probe for comparison. They may have another gateway. */
  references: readonly string[] = [];
  /** Rounds in a row without a reply. */
  misses = 0;
  repliedAtMs = Number.NEGATIVE_INFINITY;
  isFailed = false;
  /** The last one to reply comes first. */
  #addresses: readonly string[] = [];
  #isAwaited = false;
  #isWrittenOff = false;
  readonly #testimonies = new Map<string, Testimony>();

  constructor(kind: NeighborSet['kind']) {
    this.kind = kind;
  }

  get addresses(): readonly string[] {
    return this.#addresses;
  }

  get hasEverReplied(): boolean {
    return Number.isFinite(this.repliedAtMs);
  }

  /** It has neither replied nor missed yet. */
  get isNew(): boolean {
    return this.misses === 0 && !this.hasEverReplied;
  }

  get isAwaited(): boolean {
    return this.#isAwaited;
  }

  /** It used to reply, and has stopped within the last few rounds. */
  get hasJustFallenSilent(): boolean {
    return this.hasEverReplied && this.misses > 0 && this.misses < goneRounds;
  }

  /** No firewall gets a reply. */
  get isGone(): boolean {
    return this.misses >= goneRounds && this.#confirmations === 0 && !this.isFailed;
  }

  get #confirmations(): number {
    return Math.max(0, ...[...this.#testimonies.values()].map((it) => it.confirmations));
  }

  setAddresses(addresses: readonly string[]): void {
    const kept = this.#addresses.filter((it) => addresses.includes(it));
    this.#addresses = [...new Set([...kept, ...addresses])];
    if (kept.length > 0) return;
    this.acquit();
    this.repliedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Whether quick rounds may still decide why it is silent. @param peers the number of other firewalls */
  isInDoubt(peers: number): boolean {
    if (this.misses === 0 || this.isFailed || this.#isWrittenOff) return false;
    if (this.#confirmations > 0) return true;
    const denying = [...this.#testimonies.values()].filter((it) => it.denials >= denialsNeeded);
    return denying.length < peers && this.misses < quickRoundsMax;
  }

  /** The firewalls that get replies now. */
  worksOn(nowMs: number): string[] {
    const isCurrent = ({ confirmations, confirmedAtMs }: Testimony): boolean =>
      confirmations > 0 && nowMs - confirmedAtMs < 2 * roundMs;
    return [...this.#testimonies].filter(([, it]) => isCurrent(it)).map(([peer]) => peer);
  }

  /** @returns the addresses to probe */
  beginRound(): readonly string[] {
    this.#isAwaited = true;
    return this.misses === 0 && this.hasEverReplied ? this.#addresses.slice(0, 1) : this.#addresses;
  }

  endRound(): void {
    if (this.#isAwaited) this.misses += 1;
    this.#isAwaited = false;
  }

  /**
   * Call it after `endRound`. Each confirmation then lies between two misses, so neighbors that were briefly down for all prove nothing.
   *
   * @param isAbrupt the whole interface has fallen silent at once
   */
  judge(isAbrupt: boolean, nowMs: number): void {
    if (this.misses === 0 || this.#isWrittenOff) return;
    const recent = [...this.#testimonies.values()].filter(
      (it) => nowMs - it.confirmedAtMs < evidenceMs,
    );
    for (const it of this.#testimonies.values()) if (!recent.includes(it)) it.confirmations = 0;
    const needed = isAbrupt ? confirmationsNeeded.abrupt : confirmationsNeeded.otherwise;
    this.isFailed = this.isFailed ? recent.length > 0 : this.#confirmations >= needed;
  }

  onReply(address: string, nowMs: number): void {
    const place = this.#addresses.indexOf(address);
    if (place < 0) return;
    if (place > 0) this.#addresses = [address, ...this.#addresses.toSpliced(place, 1)];
    this.repliedAtMs = nowMs;
    this.acquit();
  }

  onEvidence(peer: string, hasReply: boolean, nowMs: number): void {
    if (this.misses === 0) return;
    const before = this.#testimonies.get(peer);
    this.#testimonies.set(peer, {
      confirmations: hasReply ? (before?.confirmations ?? 0) + 1 : 0,
      denials: hasReply ? 0 : (before?.denials ?? 0) + 1,
      confirmedAtMs: hasReply ? nowMs : (before?.confirmedAtMs ?? Number.NEGATIVE_INFINITY),
    });
  }

  /** Its silence proves nothing until it has replied again. */
  writeOff(): void {
    this.isFailed = false;
    this.#isWrittenOff = true;
  }

  /** Ends any doubt. */
  acquit(): void {
    this.#isWrittenOff = false;
    if (this.misses > 0) this.#testimonies.clear();
    this.misses = 0;
    this.isFailed = false;
    this.#isAwaited = false;
  }
}
