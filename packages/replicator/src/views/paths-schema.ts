import { Type } from '@sinclair/typebox';

/** It has only a name and a state if the firewall lacks the interface. */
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
  // A sentence that names the firewall and the place, without its full stop.
  message: Type.String(),
});

export const PathsSchema = Type.Object(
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
);
