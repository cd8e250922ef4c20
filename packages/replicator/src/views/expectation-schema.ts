import { Type } from '@sinclair/typebox';
import { TupleSchema } from '../replication/flows/flow-schema.ts';
import { Nullable, OneOf } from './schema-parts.ts';

export const ExpectationSchema = Type.Object(
  {
    family: OneOf(['ipv4', 'ipv6']),
    protocol: Type.String({ description: 'Protocol of the expected connection.' }),
    zone: Type.Number(),
    expected: TupleSchema,
    // The bits of `expected` that count.
    mask: TupleSchema,
    master: Type.Intersect([Type.Object({ protocol: Type.String() }), TupleSchema], {
      description: 'The master connection.',
    }),
    helper: Nullable(Type.String()),
    class: Type.Number({ description: "Number of the helper's policy." }),
    // `PERMANENT`, `INACTIVE`, `USERSPACE`.
    flags: Type.Array(Type.String()),
    timeoutSeconds: Type.Number({ description: 'Remaining timeout when it was captured.' }),
    node: Nullable(Type.String()),
  },
  { $id: 'Expectation' },
);
