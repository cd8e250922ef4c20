import type { Clock } from '../../../base/ports.ts';

const membersMax = 64;
/**
 * The member number of a node that its own log does not list as a member yet. If it used a listed member's number, it would mistake that
 * member's connections for its own.
 */
const unlistedNumber = membersMax - 1;
const unitsPerMs = 16 * membersMax;
/** The latest start time, in the year 2109. It keeps generations safe integers, however wrong the wall clock is. */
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
 * a time with the member's number in the low bits. The clock jumps forward to each time that it receives from another member, so the
 * members agree to within a message's delay, whatever their wall clocks show.
 */
export class GenerationClock {
  memberNumber = unlistedNumber;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #startedAtMs: number;
  #offset: number;

  /** @param wallClockMs orders the connections that open before another member is reached */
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
   * A new generation or revision, which is higher than `earlier`. Without `ageMs`, it is also higher than every time that was observed.
   *
   * @param ageMs dates it back, for a connection that began this long ago
   */
  next(earlier = 0, ageMs = 0): number {
    const tick = Math.floor(Math.max(this.now - ageMs * unitsPerMs, earlier) / membersMax) + 1;
    return tick * membersMax + (this.memberNumber % membersMax);
  }
}
