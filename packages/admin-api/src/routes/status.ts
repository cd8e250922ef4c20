import { MemberSchema, StatusSchema } from '@raftwall/replicator/schemas';
import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

/** `GET /v1/status` and `GET /v1/members`. */
export function addStatusRoutes(app: App, { node }: RouteContext): void {
  app.get(
    '/v1/status',
    {
      config: { urgent: 'on-socket' },
      schema: {
        operationId: 'getStatus',
        summary: 'The state and health of this node and its cluster',
        response: { 200: StatusSchema },
      },
    },
    (_request, reply) => reply.send(node.status()),
  );
  app.get(
    '/v1/members',
    {
      schema: {
        operationId: 'listMembers',
        summary: 'The members of the cluster',
        response: { 200: Type.Array(MemberSchema) },
      },
    },
    (_request, reply) => reply.send(node.status().members),
  );
}
