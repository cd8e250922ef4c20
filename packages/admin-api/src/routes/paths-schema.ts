import { Type } from '@sinclair/typebox';

const InterfaceSchema = Type.Object({
  name: Type.String(),
  state: Type.Union([Type.Literal('works'), Type.Literal('fails'), Type.Literal('untested')], {
    description: 'The worst result of the interface and its routes.',
  }),
  networks: Type.Optional(Type.Array(Type.String(), { description: 'As ADDRESS/LENGTH.' })),
  vips: Type.Optional(Type.Array(Type.String(), { description: 'The VIPs that it has now.' })),
  up: Type.Optional(Type.Boolean({ description: 'It is up, and has a carrier.' })),
});

const FindingSchema = Type.Object({
  state: Type.Union([Type.Literal('fails'), Type.Literal('untested')]),
  subject: Type.Union([
    Type.Literal('interface'),
    Type.Literal('gateway'),
    Type.Literal('route'),
    Type.Literal('mtu'),
  ]),
  interface: Type.String(),
  network: Type.Union([Type.String(), Type.Null()], {
    description: 'The destination of a route, as ADDRESS/LENGTH.',
  }),
  rejected: Type.Optional(
    Type.Boolean({ description: 'The kernel rejects the packets, as rp_filter does.' }),
  ),
  message: Type.String(),
});

export const PathsField = Type.Optional(
  Type.Object(
    {
      interfaces: Type.Array(InterfaceSchema, {
        description: 'Those with a VIP or with forwarded sessions.',
      }),
      findings: Type.Array(FindingSchema, {
        description: 'At most 16 places that fail or are untested, the failures first.',
      }),
    },
    {
      description:
        'The checks of its interfaces and routes. Absent if it is unreachable, or if it or this node runs none.',
    },
  ),
);
