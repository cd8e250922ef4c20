/** A line of the event stream (`GET /v1/events`). Times are wall-clock milliseconds, for people only. */
export interface NodeEvent {
  readonly atMs: number;
  readonly kind:
    | 'role'
    | 'leader'
    | 'members'
    | 'activation'
    | 'vrrp'
    | 'ready'
    | 'reconcile'
    | 'snapshot'
    | 'restore'
    | 'storage'
    | 'problem';
  readonly message: string;
  readonly details: Readonly<Record<string, string | number | boolean | null>>;
}

interface Deleted {
  readonly flows: number;
  readonly sample: readonly string[];
}

/** What an operator or another program has done on this node, and what became of a move. The daemon stores it in the timeline. */
export type Action = { readonly atMs: number } & (
  | { readonly kind: 'drain' | 'undrain' }
  | { readonly kind: 'maintenance'; readonly durationMs: number }
  | { readonly kind: 'maintenance-ended'; readonly isBack: boolean }
  | {
      readonly kind: 'move';
      /** A kind of planned move, or `failover`. */
      readonly move: string;
      /** How often the traffic went to the target. Default: 1. */
      readonly tries?: number;
      readonly isForced?: boolean | undefined;
      readonly origin: string;
      readonly target: string;
      readonly result: 'passed' | 'failed' | 'untested';
      readonly message: string;
      /** The traffic has returned, because sessions stopped on the target. */
      readonly isUndone: boolean;
    }
  | { readonly kind: 'failback-waits'; readonly origin: string; readonly difference: string }
  | { readonly kind: 'stop-keeps'; readonly reason: string }
  | { readonly kind: 'forced-removal'; readonly member: string }
  | { readonly kind: 'limit'; readonly flowsMax: number }
  | (Deleted & {
      readonly kind: 'delete';
      readonly by: string | null;
      readonly filter: string;
      /** Why it has not finished. It may then have deleted more than `flows`. */
      readonly error: string | null;
    })
  | (Deleted & {
      readonly kind: 'foreign-delete';
      readonly portId: number;
      readonly program: string | null;
      readonly isUndone: boolean;
    })
);

/** So many of the deleted flows are named. */
export const sampleFlowsMax = 3;

const eventsKept = 500;

/** What happened on this node, for people: the newest few hundred, and whoever listens. */
export class EventLog {
  readonly #events: NodeEvent[] = [];
  readonly #listeners = new Set<(event: NodeEvent) => void>();
  #onAction: ((action: Action) => void) | null = null;

  add(kind: NodeEvent['kind'], message: string, details: NodeEvent['details']): void {
    const event = { atMs: Date.now(), kind, message, details };
    this.#events.push(event);
    if (this.#events.length > eventsKept) this.#events.shift();
    for (const listener of this.#listeners) listener(event);
  }

  noteAction(action: Action): void {
    this.#onAction?.(action);
  }

  /** There is one listener. */
  onAction(listener: (action: Action) => void): void {
    this.#onAction = listener;
  }

  /** Oldest first. */
  recent(): readonly NodeEvent[] {
    return this.#events;
  }

  onEvent(listener: (event: NodeEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
