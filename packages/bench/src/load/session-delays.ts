import type { SentSession } from './packet-plan.ts';

/** A flow that a kernel has reported, or the number of entries that a cache has created so far. */
export interface Arrival {
  readonly number: number;
  readonly atMs: number;
}

export const cachePollMs = 4;

/** From each session's SYN-ACK to its first event in the standby's kernel. Infinite without one. */
export function kernelDelaysMs(
  sessions: readonly SentSession[],
  events: readonly Arrival[],
): number[] {
  const firstMs = new Map<number, number>();
  for (const { number, atMs } of events) if (!firstMs.has(number)) firstMs.set(number, atMs);
  return sessions.map(({ flow, synAckMs }) => (firstMs.get(flow) ?? Infinity) - synAckMs);
}

/**
 * From each session's SYN to the first poll at which the cache had created as many entries as connections had opened. conntrackd sends
 * them in their order. Infinite without such a poll.
 *
 * @param missed the connections of earlier steps that the cache has never got
 */
export function cacheDelaysMs(
  sessions: readonly SentSession[],
  polls: readonly Arrival[],
  missed = 0,
): number[] {
  return sessions.map(
    ({ place, synMs }) =>
      (polls.find(({ number }) => number + missed >= place)?.atMs ?? Infinity) - synMs,
  );
}
