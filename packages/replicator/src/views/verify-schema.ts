import { Type } from '@sinclair/typebox';
import { FlowSchema } from '../replication/flows/flow-schema.ts';
import { CoverageField } from './coverage-schema.ts';
import { forecastFields } from './health-schema.ts';
import { Nullable, OneOf } from './schema-parts.ts';
import { TrafficField } from './status-schema.ts';

const DifferenceSchema = Type.Object({
  place: OneOf(['kernel', 'table']),
  kind: OneOf(['missing', 'extra', 'different']),
  attributes: Type.Array(Type.String(), {
    description: 'The attributes that differ, such as mark.',
  }),
  // As the member has it; if it is `missing`, as it should be.
  flow: FlowSchema,
});

/** Its own counts are of the member's kernel against its table. */
const NodeSchema = Type.Object({
  node: Type.String(),
  answered: Type.Boolean({ description: 'Whether the member reported its result.' }),
  connectionError: Type.Optional(
    Nullable(Type.String(), {
      description: 'Why it did not answer, if it is unreachable.',
    }),
  ),
  skippedVersion: Type.Optional(
    Type.String({
      description: 'It did not answer because it runs this other release. `equal` ignores it.',
    }),
  ),
  // Only in a routed cluster.
  traffic: Type.Optional(TrafficField),
  missing: Type.Number({ description: 'Flows that the table has and the kernel lacks.' }),
  extra: Type.Number({ description: 'Flows that the kernel has and the table lacks.' }),
  different: Type.Number(),
  kernelIgnored: Type.Optional(
    Type.Boolean({
      description: 'It is a standby in a trial, so `equal` ignores the differences in its kernel.',
    }),
  ),
  tableRanges: Type.Number({
    description: 'Key ranges, of 256, in which the table differs from that of the reference.',
  }),
  table: Type.Object(
    { missing: Type.Number(), extra: Type.Number(), different: Type.Number() },
    { description: 'Its table against that of the reference, flow by flow.' },
  ),
  differences: Type.Array(DifferenceSchema, {
    description: 'The first differences, flow by flow.',
  }),
});

export const VerifySchema = Type.Object(
  {
    equal: Type.Boolean(),
    reference: Type.String({
      description: 'The member whose table the others were compared with.',
    }),
    rangesCompared: Type.Number({
      description: 'Key ranges compared flow by flow; those beyond a bound are counted only.',
    }),
    nodes: Type.Array(NodeSchema),
    coverage: Type.Optional(CoverageField),
    replicatedFlowsSafe: Type.Optional(forecastFields.replicatedFlowsSafe),
    trial: forecastFields.trial,
    sets: Type.Optional(
      Type.Array(
        Type.Object({
          node: Type.String(),
          name: Type.String(),
          elements: Type.Number(),
          missing: Type.Number(),
          extra: Type.Number(),
          different: Type.Number(),
          error: Nullable(Type.String()),
        }),
        { description: 'Each replicated set in each kernel, against the log.' },
      ),
    ),
  },
  { $id: 'VerifyReport' },
);
