import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

/** `GET /metrics`. Requests that were waiting when a collection started share its result. */
export function addMetricsRoutes(app: App, { registry }: RouteContext): void {
  let newest: { readonly startMs: number; readonly text: Promise<string> } | null = null;
  app.get(
    '/metrics',
    {
      config: { produces: [registry.contentType] },
      schema: {
        operationId: 'getMetrics',
        summary: 'Get the metrics in Prometheus text format',
        response: { 200: Type.String() },
      },
    },
    async (_request, reply) => {
      const waitedMs = reply.elapsedTime;
      const nowMs = performance.now();
      if (newest === null || newest.startMs <= nowMs - waitedMs) {
        newest = { startMs: nowMs, text: registry.metrics() };
      }
      return reply.type(registry.contentType).send(await newest.text);
    },
  );
}
