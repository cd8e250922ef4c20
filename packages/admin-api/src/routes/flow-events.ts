import type { FlowEvent } from '@raftwall/replicator';
import { Type } from '@sinclair/typebox';
import type { TimeBudget } from '../load/time-budget.ts';
import { apiMetrics } from '../metrics/api-metrics.ts';
import { ProblemError } from '../problem.ts';
import type { App } from '../type-provider.ts';
import { EVENT_STREAM, type EventStream, openEventStream } from './event-stream.ts';
import { checkConditions, conditions } from './flow-conditions.ts';
import type { RouteContext } from './route-context.ts';

const WatchQuerySchema = Type.Object(conditions, { additionalProperties: false });

/** `GET /v1/flows/events`: server-sent events, each with a `FlowEvent` as its data. */
export function addFlowEventRoutes(app: App, context: RouteContext): void {
  const { node, limits } = context;
  let watchers = 0;
  app.get(
    '/v1/flows/events',
    {
      config: { produces: [EVENT_STREAM] },
      schema: {
        operationId: 'streamFlowEvents',
        summary: 'Stream flow events as server-sent events',
        querystring: WatchQuerySchema,
        response: {
          200: Type.String({
            description:
              'Each `data` line is a JSON object. Its `kind` is new, update or destroy, with the `flow`; or gap, with the number of `missed` events.',
          }),
        },
      },
    },
    ({ query }, reply) => {
      checkConditions(query);
      if (watchers >= limits.flowWatchersMax) {
        throw new ProblemError('busy', `The limit of ${watchers} flow event streams is reached`);
      }
      watchers += 1;
      const stream = openEventStream(reply, context);
      const feed = new GapKeeper(stream, context);
      const stop = node.watchFlows(query, (events) => feed.send(events));
      stream.onClose(() => {
        watchers -= 1;
        stop();
      });
    },
  );
}

/** Drops events while the reader is behind or the time budget is used up, and reports their number afterwards. */
class GapKeeper {
  readonly #stream: EventStream;
  readonly #metrics: ReturnType<typeof apiMetrics>;
  readonly #budget: TimeBudget;
  #gapTimer: NodeJS.Timeout | undefined;
  /** Since the last gap that was told; null: not known how many. */
  #missed: number | null = 0;

  constructor(stream: EventStream, { registry, flowEventBudget }: RouteContext) {
    this.#budget = flowEventBudget;
    this.#stream = stream;
    this.#metrics = apiMetrics(registry);
    stream.onDrain(() => this.#tellGap());
  }

  send(events: readonly FlowEvent[]): void {
    const { waitMs } = this.#budget;
    const startMs = performance.now();
    for (const event of events) {
      if (event.kind === 'gap') this.#metrics.flowEventsMissed.inc(event.missed ?? 0);
      if (waitMs > 0 || this.#stream.isBehind) this.#leaveOut(event);
      else {
        this.#tellGap();
        this.#stream.send(event);
      }
    }
    this.#budget.charge(performance.now() - startMs);
    clearTimeout(this.#gapTimer);
    // No further event or drain may come to report this gap.
    if (waitMs > 0) this.#gapTimer = setTimeout(() => this.#tellGap(), waitMs).unref();
  }

  #leaveOut(event: FlowEvent): void {
    const missed = event.kind === 'gap' ? event.missed : 1;
    this.#missed = missed === null || this.#missed === null ? null : this.#missed + missed;
    if (event.kind !== 'gap') this.#metrics.flowEventsMissed.inc();
  }

  #tellGap(): void {
    if (this.#missed === 0) return;
    this.#stream.send({ kind: 'gap', atMs: Date.now(), missed: this.#missed } satisfies FlowEvent);
    this.#missed = 0;
  }
}
