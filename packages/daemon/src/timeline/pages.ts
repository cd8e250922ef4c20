import type { TimelineQuery } from '@raftwall/admin-api';
import { type MemberEvents, noticeMs } from './merge.ts';
import { type EventCopy, endMsOf, keyOf, type StoredEvent } from './stored-event.ts';

/** One member's newest events in a period. */
export interface EventPage {
  readonly events: readonly StoredEvent[];
  /** The time of the newest event that did not fit; null if all did. */
  readonly cutAtMs: number | null;
}

type MemberPage = EventPage & MemberEvents;

/** From this offset on, one of two clocks is wrong. */
export const notableOffsetMs = 2_000;
/** A page shares the member link with the flows. */
const pageBytesMax = 256 * 1024;
/** Some events at the end of a page turn out to be duplicates. */
const spareEvents = 20;

/** It includes the problems that began earlier, so that another member's later view of one is not taken for a new problem. */
export function newestOf(
  all: readonly StoredEvent[],
  { sinceMs, untilMs, limit }: Required<TimelineQuery>,
): EventPage {
  const matching = all
    .filter((it) => it.atMs <= untilMs && endMsOf(it) + noticeMs >= sinceMs)
    .sort((a, b) => a.atMs - b.atMs);
  const events: StoredEvent[] = [];
  for (let bytes = 0; bytes < pageBytesMax && events.length < limit + spareEvents; ) {
    const event = matching.pop();
    if (event === undefined) break;
    events.push(event);
    bytes += Buffer.byteLength(JSON.stringify(event));
  }
  return { events: events.reverse(), cutAtMs: matching.at(-1)?.atMs ?? null };
}

/**
 * Adds the copies that the members' own pages lack. So there is also a page for a member that is unreachable or was removed.
 * @param own this node's events
 */
export function withCopies(
  pages: readonly MemberPage[],
  own: readonly StoredEvent[],
  copies: readonly EventCopy[],
  query: Required<TimelineQuery>,
): MemberPage[] {
  const byKey = new Map(copies.map((it) => [keyOf(it), it]));
  // The log keeps a time that its origin has since corrected.
  const originals = new Set([...own, ...copies].filter((it) => !it.isCopy).map(({ id }) => id));
  const ids = new Set([...pages.map(({ id }) => id), ...copies.map(({ recorder }) => recorder)]);
  return [...ids].map((id) => {
    const page = pages.find((it) => it.id === id);
    const { clockOffsetMs = 0, events = [], cutAtMs = null } = page ?? {};
    const answered = events
      .filter((it) => !(it.isCopy && originals.has(it.id)))
      .map((it) => retimed(it, byKey.get(keyOf({ id: it.id, recorder: id })), clockOffsetMs));
    const answeredIds = new Set(answered.map((it) => it.id));
    const missing = copies.filter((it) => it.recorder === id && !answeredIds.has(it.id));
    const added = newestOf(missing.map(closed), query);
    const cuts = [
      cutAtMs ?? [],
      added.cutAtMs === null ? [] : added.cutAtMs + clockOffsetMs,
    ].flat();
    return {
      id,
      clockOffsetMs,
      events: [
        ...answered,
        ...added.events.map((it) => ({ ...it, atMs: it.atMs + clockOffsetMs })),
      ],
      cutAtMs: cuts.length === 0 ? null : Math.max(...cuts),
    };
  });
}

/** The time of a copy was converted when it arrived. It counts if the member's clock is wrong now, or has jumped since. */
function retimed(event: StoredEvent, copy: EventCopy | undefined, offsetMs: number): StoredEvent {
  if (copy === undefined || copy.repeats !== event.repeats) return event;
  const hasMoved = event.reading !== undefined && event.reading.atMs !== event.atMs;
  const isDoubtful = hasMoved || Math.abs(offsetMs) >= notableOffsetMs;
  return isDoubtful ? { ...event, atMs: copy.atMs + offsetMs } : event;
}

/** A member that does not report its problem any more will not report the end. */
function closed(copy: EventCopy): EventCopy {
  return copy.kind === 'problem' ? { lastedMs: 0, ...copy } : copy;
}
