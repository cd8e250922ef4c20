import type { LatencySummary } from '../load/latency.ts';

/** What a member process is told on its command line, as JSON. */
export interface PipelineSetting {
  readonly id: string;
  readonly directory: string;
  readonly members: Readonly<Record<string, string>>;
  /** Whether it writes its table to disk as the daemon does; if not, it never does. */
  readonly isCheckpointed: boolean;
}

/** Flows that are born, answered and, beyond the number that live, ended. */
export interface TurnOver {
  readonly flowsPerSecond: number;
  readonly flows: number;
  /** Flows in the table from then on. */
  readonly living: number;
  /** The active node takes one snapshot after the other meanwhile. */
  readonly isBesideSnapshots?: boolean;
}

/** To a member process. */
export type PipelineRequest =
  | { readonly kind: 'standing' }
  | { readonly kind: 'raise-limit' }
  | { readonly kind: 'turn-over'; readonly load: TurnOver }
  | { readonly kind: 'begin'; readonly focus: Focus }
  | { readonly kind: 'end' };

/** Where a member stands. */
export interface PipelineStanding {
  readonly isActive: boolean;
  readonly appliedIndex: number;
  /** Its kernel has everything up to the applied index. */
  readonly isLevel: boolean;
  readonly flows: number;
  readonly digest: string;
  /** Of the table's index of keys. */
  readonly indexPlaces: number;
}

/** What a member has used between `begin` and `end`. */
export interface Usage {
  /** Microseconds of CPU, all threads. */
  readonly cpuUs: number;
  /** Of them those of the main thread. */
  readonly mainUs: number;
  /** Of the main thread's, by stage; null unless it was profiled. */
  readonly stageUs: Readonly<Record<string, number>> | null;
  readonly loopDelay: { readonly p50Ms: number; readonly p999Ms: number; readonly maxMs: number };
}

/** From a member process, one to each request. */
export type PipelineAnswer =
  | ({ readonly kind: 'standing' } & PipelineStanding)
  | { readonly kind: 'turn-over'; readonly commit: LatencySummary }
  | { readonly kind: 'raise-limit' }
  | { readonly kind: 'begin' }
  | ({ readonly kind: 'end' } & Usage)
  | { readonly kind: 'failed'; readonly message: string };

/** What a measurement is for: the profiler of `stages` and the fine looks of `delay` spoil the others. */
export type Focus = 'cpu' | 'stages' | 'delay';
