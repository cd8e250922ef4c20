import type { TimelineEvent } from '@raftwall/admin-api';
import { durationText } from '@raftwall/admin-api/client';
import { endMsOf, type StoredEvent } from './stored-event.ts';

/** The events of one member, and how far its clock is ahead of this node's. */
export interface MemberEvents {
  readonly id: string;
  readonly clockOffsetMs: number;
  readonly events: readonly StoredEvent[];
}

type MemberEvent = StoredEvent & { readonly holder: string };

/** Members notice the same problem within this time of each other. */
export const noticeMs = 3_000;

/** One list by this node's clock, oldest first, with each fact once. It is a pure function. */
export function mergeEvents(members: readonly MemberEvents[]): TimelineEvent[] {
  const offsets = new Map(members.map((it) => [it.id, it.clockOffsetMs]));
  const stored = members.flatMap(({ id: holder, events }) =>
    events.map((event): MemberEvent => {
      // A copy has the time of its origin.
      const offsetMs = offsets.get(event.isCopy ? event.node : holder) ?? 0;
      return { ...event, holder, atMs: Math.round(event.atMs - offsetMs) };
    }),
  );
  stored.sort(byTime);
  const stops = stored.filter(({ kind, details }) => kind === 'stop' && details['clean'] === true);
  const problems = joinProblems(
    stored.filter((it) => it.kind === 'problem' && !isOfShutdown(it, stops)),
  );
  const others = withoutCopies(stored.filter(({ kind }) => kind !== 'problem'));
  return [...problems, ...others].sort(byTime).map(viewEvent);
}

function byTime(left: MemberEvent, right: MemberEvent): number {
  return (
    left.atMs - right.atMs ||
    Number(left.holder > right.holder) - Number(left.holder < right.holder)
  );
}

function withoutCopies(events: readonly MemberEvent[]): MemberEvent[] {
  const byId = new Map<string, MemberEvent>();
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
function isOfShutdown(
  { node, atMs, details }: MemberEvent,
  stops: readonly MemberEvent[],
): boolean {
  if (details['problem'] !== 'keepalived-stopped') return false;
  return stops.some((it) => it.node === node && Math.abs(it.atMs - atMs) < noticeMs);
}

/** Each member records the problems that it sees. Those of one topic that overlap in time are one. */
function joinProblems(events: readonly MemberEvent[]): MemberEvent[] {
  const all: MemberEvent[][] = [];
  const newest = new Map<string, MemberEvent[]>();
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

function withOutcome(views: readonly MemberEvent[]): MemberEvent {
  const first = views[0]!;
  // While a member is away, the others cannot see that its problem has ended.
  const own = views.findLast((it) => it.holder === it.node && isResolved(it));
  const last = own ?? views.reduce((a, b) => (endMsOf(b) > endMsOf(a) ? b : a));
  const lastedMs = endMsOf(last) - first.atMs;
  const details = { ...first.details, resolvedAfterMs: isResolved(last) ? lastedMs : null };
  return { ...first, details, message: `${first.message} ${outcomeText(last, lastedMs)}` };
}

function outcomeText(last: MemberEvent, lastedMs: number): string {
  if (last.lastedMs === undefined) return 'Not resolved yet.';
  if (isResolved(last)) return `Resolved after ${durationText(lastedMs)}.`;
  if (last.recorder !== undefined && last.lastedMs === 0)
    return `Still present at the last contact with ${last.recorder}.`;
  return `Still present when raftwalld ended on ${last.holder}.`;
}

function viewEvent(event: MemberEvent): TimelineEvent {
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
