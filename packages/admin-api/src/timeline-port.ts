/** Later releases may add kinds. */
export type TimelineKind =
  | 'failover'
  | 'move'
  | 'start'
  | 'stop'
  | 'restore'
  | 'problem'
  | 'rules'
  | 'settings'
  | 'members'
  | 'drain'
  | 'delete'
  | 'link';

/** Something that happened in the cluster. All texts are plain text, and may contain markup characters. */
export interface TimelineEvent {
  /** `atMs` in ISO 8601, in UTC. */
  readonly time: string;
  /** By the wall clock of the member that was asked. */
  readonly atMs: number;
  /** The member that it happened on. For a failover, the one that took over. */
  readonly node: string;
  /** A `TimelineKind`. */
  readonly kind: string;
  readonly severity: 'info' | 'warning' | 'error';
  /** Whole sentences, which need none of the other fields. */
  readonly message: string;
  /** A few of the deleted connections or changed rules. */
  readonly sample: readonly string[];
  readonly details: Readonly<Record<string, string | number | boolean | null>>;
}

export interface TimelineMember {
  readonly id: string;
  readonly state: 'answered' | 'unreachable';
  /** How far its clock is ahead of the asked member's; null unless it has answered. */
  readonly clockOffsetMs: number | null;
}

/** The stored events of all members. */
export interface Timeline {
  /** Oldest first. */
  readonly events: readonly TimelineEvent[];
  /** Older events match too. Ask again, with the time of the first event as `untilMs`. */
  readonly truncated: boolean;
  readonly members: readonly TimelineMember[];
  /** Sentences on missing members, clocks that differ, and events that could not be stored. */
  readonly warnings: readonly string[];
}

/** The times are inclusive, and by the wall clock of the member that is asked. */
export interface TimelineQuery {
  readonly sinceMs?: number;
  readonly untilMs?: number;
  /** Only the newest so many. */
  readonly limit?: number;
}
