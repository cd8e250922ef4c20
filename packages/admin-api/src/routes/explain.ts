import { explainLimits } from '@raftwall/replicator';
import { ExplanationSchema, KeySchema } from '@raftwall/replicator/schemas';
import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import { checkConditions, searchConditions } from './flow-conditions.ts';
import type { RouteContext } from './route-context.ts';

const QuerySchema = Type.Object(
  {
    ...searchConditions,
    key: Type.Optional(KeySchema),
    limit: Type.Optional(
      Type.Integer({ minimum: 1, maximum: explainLimits.max, default: explainLimits.default }),
    ),
  },
  { additionalProperties: false },
);

/** `GET /v1/explain`. */
export function addExplainRoutes(app: App, { node }: RouteContext): void {
  app.get(
    '/v1/explain',
    {
      schema: {
        operationId: 'explainFlows',
        summary: 'Show whether matching flows would survive a failover',
        querystring: QuerySchema,
        response: { 200: ExplanationSchema },
      },
    },
    async ({ query }, reply) => {
      checkConditions(query);
      return reply.send(await node.explain(query));
    },
  );
}
