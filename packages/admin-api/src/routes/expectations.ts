import type { ExpectationView } from '@raftwall/replicator';
import { TupleSchema } from '@raftwall/replicator/schemas';
import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import { consistency, settle } from './consistency.ts';
import { sendInTurns } from './flow-listing.ts';
import type { RouteContext } from './route-context.ts';
import { schemaOf } from './schema-check.ts';

const ExpectationSchema = schemaOf<ExpectationView>()(
  Type.Object(
    {
      family: Type.Union([Type.Literal('ipv4'), Type.Literal('ipv6')]),
      protocol: Type.String({ description: 'Protocol of the expected connection.' }),
      zone: Type.Number(),
      expected: TupleSchema,
      mask: TupleSchema,
      master: Type.Intersect([Type.Object({ protocol: Type.String() }), TupleSchema], {
        description: 'The master connection.',
      }),
      helper: Type.Union([Type.String(), Type.Null()]),
      class: Type.Number({ description: "Number of the helper's policy." }),
      flags: Type.Array(Type.String()),
      timeoutSeconds: Type.Number({ description: 'Remaining timeout when it was captured.' }),
      node: Type.Union([Type.String(), Type.Null()]),
    },
    { $id: 'Expectation' },
  ),
);

/** `GET /v1/expectations`. */
export function addExpectationRoutes(app: App, { node, turn }: RouteContext): void {
  app.get(
    '/v1/expectations',
    {
      schema: {
        summary: 'List the replicated expectations',
        querystring: Type.Object({ consistency }, { additionalProperties: false }),
        response: { 200: Type.Array(ExpectationSchema) },
      },
    },
    async ({ query }, reply) => {
      await settle(node, query.consistency);
      await turn();
      return sendInTurns(reply, node.expectations(), turn);
    },
  );
}
