import { ActivationSchema, FailoverSchema } from '@raftwall/replicator/schemas';
import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import { consistency, settle } from './consistency.ts';
import type { RouteContext } from './route-context.ts';

/** `GET /v1/activations` and `GET /v1/failovers`. */
export function addActivationRoutes(app: App, { node }: RouteContext): void {
  app.get(
    '/v1/activations',
    {
      schema: {
        querystring: Type.Object({ consistency }, { additionalProperties: false }),
        operationId: 'listActivations',
        summary: 'The last 100 activations, accepted or refused, newest last',
        response: { 200: Type.Array(ActivationSchema) },
      },
    },
    async ({ query }, reply) => {
      await settle(node, query.consistency);
      return reply.send(node.activations());
    },
  );
  app.get(
    '/v1/failovers',
    {
      schema: {
        operationId: 'listFailovers',
        summary:
          'The changes of the active node with time, cause and outage, newest last; needs no quorum',
        response: { 200: Type.Array(FailoverSchema) },
      },
    },
    (_request, reply) => reply.send(node.failovers()),
  );
}
