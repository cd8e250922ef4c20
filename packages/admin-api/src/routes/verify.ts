import type { VerifyReport } from '@raftwall/replicator';
import {
  CoverageField,
  FlowSchema,
  forecastFields,
  TrafficField,
} from '@raftwall/replicator/schemas';
import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';
import { schemaOf } from './schema-check.ts';

const DifferenceSchema = Type.Object({
  place: Type.Union([Type.Literal('kernel'), Type.Literal('table')]),
  kind: Type.Union([Type.Literal('missing'), Type.Literal('extra'), Type.Literal('different')]),
  attributes: Type.Array(Type.String(), {
    description: 'The attributes that differ, such as mark.',
  }),
  flow: FlowSchema,
});

const NodeSchema = Type.Object({
  node: Type.String(),
  answered: Type.Boolean({ description: 'Whether the member reported its result.' }),
  connectionError: Type.Optional(
    Type.Union([Type.String(), Type.Null()], {
      description: 'Why it did not answer, if it is unreachable.',
    }),
  ),
  traffic: TrafficField,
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

const VerifySchema = schemaOf<VerifyReport>()(
  Type.Object(
    {
      equal: Type.Boolean(),
      reference: Type.String({
        description: 'The member whose table the others were compared with.',
      }),
      rangesCompared: Type.Number({
        description: 'Key ranges compared flow by flow; those beyond a bound are counted only.',
      }),
      nodes: Type.Array(NodeSchema),
      coverage: CoverageField,
      ...forecastFields,
      sets: Type.Optional(
        Type.Array(
          Type.Object({
            node: Type.String(),
            name: Type.String(),
            elements: Type.Number(),
            missing: Type.Number(),
            extra: Type.Number(),
            different: Type.Number(),
            error: Type.Union([Type.String(), Type.Null()]),
          }),
          { description: 'Each replicated set in each kernel, against the log.' },
        ),
      ),
    },
    { $id: 'VerifyReport' },
  ),
);

/** `GET /v1/verify`, and `POST /v1/verify` that repairs the kernels first. */
export function addVerifyRoutes(app: App, { node }: RouteContext): void {
  app.get(
    '/v1/verify',
    {
      schema: {
        summary: 'Compares the kernel with the table, and the members with one another',
        response: { 200: VerifySchema },
      },
    },
    async (_request, reply) => reply.send(await node.verify(false)),
  );
  app.post(
    '/v1/verify',
    {
      config: { role: 'operator' },
      schema: {
        summary: 'Repairs the differences between kernel and table on every member, then compares',
        response: { 200: VerifySchema },
      },
    },
    async (_request, reply) => reply.send(await node.verify(true)),
  );
}
