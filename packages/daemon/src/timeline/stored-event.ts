import type { TimelineEvent, TimelineKind } from '@raftwall/admin-api';

/** An event on disk, and on its way to another member. Its time is by the clock of the member that stores it. */
export interface StoredEvent extends Omit<TimelineEvent, 'time'> {
  /** A later version of the event has the same one, and so has another member's copy. */
  readonly id: string;
  /** Within its kind, what it is about. A flood of one topic does not displace the others. */
  readonly topic: string;
  /** It stands for so many earlier events of a flood. */
  readonly repeats?: number;
  /** Of a problem: for how long this member has seen it. Absent while it does. */
  readonly lastedMs?: number;
  /** It comes from the log, and has its time by the clock of `node`. */
  readonly isCopy?: boolean;
  /** How often it has changed. */
  readonly version?: number;
  /** The time as it was first read, and when that boot had begun by the same clock. With it, `atMs` is corrected after a jump. */
  readonly reading?: { readonly atMs: number; readonly boot: string; readonly bootAtMs: number };
  /** The member that has recorded it, if it came from another member's store. */
  readonly recorder?: string;
}

export type EventCopy = StoredEvent & { readonly recorder: string };

/** By default it happens now, on this node, and has the severity `info`. */
export type NewEvent = Partial<StoredEvent> & {
  readonly kind: TimelineKind;
  readonly message: string;
};

const severities: readonly unknown[] = ['info', 'warning', 'error'];
/** Far from the limit of a `Date`, also when an offset is added. */
const timeMsMax = 1e14;

export function isTime(value: unknown): value is number {
  return typeof value === 'number' && Math.abs(value) < timeMsMax;
}

/** Further fields and kinds of a newer release pass. */
export function isStoredEvent(value: unknown): value is StoredEvent {
  if (!(value instanceof Object)) return false;
  const it = value as StoredEvent;
  return (
    Array.isArray(it.sample) &&
    [it.id, it.topic, it.node, it.kind, it.message, it.recorder ?? '', ...it.sample].every(
      (text) => typeof text === 'string',
    ) &&
    [it.atMs, it.lastedMs ?? 0, it.repeats ?? 0, it.version ?? 0].every(isTime) &&
    (it.reading === undefined || [it.reading?.atMs, it.reading?.bootAtMs].every(isTime)) &&
    severities.includes(it.severity) &&
    it.details instanceof Object &&
    !Object.values(it.details).some((detail: unknown) => detail instanceof Object)
  );
}

export function isEventCopy(value: unknown): value is EventCopy {
  return isStoredEvent(value) && typeof value.recorder === 'string';
}

/** Members can have their own events with the same id. */
export function keyOf({ id, recorder }: Pick<StoredEvent, 'id' | 'recorder'>): string {
  return recorder === undefined ? id : `${recorder} ${id}`;
}

/** Only a problem lasts. */
export function endMsOf({ kind, atMs, lastedMs }: StoredEvent): number {
  return kind === 'problem' ? atMs + (lastedMs ?? Number.POSITIVE_INFINITY) : atMs;
}
