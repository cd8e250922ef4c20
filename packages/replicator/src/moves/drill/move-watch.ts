import type { DrillMove } from '../../views/admin-port.ts';

/** The times of one move of a drill, counted from its request. */
export class MoveWatch {
  /** Back to this node. */
  readonly #isReturn: boolean;
  #startMs: number | null = null;
  #detectedMs: number | null = null;
  #takenMs: number | null = null;
  #firstPacketMs: number | null = null;
  #lastBeforeMs: number | null = null;

  constructor(isReturn: boolean) {
    this.#isReturn = isReturn;
  }

  /** Whether the one who has the address answers at all. */
  get isAnswered(): boolean {
    return this.#lastBeforeMs !== null;
  }

  /** Whether its successor has answered. */
  get isHeard(): boolean {
    return this.#firstPacketMs !== null;
  }

  /** The move is asked for now. */
  begin(nowMs: number): void {
    this.#startMs = nowMs;
  }

  onLook(nowMs: number, isMaster: boolean, isTaken: boolean): void {
    if (isMaster === this.#isReturn) this.#detectedMs ??= nowMs;
    if (isTaken) this.#takenMs ??= nowMs;
  }

  /** Who has the address answers. */
  onAnswer(nowMs: number, isOwn: boolean): void {
    if (isOwn === this.#isReturn) this.#firstPacketMs ??= nowMs;
    else if (this.#firstPacketMs === null) this.#lastBeforeMs = nowMs;
  }

  times(): Omit<DrillMove, 'from' | 'to'> {
    return {
      detectionMs: elapsedMs(this.#startMs, this.#detectedMs),
      takeoverMs: elapsedMs(this.#startMs, this.#takenMs),
      firstPacketMs: elapsedMs(this.#startMs, this.#firstPacketMs),
      // Another node's kernel answers seldom (net.ipv4.icmp_ratelimit): only this one's silence is known.
      interruptionMs: this.#isReturn ? null : elapsedMs(this.#lastBeforeMs, this.#firstPacketMs),
    };
  }
}

/** Rounded to tenths of a millisecond. */
function elapsedMs(fromMs: number | null, toMs: number | null): number | null {
  return fromMs === null || toMs === null ? null : Math.round((toMs - fromMs) * 10) / 10;
}
