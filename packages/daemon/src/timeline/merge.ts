import type { TimelineEvent } from '@raftwall/admin-api';
import { durationText } from '@raftwall/admin-api/client';
import { endMsOf, type StoredEvent } from './stored-event.ts';

/** The events of one member, and how far its clock is ahead of this node's. */
export interface MemberEvents {
  readonly id: string;
  readonly clockOffsetMs: number;
  readonly events: readonly StoredEvent[];
}

type Held = StoredEvent & { readonly holder: string };

/** Members notice the same problem within this time of each other. */
export const noticeMs = 3_000;

/** One list by this node's clock, oldest first, with each fact once. It is a pure function. */
export function mergeEvents(members: readonly MemberEvents[]): TimelineEvent[] {
  const offsets = new Map(members.map((it) => [it.id, it.clockOffsetMs]));
  const held = members.flatMap(({ id: holder, events }) =>
    events.map((event): Held => {
      // A copy has the time of its origin.
      const offsetMs = offsets.get(event.isCopy ? event.node : holder) ?? 0;
      return { ...event, holder, atMs: Math.round(event.atMs - offsetMs) };
    }),
  );
  held.sort(byTime);
  const stops = held.filter(({ kind, details }) => kind === 'stop' && details['clean'] === true);
  const problems = joinProblems(
    held.filter((it) => it.kind === 'problem' && !isOfShutdown(it, stops)),
  );
  const others = withoutCopies(held.filter(({ kind }) => kind !== 'problem'));
  return [...problems, ...others].sort(byTime).map(viewEvent);
}

function byTime(left: Held, right: Held): number {
  return (
    left.atMs - right.atMs ||
    Number(left.holder > right.holder) - Number(left.holder < right.holder)
  );
}

function withoutCopies(events: readonly Held[]): Held[] {
  const byId = new Map<string, Held>();
  for (const event of events) {
    const first = byId.get(event.id);
    if (first === undefined || (first.isCopy && !event.isCopy)) byId.set(event.id, event);
  }
  for (const { id, kind, details } of events) {
    const standIn = standInId(details['index'], details['epoch']);
    if (kind === 'failover' && id !== standIn) byId.delete(standIn);
  }
  return [...byId.values()];
}

/** Of a failover whose record has not arrived. */
export function standInId(index: unknown, epoch: unknown): string {
  return `activation ${index} ${epoch}`;
}

/** A shutdown stops keepalived first. If it is still missing after the next start, that node records it again. */
function isOfShutdown({ node, atMs, details }: Held, stops: readonly Held[]): boolean {
  if (details['problem'] !== 'keepalived-stopped') return false;
  return stops.some((it) => it.node === node && Math.abs(it.atMs - atMs) < noticeMs);
}

/** Each member records the problems that it sees. Those of one topic that overlap in time are one. */
function joinProblems(events: readonly Held[]): Held[] {
  const all: Held[][] = [];
  const newest = new Map<string, Held[]>();
  for (const event of events) {
    const views = newest.get(event.topic) ?? [];
    const overlaps = views.some((it) => event.atMs <= endMsOf(it) + noticeMs);
    const hasReturned = views.some((it) => it.holder === event.holder && isResolved(it));
    if (overlaps && !hasReturned) views.push(event);
    else {
      all.push([event]);
      newest.set(event.topic, all.at(-1)!);
    }
  }
  return all.map(withOutcome);
}

function isResolved({ details }: StoredEvent): boolean {
  return details['resolvedAfterMs'] !== undefined;
}

function withOutcome(views: readonly Held[]): Held {
  const first = views[0]!;
  // While a member is away, the others cannot see that its problem has ended.
  const own = views.findLast((it) => it.holder === it.node && isResolved(it));
  const last = own ?? views.reduce((a, b) => (endMsOf(b) > endMsOf(a) ? b : a));
  const lastedMs = endMsOf(last) - first.atMs;
  const details = { ...first.details, resolvedAfterMs: isResolved(last) ? lastedMs : null };
  return { ...first, details, message: `${first.message} ${outcomeText(last, lastedMs)}` };
}

function outcomeText(last: Held, lastedMs: number): string {
  if (last.lastedMs === undefined) return 'Not resolved yet.';
  if (isResolved(last)) return `Resolved after ${durationText(lastedMs)}.`;
  return `Still present when raftwalld ended on ${last.holder}.`;
}

function viewEvent(event: Held): TimelineEvent {
  const { atMs, node, kind, severity, message, sample, details, repeats } = event;
  const view = {
    time: new Date(atMs).toISOString(),
    atMs,
    node,
    kind,
    severity,
    message,
    sample,
    details,
  };
  if (!repeats) return view;
  const note = `Not listed: ${repeats} more like this in the hour before.`;
  return { ...view, message: `${message} ${note}`, details: { ...details, repeats } };
}
