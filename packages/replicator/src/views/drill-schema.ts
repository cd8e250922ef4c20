import { Type } from '@sinclair/typebox';
import { Nullable, OneOf } from './schema-parts.ts';

const Milliseconds = (description: string) => Nullable(Type.Number(), { description });

const Result = (description: string) =>
  OneOf(['passed', 'failed', 'untested'], {
    description,
  });

export const MoveTrafficSchema = Type.Object(
  {
    result: Result('It is `passed` only if every interface has passed.'),
    message: Type.String({ description: 'The reason, and after a failure the next step.' }),
    interfaces: Type.Array(
      Type.Object({
        name: Type.String({ description: 'The name on the original node.' }),
        family: OneOf(['ipv4', 'ipv6']),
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

export const DrillReportSchema = Type.Object(
  {
    group: Type.String(),
    virtualAddress: Nullable(Type.String(), {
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
    remark: Nullable(Type.String(), {
      description: 'Describes a failure or a missing measurement.',
    }),
    traffic: Type.Optional(MoveTrafficSchema),
  },
  { $id: 'DrillReport' },
);
