import { ExpectationSchema } from '@raftwall/replicator/schemas';
import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import { consistency, settle } from './consistency.ts';
import { sendInTurns } from './flow-listing.ts';
import type { RouteContext } from './route-context.ts';

/** `GET /v1/expectations`. */
export function addExpectationRoutes(app: App, { node, turn }: RouteContext): void {
  app.get(
    '/v1/expectations',
    {
      schema: {
        operationId: 'listExpectations',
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
