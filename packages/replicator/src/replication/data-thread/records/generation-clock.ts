import type { Clock } from '../../../base/ports.ts';

const membersMax = 64;
/**
 * The member number of a node that is not yet a member according to its own log. A connection's generation (see `GenerationClock`) contains
 * the number of the member that saw it open. So with a listed member's number, the node would mistake that member's connections for its
 * own.
 */
const unlistedNumber = membersMax - 1;
const unitsPerMs = 16 * membersMax;
/** The latest start time, in the year 2109. The limit keeps the clock's values within the safe integers, however wrong the wall clock is. */
const startMsMax = 2 ** 52 / unitsPerMs;

/** Whether the member with this number has given out the generation. */
export function isOfMember(generation: number, memberNumber: number): boolean {
  return generation % membersMax === memberNumber % membersMax;
}

/** A firewall's member number: its position among the cluster's firewalls, sorted by id. */
export function memberNumberOf(node: string, firewalls: readonly { id: string }[]): number {
  const isListed = firewalls.some(({ id }) => id === node);
  return isListed ? firewalls.filter(({ id }) => id < node).length : unlistedNumber;
}

/**
 * Gives out generations, which order the connections of one tuple, and revisions, which order the changes of a mark or of labels. Both are
 * a time with the member's number in the low bits. The clock jumps forward whenever another member's message carries a later time, so the
 * members agree to within a message's delay, whatever their wall clocks show.
 */
export class GenerationClock {
  memberNumber = unlistedNumber;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #startedAtMs: number;
  #offset: number;

  /** @param wallClockMs the clock's start value. It matters only until the time of another member is received. */
  constructor(clock: Pick<Clock, 'nowMs'>, wallClockMs = 0) {
    this.#clock = clock;
    this.#startedAtMs = clock.nowMs();
    this.#offset =
      Math.floor(Math.min(Math.max(0, wallClockMs), startMsMax) * unitsPerMs) -
      Math.floor(clock.nowMs() * unitsPerMs);
  }

  get now(): number {
    return Math.floor(this.#clock.nowMs() * unitsPerMs) + this.#offset;
  }

  ageMs(generation: number): number {
    return (this.now - generation) / unitsPerMs;
  }

  get uptimeMs(): number {
    return this.#clock.nowMs() - this.#startedAtMs;
  }

  isBeforeStart(generation: number): boolean {
    return this.ageMs(generation) > this.uptimeMs;
  }

  isOwn(generation: number): boolean {
    return isOfMember(generation, this.memberNumber);
  }

  observe(time: number): void {
    this.#offset += Math.max(0, time - this.now);
  }

  /**
   * A new generation or revision, which is higher than `earlier`. Without `ageMs`, it is also higher than every time passed to `observe`.
   *
   * @param ageMs dates the result back, for a connection that began this long ago
   */
  next(earlier = 0, ageMs = 0): number {
    const tick = Math.floor(Math.max(this.now - ageMs * unitsPerMs, earlier) / membersMax) + 1;
    return tick * membersMax + (this.memberNumber % membersMax);
  }
}
