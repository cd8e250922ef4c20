import { Type } from '@sinclair/typebox';

/** `sport` and `dport` are absent for protocols without ports; GRE has its keys there. */
export const TupleSchema = Type.Object({
  src: Type.String(),
  dst: Type.String(),
  sport: Type.Optional(Type.Number()),
  dport: Type.Optional(Type.Number()),
  icmpType: Type.Optional(Type.Number()),
  icmpCode: Type.Optional(Type.Number()),
  icmpId: Type.Optional(Type.Number()),
  zone: Type.Optional(
    Type.Number({
      description: 'Zone of this direction, if it has its own.',
    }),
  ),
});

/** The packed key in hex digits: 32 for IPv4, and 80 for IPv6. */
export const KeySchema = Type.String({
  pattern: '^([0-9a-f]{32}|[0-9a-f]{80})$',
  description: 'Identifies the flow on every member.',
});

export const FlowSchema = Type.Object(
  {
    key: KeySchema,
    family: Type.Union([Type.Literal('ipv4'), Type.Literal('ipv6')]),
    protocol: Type.String({ description: 'Name in lower case, or the number.' }),
    zone: Type.Number(),
    original: TupleSchema,
    reply: TupleSchema,
    // The state of a TCP, SCTP or DCCP connection, in the kernel's spelling (`ESTABLISHED`).
    state: Type.Union([Type.String(), Type.Null()]),
    // The names of the status bits in the kernel's order, such as `SEEN_REPLY`.
    status: Type.Array(Type.String()),
    timeoutSeconds: Type.Number(),
    mark: Type.Number(),
    helper: Type.Optional(Type.String({ description: 'Conntrack helper, such as ftp.' })),
    labels: Type.Optional(
      Type.Array(Type.Number(), { description: 'Bits of the connection label, from 0 to 127.' }),
    ),
    // The active node of the flow's traffic group.
    node: Type.Union([Type.String(), Type.Null()]),
  },
  { $id: 'Flow' },
);
