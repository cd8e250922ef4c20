import { Type } from '@sinclair/typebox';
import { ProblemError } from '../problem.ts';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

/** `POST /v1/shutdown`: answered before the daemon begins to leave, since it takes the API with it. */
export function addShutdownRoutes(app: App, { shutDown }: RouteContext): void {
  app.post(
    '/v1/shutdown',
    {
      config: { role: 'admin' },
      schema: {
        operationId: 'shutDown',
        summary: 'Hand the traffic over and shut the daemon down, like SIGTERM',
        response: {
          200: Type.Object({
            pid: Type.Integer({ description: "The daemon's process id." }),
          }),
        },
      },
    },
    (_request, reply) => {
      if (shutDown === null)
        throw new ProblemError('unsupported', 'This API cannot shut a daemon down');
      reply.raw.once('finish', shutDown);
      return reply.send({ pid: process.pid });
    },
  );
}
