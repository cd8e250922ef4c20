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
    stay: Type.Optional(
      Type.Boolean({ description: 'Do not move the traffic back, unless the drill fails.' }),
    ),
  },
  { additionalProperties: false },
);

const Milliseconds = (description: string) =>
  Type.Union([Type.Number(), Type.Null()], { description });

const Result = (description: string) =>
  Type.Union([Type.Literal('passed'), Type.Literal('failed'), Type.Literal('untested')], {
    description,
  });

const TrafficSchema = Type.Object(
  {
    result: Result('It is `passed` only if every interface has passed.'),
    message: Type.String({ description: 'The reason, and after a failure the next step.' }),
    interfaces: Type.Array(
      Type.Object({
        name: Type.String({ description: 'The name on the original node.' }),
        family: Type.Union([Type.Literal('ipv4'), Type.Literal('ipv6')]),
        sessions: Type.Integer({ description: 'Live sessions that were watched.' }),
        continued: Type.Integer({
          description: 'Those that went on through the target in both directions.',
        }),
        result: Result('`untested` if its sessions showed neither success nor a fault here.'),
      }),
      { description: 'Each interface that had live sessions, once for each address family.' },
    ),
  },
  { description: 'Whether live sessions went on through the target.' },
);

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
      traffic: Type.Optional(TrafficSchema),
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
        summary: 'Move the traffic to a ready member and back, and check that sessions go on',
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
