import { VerifySchema } from '@raftwall/replicator/schemas';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

/** `GET /v1/verify`, and `POST /v1/verify` that repairs the kernels first. */
export function addVerifyRoutes(app: App, { node }: RouteContext): void {
  app.get(
    '/v1/verify',
    {
      schema: {
        operationId: 'verify',
        summary: 'Compares the kernel with the table, and the members with one another',
        response: { 200: VerifySchema },
      },
    },
    async (_request, reply) => reply.send(await node.verify(false)),
  );
  app.post(
    '/v1/verify',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'repair',
        summary: 'Repairs the differences between kernel and table on every member, then compares',
        response: { 200: VerifySchema },
      },
    },
    async (_request, reply) => reply.send(await node.verify(true)),
  );
}
