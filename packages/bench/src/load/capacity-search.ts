import type { SentStep } from './packet-plan.ts';

export const delayMsMax = 200;
/** A source that ends later than this share of the step has not reached its rate. */
const lateShareMax = 0.02;
/** The search ends when a failed rate is at most so many times one that held. */
export const resolution = 1.15;
/** Below this, the sessions are most of the load. */
const rateMin = 200;

export interface MeasuredStep extends Omit<SentStep, 'sessions'> {
  readonly seconds: number;
  /** One for each session. */
  readonly delaysMs: readonly number[];
  /** How long the quota has stopped each daemon. */
  readonly throttledMs: readonly number[];
}

export interface Verdict {
  /** `machine`: the source was late, or the sessions were although the quota stopped no daemon. */
  readonly limit: 'daemon' | 'machine' | null;
  /** The mean of the connections that opened and that closed in a second. */
  readonly rate: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

export interface Capacity {
  /** 0 if no step held. */
  readonly rate: number;
  /** Of the lowest step that failed. */
  readonly limit: Verdict['limit'];
}

export function verdictOf(step: MeasuredStep): Verdict {
  const sorted = [...step.delaysMs].sort((left, right) => left - right);
  const upTo = (share: number): number => sorted[Math.ceil(share * sorted.length) - 1]!;
  const [p50Ms, p99Ms, maxMs] = [upTo(0.5), upTo(0.99), upTo(1)];
  const rate = (step.opened + step.closed) / 2 / step.seconds;
  return { limit: limitOf(step, p99Ms), rate, p50Ms, p99Ms, maxMs };
}

function limitOf({ lateMs, seconds, throttledMs }: MeasuredStep, p99Ms: number): Verdict['limit'] {
  if (lateMs > lateShareMax * 1_000 * seconds) return 'machine';
  if (p99Ms <= delayMsMax) return null;
  return throttledMs.some((it) => it > 0) ? 'daemon' : 'machine';
}

/** Raises the rate by the factor `growth` until a step fails, and then halves the gap. If no step has held, it halves the rate. */
export async function findCapacity(
  first: number,
  growth: number,
  step: (rate: number) => Promise<Verdict>,
): Promise<Capacity> {
  let [held, failed] = [0, Infinity];
  let found: Capacity = { rate: 0, limit: null };
  for (let offer = Math.max(first, rateMin); offer >= rateMin && failed > resolution * held; ) {
    const { limit, rate } = await step(Math.round(offer));
    if (limit === null) {
      held = offer;
      found = { ...found, rate: Math.max(found.rate, rate) };
    } else {
      failed = offer;
      found = { ...found, limit };
    }
    offer =
      held === 0 ? failed / 2 : failed === Infinity ? growth * held : Math.sqrt(held * failed);
  }
  return found;
}
