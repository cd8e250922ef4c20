import type { TimelineEvent, TimelineKind } from '@raftwall/admin-api';

/** An event on disk, and on its way to another member. Its time is that of the clock that recorded it. */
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
}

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
    [it.id, it.topic, it.node, it.kind, it.message, ...it.sample].every(
      (text) => typeof text === 'string',
    ) &&
    [it.atMs, it.lastedMs ?? 0, it.repeats ?? 0].every(isTime) &&
    severities.includes(it.severity) &&
    it.details instanceof Object &&
    !Object.values(it.details).some((detail: unknown) => detail instanceof Object)
  );
}

/** Only a problem lasts. */
export function endMsOf({ kind, atMs, lastedMs }: StoredEvent): number {
  return kind === 'problem' ? atMs + (lastedMs ?? Number.POSITIVE_INFINITY) : atMs;
}
