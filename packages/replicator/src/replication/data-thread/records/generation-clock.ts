import type { Clock } from '../../../base/ports.ts';

const membersMax = 64;
/** Of a node whose log does not list it yet. With a member's number, it would take that member's connections for its own. */
const unlistedNumber = membersMax - 1;
const unitsPerMs = 16 * membersMax;
/** The year 2109. Generations stay safe integers, whatever a wall clock shows. */
const startMsMax = 2 ** 52 / unitsPerMs;

/** Whether the member with this number has given out the generation. */
export function isOfMember(generation: number, memberNumber: number): boolean {
  return generation % membersMax === memberNumber % membersMax;
}

/** A firewall's place among the firewalls of the cluster. */
export function memberNumberOf(node: string, firewalls: readonly { id: string }[]): number {
  const isListed = firewalls.some(({ id }) => id === node);
  return isListed ? firewalls.filter(({ id }) => id < node).length : unlistedNumber;
}

/**
 * Gives out generations and revisions: a time, with the member's number in the low bits. The time jumps forward to each one that is
 * received, so the members agree to within a message's delay, whatever their wall clocks show.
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

  /** It is higher than `earlier`. Without an age, it is also higher than every time that was observed. */
  next(earlier = 0, ageMs = 0): number {
    const tick = Math.floor(Math.max(this.now - ageMs * unitsPerMs, earlier) / membersMax) + 1;
    return tick * membersMax + (this.memberNumber % membersMax);
  }
}
