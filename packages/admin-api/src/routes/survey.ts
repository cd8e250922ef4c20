import { SurveySchema } from '@raftwall/replicator/schemas';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

/** `GET /v1/survey`. */
export function addSurveyRoutes(app: App, { node }: RouteContext): void {
  app.get(
    '/v1/survey',
    {
      schema: {
        operationId: 'getSurvey',
        summary: 'The host facts of every member, for comparison',
        response: { 200: SurveySchema },
      },
    },
    async (_request, reply) => reply.send(await node.survey()),
  );
}
