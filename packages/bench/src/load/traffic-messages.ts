import type { FlowPace } from './flow-schedule.ts';
import type { LatencySummary } from './latency.ts';

/** What a process of the load is asked for. */
export type TrafficRequest =
  | { readonly kind: 'create'; readonly pace: FlowPace }
  | { readonly kind: 'finish' };

/** What it answers; `failed` to anything. */
export type TrafficAnswer =
  | { readonly kind: 'create'; readonly result: TrafficResult }
  | { readonly kind: 'finish' }
  | { readonly kind: 'failed'; readonly message: string };

/** How a load went. */
export interface TrafficResult {
  /** Messages that the kernel refused; 0 if the load is what it says. */
  readonly refused: number;
  /** Flows a second that were created: less than asked for where the machine has no time left. */
  readonly achievedPerSecond: number;
}

/** What the latency probe is asked for, and answers. */
export interface ProbeRequest {
  readonly kind: 'probe';
  readonly durationMs: number;
}
export type ProbeAnswer =
  | { readonly kind: 'probe'; readonly latency: LatencySummary }
  | { readonly kind: 'failed'; readonly message: string };
