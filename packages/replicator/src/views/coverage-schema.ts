import { type TNumber, Type } from '@sinclair/typebox';
import { FlowSchema } from '../flows/flow-schema.ts';
import { type UnreplicatedReason, unreplicatedReasons } from './reasons.ts';

const countsByReason = Object.fromEntries(
  unreplicatedReasons.map((reason) => [reason, Type.Number()]),
) as Record<UnreplicatedReason, TNumber>;

export const CoverageSchema = Type.Object({
  share: Type.Number({
    description:
      'Of the forwarded flows, from 0 to 1. It is 0 while no standby is ready, and else 1 if no flow is forwarded.',
  }),
  forwarded: Type.Number({
    description:
      'Open flows that pass through an active node. Unreplied flows count only if they are replicated.',
  }),
  replicated: Type.Number(),
  hasStandby: Type.Boolean({
    description: 'Every active node has a standby that is reachable and ready.',
  }),
  unreplicated: Type.Object(countsByReason, { description: 'The other flows, by reason.' }),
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
