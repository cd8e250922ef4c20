import { evidenceMs } from './findings.ts';

/** The longest silences that have ended by themselves. They are a measure of a link's loss and delay. */
export interface Noise {
  /** In rounds that one firewall has missed and another has not, counting the first miss. 0 on a clean link. */
  readonly rounds: number;
  readonly ms: number;
}

const clean: Noise = { rounds: 0, ms: 0 };

/**
 * How many rounds another firewall must confirm. Whatever the loss, a round in which it gets a reply and this one does not has a chance of
 * at most a quarter if the loss is equal for both. On a clean link that risk is taken once, when a loss sets in. On a lossy link it is
 * taken every few seconds, and the loss may be unequal.
 */
const confirmationsNeeded = { clean: 7, lossy: 16, perNoiseRound: 4 } as const;
/** A longer silence was an outage, and is no measure of the delay. `failed` applies to a silence that has counted as a failure. */
const noiseMsMax = { usual: 5_000, failed: 2_000 } as const;
/** Noise is remembered for one or two of these periods. */
const noisePeriodMs = 1_800_000;
/** This many rounds may lack an answer from the other firewalls, which may have reached their limit of probes. */
const unansweredMax = 12;

/** Another firewall's result of probing the same neighbor in one round. */
export interface PeerResult {
  readonly peer: string;
  /** The other firewall got a reply, which shows that the fault is on this firewall. */
  readonly confirms: boolean;
  readonly noise?: Noise | undefined;
}

/** The one rule for a silent link: it fails when its silence is too long to be chance, while another firewall gets replies. */
export class Silence {
  /** Rounds in a row without a reply. */
  misses = 0;
  /** When the first of them began. */
  sinceMs = 0;
  isFailed = false;
  /** No firewall gets a reply. */
  isForAll = false;
  /** By firewall: when the last round began that it has confirmed. */
  readonly worksOn = new Map<string, number>();
  #hasFailed = false;
  #confirmations = 0;
  #confirmedAtMs = 0;
  /** The rounds since the last confirmation, and how many of them another firewall has missed too. */
  #unconfirmed = { rounds: 0, denials: 0 };
  /** The firewalls that have confirmed the fault since the last round ended. */
  readonly #confirmedBy = new Set<string>();
  /** The worst noise that the other firewalls have reported during this silence. */
  #theirNoise = clean;
  #noise = { period: 0, current: clean, previous: clean };

  get isConfirmed(): boolean {
    return this.#confirmations > 0 || this.#confirmedBy.size > 0;
  }

  /** Whether the last round has shown a difference between the firewalls. */
  get isFresh(): boolean {
    return this.#confirmations > 0 && this.#unconfirmed.rounds === 0;
  }

  /** Whether this silence is at least as long as any recent one that ended by itself. */
  get isUnusual(): boolean {
    const { current, previous } = this.#noise;
    const usualRounds = Math.max(current.rounds, previous.rounds, this.#theirNoise.rounds - 1);
    return this.misses > 0 && !this.isForAll && this.#confirmations >= usualRounds;
  }

  /** Whether this silence is unusual, and no other firewall shares it so far. */
  get isSuspect(): boolean {
    return this.isUnusual && (this.isConfirmed || this.#unconfirmed.denials === 0);
  }

  /** The worst noise that this firewall has measured in the current and the previous period. */
  noiseAt(nowMs: number): Noise {
    const period = Math.floor(nowMs / noisePeriodMs);
    if (period !== this.#noise.period) {
      const previous = period === this.#noise.period + 1 ? this.#noise.current : clean;
      this.#noise = { period, current: clean, previous };
    }
    return worse(this.#noise.current, this.#noise.previous);
  }

  /** Whether quick rounds can still change the result. A failure may yet turn out to be noise. */
  isOpen(nowMs: number): boolean {
    if (this.misses === 0) return false;
    if (this.#confirmedBy.size > 0 && !this.isFailed) return true;
    const isSettled = this.isFailed && this.isFresh && nowMs - this.sinceMs >= noiseMsMax.failed;
    return !this.isForAll && !isSettled;
  }

  onPeerResult({ peer, confirms, noise = clean }: PeerResult): void {
    this.#theirNoise = worse(this.#theirNoise, noise);
    if (confirms) this.#confirmedBy.add(peer);
    else {
      this.#unconfirmed.denials += 1;
      this.#theirNoise = worse(this.#theirNoise, { rounds: 1, ms: 0 });
    }
  }

  /** Another firewall has received a probe, so the port works up to now. */
  onOverheard(): void {
    this.#confirmations = 0;
    this.isFailed = false;
  }

  /**
   * A round has ended without a reply. It counts as one confirmation at most, so neither a short outage for all nor a daemon that has
   * stalled looks like a failure.
   *
   * @param denialsNeeded so many rounds in a row that the others miss too show that the silence is for all
   */
  onMiss(probedAtMs: number, denialsNeeded: number, nowMs: number): void {
    if (this.misses === 0) {
      this.sinceMs = probedAtMs;
      this.#confirmedAtMs = probedAtMs;
    }
    this.misses += 1;
    const noise = worse(this.noiseAt(nowMs), this.#theirNoise);
    if (this.#confirmedBy.size > 0) this.#confirm(probedAtMs, noise, nowMs);
    else this.#unconfirmed.rounds += 1;
    const { rounds, denials } = this.#unconfirmed;
    const patienceMs = this.isFailed ? evidenceMs : 2 * noise.ms;
    const isDenied = denials >= denialsNeeded || rounds >= denialsNeeded + unansweredMax;
    if (!isDenied || nowMs - this.#confirmedAtMs < patienceMs) return;
    this.isForAll = true;
    this.isFailed = false;
    this.#confirmations = 0;
  }

  /** @param isNoise false if the neighbor had never replied before, or is another one */
  end(isNoise: boolean, nowMs: number): void {
    if (this.misses > 0 && isNoise) this.#remember(nowMs);
    this.misses = 0;
    this.isFailed = false;
    this.isForAll = false;
    this.#hasFailed = false;
    this.#confirmations = 0;
    this.#unconfirmed = { rounds: 0, denials: 0 };
    this.#theirNoise = clean;
    if (this.#confirmedBy.size > 0) this.#confirmedBy.clear();
    if (this.worksOn.size > 0) this.worksOn.clear();
  }

  #confirm(probedAtMs: number, noise: Noise, nowMs: number): void {
    for (const peer of this.#confirmedBy) this.worksOn.set(peer, probedAtMs);
    this.#confirmedBy.clear();
    this.#unconfirmed = { rounds: 0, denials: 0 };
    this.#confirmedAtMs = nowMs;
    this.isForAll = false;
    if (this.isFailed) return;
    this.#confirmations += 1;
    const { lossy, perNoiseRound } = confirmationsNeeded;
    const needed =
      noise.rounds === 0 ? confirmationsNeeded.clean : lossy + perNoiseRound * noise.rounds;
    this.isFailed = this.#confirmations >= needed && nowMs - this.sinceMs >= noise.ms;
    this.#hasFailed ||= this.isFailed;
  }

  #remember(nowMs: number): void {
    const ms = Math.round(nowMs - this.sinceMs);
    const isShort = ms <= (this.#hasFailed ? noiseMsMax.failed : noiseMsMax.usual);
    const wasOutage = !isShort && (this.#hasFailed || this.#confirmations === 0);
    if (wasOutage) return;
    this.noiseAt(nowMs);
    const seen = { rounds: this.#confirmations + 1, ms: isShort ? ms : noiseMsMax.usual };
    this.#noise.current = worse(this.#noise.current, seen);
  }
}

function worse(left: Noise, right: Noise): Noise {
  if (left.rounds >= right.rounds && left.ms >= right.ms) return left;
  return { rounds: Math.max(left.rounds, right.rounds), ms: Math.max(left.ms, right.ms) };
}
