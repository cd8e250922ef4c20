import { Type } from '@sinclair/typebox';
import { FlowSchema } from '../replication/flows/flow-schema.ts';
import { ProtectionField } from './coverage-schema.ts';
import type { LossReason } from './reasons.ts';
import { Nullable } from './schema-parts.ts';

const textOrNull = Nullable(Type.String(), {
  description: 'null if the flow survives.',
});

export const ExplanationSchema = Type.Object(
  {
    matched: Type.Number({ description: "Matching flows in the active nodes' kernels." }),
    flows: Type.Array(
      Type.Object({
        flow: FlowSchema,
        survives: Type.Boolean({
          description:
            'It is replicated, in the kernel of every ready standby, uses no untested path, and the verdict has no risk for it.',
        }),
        protection: ProtectionField(
          'It is `protected` if it survives, and `unproven` if only an untested path stands against that.',
        ),
        members: Type.Array(Type.String(), {
          description: 'Members that have the flow in their kernel.',
        }),
        path: Type.Optional(
          Type.Object(
            {
              original: Type.Array(Type.String()),
              reply: Type.Array(Type.String()),
              either: Type.Array(Type.String(), { description: 'The direction is not known.' }),
            },
            { description: 'The firewalls that its packets pass; only in a routed cluster.' },
          ),
        ),
        owner: Type.Optional(Type.String({ description: 'The firewall to which it is steered.' })),
        bucket: Type.Optional(
          Type.Number({ description: 'Of its outside host, if it is steered.' }),
        ),
        untested: Type.Optional(
          Type.Array(Type.String(), {
            description:
              'The places on its path that a standby could not test, as each reports them now.',
          }),
        ),
        reason: Type.Unsafe<LossReason | null>(textOrNull),
        cause: textOrNull,
        remedy: textOrNull,
      }),
      { description: 'At most `limit` of them; forwarded flows that are not replicated first.' },
    ),
    trial: Type.Optional(
      Type.Boolean({
        description:
          'The cluster is in a trial, so `survives` is the forecast for after `raftwall trial accept`.',
      }),
    ),
    unanswered: Type.Array(Type.String(), {
      description: 'Firewalls that are unreachable or did not answer in time.',
    }),
  },
  { $id: 'Explanation' },
);
