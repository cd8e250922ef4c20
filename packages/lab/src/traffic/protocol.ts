/** What the traffic client is told, one JSON line each; it answers each with one line. */
export type TrafficCommand =
  | {
      readonly verb: 'open';
      readonly host: string;
      readonly port: number;
      readonly sessions: number;
      readonly intervalMs: number;
      readonly openingMs: number;
    }
  | { readonly verb: 'mark' }
  /** Answers when every session has survived or failed, or when the time is over. */
  | { readonly verb: 'settle'; readonly timeoutMs: number }
  | { readonly verb: 'report' }
  /** Begins short sessions, so many a second, until `leave`. */
  | {
      readonly verb: 'visit';
      readonly host: string;
      readonly port: number;
      readonly perSecond: number;
    }
  | { readonly verb: 'leave' }
  /** Opens up to `count` idle connections, so many a second. */
  | {
      readonly verb: 'open-idle';
      readonly host: string;
      readonly port: number;
      readonly perSecond: number;
      readonly count: number;
    }
  | { readonly verb: 'stop-opening' }
  | { readonly verb: 'probe'; readonly silenceMs: number }
  | { readonly verb: 'close' };

/** All sessions together. */
export interface TrafficReport {
  readonly sessions: number;
  readonly survived: number;
  /** Longest gap of any session that survived, in milliseconds; 0 if none did. */
  readonly longestGapMs: number;
  /** How often each fault occurred. */
  readonly faults: Readonly<Record<string, number>>;
  /** Sessions without a fault that no number has come back to. */
  readonly silent: number;
}

/** Short sessions that came and went. */
export interface VisitsReport {
  readonly made: number;
  /** Those that got their answer, and were closed in order. */
  readonly served: number;
}

/** Idle connections that opened one after the other. */
export interface OpeningsReport {
  /** As the client saw it. */
  readonly established: number;
  /** Those of them that did not answer the probe. */
  readonly dead: number;
  readonly connectMs: { readonly p50: number; readonly p99: number; readonly max: number };
}

/** A line of the traffic client. */
export type TrafficAnswer =
  | { readonly verb: 'open' | 'mark' | 'close' | 'visit' | 'open-idle' | 'stop-opening' }
  | { readonly verb: 'probe'; readonly openings: OpeningsReport }
  | { readonly verb: 'leave'; readonly visits: VisitsReport }
  | { readonly verb: 'settle' | 'report'; readonly report: TrafficReport }
  | { readonly verb: 'error'; readonly message: string };
