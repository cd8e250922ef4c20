import { DrillReportSchema } from '@raftwall/replicator/schemas';
import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import { WaitSchema, waitMsOf } from './move-wait.ts';
import type { RouteContext } from './route-context.ts';

const NameSchema = (description: string) =>
  Type.Optional(Type.String({ minLength: 1, maxLength: 63, description }));

const RequestSchema = Type.Object(
  {
    target: NameSchema('The member that takes over. Default: any ready member.'),
    group: NameSchema('The traffic group to move. Default: the first.'),
    stay: Type.Optional(
      Type.Boolean({ description: 'Do not move the traffic back, unless the drill fails.' }),
    ),
    force: Type.Optional(
      Type.Boolean({ description: 'Test the target even if it has other rules.' }),
    ),
    waitSeconds: WaitSchema,
  },
  { additionalProperties: false },
);

/** `POST /v1/drill`. */
export function addDrillRoutes(app: App, { node }: RouteContext): void {
  app.post(
    '/v1/drill',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'drill',
        summary: 'Move the traffic to a ready member and back, and check that sessions go on',
        body: RequestSchema,
        response: { 200: DrillReportSchema },
      },
    },
    async ({ body }, reply) => {
      const { target = null, group = null, stay = false, force } = body;
      return reply.send(
        await node.drill({
          target,
          group,
          returns: !stay,
          waitMs: waitMsOf(body),
          ...(force && { isForced: true }),
        }),
      );
    },
  );
}
