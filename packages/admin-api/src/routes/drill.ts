import type { DrillReport } from '@raftwall/replicator';
import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';
import { schemaOf } from './schema-check.ts';

const NameSchema = (description: string) =>
  Type.Optional(Type.String({ minLength: 1, maxLength: 63, description }));

const RequestSchema = Type.Object(
  {
    target: NameSchema('The member that takes over. Default: any ready member.'),
    group: NameSchema('The traffic group to move. Default: the first.'),
    stay: Type.Optional(Type.Boolean({ description: 'Do not move the traffic back.' })),
  },
  { additionalProperties: false },
);

const Milliseconds = (description: string) =>
  Type.Union([Type.Number(), Type.Null()], { description });

const ReportSchema = schemaOf<DrillReport>()(
  Type.Object(
    {
      group: Type.String(),
      virtualAddress: Type.Union([Type.String(), Type.Null()], {
        description: 'Destination of the synthetic flow; null without VRRP.',
      }),
      moves: Type.Array(
        Type.Object({
          from: Type.String(),
          to: Type.String(),
          detectionMs: Milliseconds('Time until VRRP changed state on this node.'),
          takeoverMs: Milliseconds("Time until the target's activation was applied on this node."),
          firstPacketMs: Milliseconds(
            'Time until the target answered a packet of the synthetic flow.',
          ),
          interruptionMs: Milliseconds('Time without a reply before that packet.'),
        }),
        { description: 'The move and the move back. Times count from the start of each.' },
      ),
      returned: Type.Boolean({ description: 'The traffic is back on the original node.' }),
      remark: Type.Union([Type.String(), Type.Null()], {
        description: 'Describes a failure or a missing measurement.',
      }),
    },
    { $id: 'DrillReport' },
  ),
);

/** `POST /v1/drill`. */
export function addDrillRoutes(app: App, { node }: RouteContext): void {
  app.post(
    '/v1/drill',
    {
      config: { role: 'operator' },
      schema: {
        summary: 'Move the traffic to a ready member and back, and time both moves',
        body: RequestSchema,
        response: { 200: ReportSchema },
      },
    },
    async ({ body }, reply) => {
      const { target = null, group = null, stay = false } = body;
      return reply.send(await node.drill({ target, group, returns: !stay }));
    },
  );
}
