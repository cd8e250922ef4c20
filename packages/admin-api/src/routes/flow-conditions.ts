import { isIP } from 'node:net';
import { protocolNames, stateNames } from '@raftwall/netlink/constants';
import { compileQuery, type FlowQuery } from '@raftwall/replicator';
import { type TInteger, type TOptional, type TString, Type } from '@sinclair/typebox';
import { ProblemError } from '../problem.ts';

const uint16 = (description: string): TOptional<TInteger> =>
  Type.Optional(Type.Integer({ minimum: 0, maximum: 65_535, description }));
const word = (description: string): TOptional<TString> =>
  Type.Optional(Type.String({ minLength: 1, maxLength: 32, description }));
const prefix = (of: string): TOptional<TString> =>
  Type.Optional(Type.String({ maxLength: 64, description: `${of}: address or CIDR prefix.` }));

/** The filters of every route that selects flows. */
export const conditions = {
  proto: word('Protocol: a name such as tcp, or a number.'),
  src: prefix('Original source'),
  dst: prefix('Original destination'),
  sport: uint16('Original source port.'),
  dport: uint16('Original destination port.'),
  replySrc: prefix('Reply source'),
  replyDst: prefix('Reply destination'),
  replySport: uint16('Reply source port.'),
  replyDport: uint16('Reply destination port.'),
  natAddress: prefix('Source after SNAT, or destination before DNAT'),
  natPort: uint16('Source port after SNAT, or destination port before DNAT.'),
  state: word('TCP, SCTP or DCCP state, such as ESTABLISHED.'),
  zone: uint16('Conntrack zone.'),
  mark: Type.Optional(
    Type.Integer({ minimum: 0, maximum: 0xffff_ffff, description: 'Conntrack mark.' }),
  ),
};

/** For the routes that only read. */
export const searchConditions = {
  ...conditions,
  endpoints: Type.Optional(
    Type.String({
      maxLength: 256,
      description:
        'Addresses, prefixes, ports or `ADDRESS:PORT` (IPv6 in brackets), separated by commas. Each must match a source or destination, before or after NAT.',
    }),
  ),
};

/** @throws {ProblemError} If a filter has an invalid address, prefix, protocol or state. */
export function checkConditions(query: FlowQuery): void {
  for (const name of ['src', 'dst', 'replySrc', 'replyDst', 'natAddress'] as const) {
    checkPrefix(name, query[name]);
  }
  for (const endpoint of query.endpoints?.split(',') ?? []) checkEndpoint(endpoint);
  checkNames(query);
}

function checkEndpoint(text: string): void {
  try {
    compileQuery({ endpoints: text });
  } catch {
    throw new ProblemError(
      'bad-request',
      `querystring/endpoints must be addresses, prefixes, ports or ADDRESS:PORT, not ${JSON.stringify(text)}`,
    );
  }
}

function checkPrefix(name: string, text: string | undefined): void {
  if (text === undefined) return;
  const match = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text);
  const version = isIP(match?.[1] ?? '');
  const bits = match?.[2] === undefined ? 0 : Number(match[2]);
  if (version !== 0 && bits <= (version === 4 ? 32 : 128)) return;
  throw new ProblemError(
    'bad-request',
    `querystring/${name} must be an address or a prefix such as 10.0.0.0/8, not ${JSON.stringify(text)}`,
  );
}

/** A mistyped name would match nothing, which reads as "there is no such connection". */
function checkNames({ proto, state }: FlowQuery): void {
  const refuse = (name: string, text: string, allowed: string): never => {
    const detail = `querystring/${name} must be one of ${allowed}, not ${JSON.stringify(text)}`;
    throw new ProblemError('bad-request', detail);
  };
  const protocols = Object.values(protocolNames);
  if (proto !== undefined && !/^\d+$/.test(proto) && !protocols.includes(proto.toLowerCase())) {
    refuse('proto', proto, `${protocols.join(', ')} or a number, such as 50 for ESP`);
  }
  if (state !== undefined && !stateNames.includes(state.toUpperCase())) {
    refuse('state', state, stateNames.join(', '));
  }
}
