import { type TNumber, type TOptional, type TUnsafe, Type } from '@sinclair/typebox';
import { FlowSchema } from '../replication/flows/flow-schema.ts';
import { type UnreplicatedReason, unreplicatedReasons } from './reasons.ts';
import { OneOf } from './schema-parts.ts';

const protections = ['protected', 'unproven', 'unprotected'] as const;

export function ProtectionField(
  description: string,
): TOptional<TUnsafe<(typeof protections)[number]>> {
  return Type.Optional(OneOf(protections, { description }));
}

const countsByReason = Object.fromEntries(
  unreplicatedReasons.map((reason) => [reason, Type.Number()]),
) as Record<UnreplicatedReason, TNumber>;

export const CoverageSchema = Type.Object({
  share: Type.Number({
    description:
      'Of the forwarded flows, those that are replicated and use no untested path, from 0 to 1. It is 0 while no standby is ready, and else 1 if no flow is forwarded.',
  }),
  forwarded: Type.Number({
    description:
      'Open flows that pass through an active node, or that a proxy or a service on a VIP takes there. Unreplied flows count only if they are replicated.',
  }),
  replicated: Type.Number(),
  hasStandby: Type.Boolean({
    description: 'Every active node has a standby that is reachable and ready.',
  }),
  sessions: Type.Optional(
    Type.Object(
      { protected: Type.Number(), unproven: Type.Number(), unprotected: Type.Number() },
      {
        description:
          'The forwarded flows, as `explain` answers for each. All are unprotected while a risk concerns all.',
      },
    ),
  ),
  untested: Type.Optional(
    Type.Array(Type.Object({ member: Type.String(), message: Type.String() }), {
      description:
        'Examples of the paths that sessions use, and that a ready standby has not tested.',
    }),
  ),
  unreplicated: Type.Object(countsByReason, {
    description: 'The flows that are not replicated, by reason.',
  }),
  classes: Type.Array(
    Type.Object({
      reason: Type.Unsafe<UnreplicatedReason>(
        Type.String({ description: 'A key of unreplicated.' }),
      ),
      flows: Type.Number(),
      // Without its `$id`, which may occur only once in an answer's schema.
      example: Type.Object(FlowSchema.properties),
      cause: Type.String(),
      remedy: Type.String(),
    }),
    { description: 'The largest classes of unreplicated flows, by reason and protocol.' },
  ),
});

/** The field `coverage` of a status and of a verification. */
export const CoverageField = Type.Union([Type.Null(), CoverageSchema], {
  description:
    'How many of the forwarded flows would survive a failover now; null until an active node has reported it.',
});
