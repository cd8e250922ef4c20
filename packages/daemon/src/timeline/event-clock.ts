import type { StoredEvent } from './stored-event.ts';

type EventTime = Pick<StoredEvent, 'atMs' | 'reading'>;

const jumpMsMin = 2_000;
/**
 * After such a jump, the clock is taken to have been wrong since the boot. A smaller one may correct a slow drift.
 * A jump forward may also follow the pause of a virtual machine, whose earlier times were right.
 */
const wrongMsMin = { back: 30 * 60_000, forward: 24 * 3_600_000 } as const;
/** An event is recorded within this time after it has happened. */
const recordMsMax = 60_000;

/** Follows the wall clock, and corrects the times of this boot when it is set. The monotonic clock does not jump. */
export class EventClock {
  readonly #boot: string;
  #bootAtMs = bootTime();
  #lastJumpMs = 0;

  /** @param boot the same until the machine boots again */
  constructor(boot: string) {
    this.#boot = boot;
  }

  /** @returns how far the wall clock has jumped since the last call; 0 if it has not */
  poll(): number {
    const before = this.#bootAtMs;
    this.#bootAtMs = bootTime();
    const jumpMs = this.#bootAtMs - before;
    if (Math.abs(jumpMs) < jumpMsMin) return 0;
    this.#lastJumpMs = jumpMs;
    return jumpMs;
  }

  /** For a time that the present clock has given. */
  read(atMs: number): EventTime {
    return { atMs, reading: { atMs, boot: this.#boot, bootAtMs: this.#bootAtMs } };
  }

  /** For a new event of this node. Its time may be from just before a jump, or from an earlier boot, as that of a power loss. */
  timeOf(atMs: number): EventTime {
    const nowMs = Date.now();
    const isRecent = (ms: number): boolean => Math.abs(nowMs - ms) < recordMsMax;
    if (isRecent(atMs)) return this.read(atMs);
    if (isRecent(atMs + this.#lastJumpMs)) return this.read(atMs + this.#lastJumpMs);
    return this.#bootAtMs <= atMs && atMs <= nowMs ? this.read(atMs) : { atMs };
  }

  isOfThisBoot({ reading }: EventTime): boolean {
    return reading?.boot === this.#boot;
  }

  /** It starts from the first reading, so a jump that is taken back leaves no error. */
  corrected({ atMs, reading }: EventTime): number {
    if (reading?.boot !== this.#boot) return atMs;
    const jumpMs = this.#bootAtMs - reading.bootAtMs;
    const wasWrong = jumpMs <= -wrongMsMin.back || jumpMs >= wrongMsMin.forward;
    const correctedMs = reading.atMs + (wasWrong ? jumpMs : 0);
    return Math.abs(correctedMs - atMs) < jumpMsMin ? atMs : correctedMs;
  }
}

function bootTime(): number {
  return Date.now() - Number(process.hrtime.bigint() / 1_000_000n);
}
