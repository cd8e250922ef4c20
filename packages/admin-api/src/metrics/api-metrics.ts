import { Counter, Gauge, Histogram, type Registry } from 'prom-client';

const REQUEST_SECONDS = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 60];

/** What the API measures of itself; one set for all its listeners. */
export interface ApiMetrics {
  /** By `method`, `route` (as it is declared, never as it was asked for) and `status`. */
  readonly requestSeconds: Histogram<'method' | 'route' | 'status'>;
  readonly eventStreams: Gauge;
  readonly readersCutOff: Counter;
  readonly flowEventsMissed: Counter;
}

const made = new WeakMap<Registry, ApiMetrics>();

/** The metrics of the API in this registry, made when first asked for. */
export function apiMetrics(registry: Registry): ApiMetrics {
  const known = made.get(registry);
  if (known !== undefined) return known;
  const metrics: ApiMetrics = {
    requestSeconds: new Histogram({
      name: 'raftwall_api_request_seconds',
      help: 'Duration of API requests, by route and status',
      labelNames: ['method', 'route', 'status'],
      buckets: REQUEST_SECONDS,
      registers: [registry],
    }),
    eventStreams: new Gauge({
      name: 'raftwall_api_event_streams',
      help: 'Open event streams',
      registers: [registry],
    }),
    readersCutOff: new Counter({
      name: 'raftwall_api_event_readers_cut_off_total',
      help: 'Event stream clients that were disconnected for reading too slowly',
      registers: [registry],
    }),
    flowEventsMissed: new Counter({
      name: 'raftwall_api_flow_events_missed_total',
      help: 'Flow events dropped because the node or the client could not keep up',
      registers: [registry],
    }),
  };
  made.set(registry, metrics);
  return metrics;
}
