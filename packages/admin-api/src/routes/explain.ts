import { type Explanation, explainLimits, type LossReason } from '@raftwall/replicator';
import { FlowSchema, KeySchema } from '@raftwall/replicator/schemas';
import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import { checkConditions, searchConditions } from './flow-conditions.ts';
import type { RouteContext } from './route-context.ts';
import { schemaOf } from './schema-check.ts';

const textOrNull = Type.Union([Type.String(), Type.Null()], {
  description: 'null if the flow survives.',
});

const ExplanationSchema = schemaOf<Explanation>()(
  Type.Object(
    {
      matched: Type.Number({ description: "Matching flows in the active nodes' kernels." }),
      flows: Type.Array(
        Type.Object({
          flow: FlowSchema,
          survives: Type.Boolean({
            description:
              'It is replicated, in the kernel of every ready standby, and the verdict has no risk for it.',
          }),
          members: Type.Array(Type.String(), {
            description: 'Members that have the flow in their kernel.',
          }),
          path: Type.Optional(
            Type.Object(
              {
                original: Type.Array(Type.String()),
                reply: Type.Array(Type.String()),
                either: Type.Array(Type.String(), { description: 'The direction is not known.' }),
              },
              { description: 'The firewalls that its packets pass; only in a routed cluster.' },
            ),
          ),
          owner: Type.Optional(
            Type.String({ description: 'The firewall to which it is steered.' }),
          ),
          bucket: Type.Optional(
            Type.Number({ description: 'Of its outside host, if it is steered.' }),
          ),
          untested: Type.Optional(
            Type.Array(Type.String(), {
              description:
                'The places on its path that a standby could not test. They do not affect `survives`.',
            }),
          ),
          reason: Type.Unsafe<LossReason | null>(textOrNull),
          cause: textOrNull,
          remedy: textOrNull,
        }),
        { description: 'At most `limit` of them; forwarded flows that are not replicated first.' },
      ),
      trial: Type.Optional(
        Type.Boolean({
          description:
            'The cluster is in a trial, so `survives` is the forecast for after `raftwall trial accept`.',
        }),
      ),
      unanswered: Type.Array(Type.String(), {
        description: 'Firewalls that are unreachable or did not answer in time.',
      }),
    },
    { $id: 'Explanation' },
  ),
);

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
