import { isIP } from 'node:net';
import { parsePrefix } from '../../base/address.ts';
import type { PathStatus } from './findings.ts';
import type { LinkIdentity } from './layout.ts';
import type { Route, RouteQuery, RouteResult } from './network.ts';
import type { Noise } from './silence.ts';
import type { Origin, Part } from './takeovers.ts';

/** An interface of the active node, and the neighbors that every firewall probes there. */
export interface PlannedLink extends LinkIdentity {
  readonly gateways: readonly string[];
  readonly hosts: readonly string[];
}

/** One direction of a flow, and how the active node routes it. */
export interface Leg {
  readonly query: RouteQuery;
  readonly result: RouteResult;
  /** The route comes with a VIP, or with one of keepalived's rules. */
  readonly comesWith: 'vip' | 'rule' | null;
  /** How the active node got the interface, and the route with its ip rules. Absent if there is no route. */
  readonly linkOrigin?: Origin;
  readonly parts?: readonly Part[];
  /** The route that it took until lately. */
  readonly former?: Route;
}

export interface MeasuredPath {
  readonly id: number;
  readonly legs: readonly [Leg, Leg];
}

/** The part of a firewall's state that rarely changes. */
export interface Summary {
  readonly status: PathStatus;
  /** Only from the active node. */
  readonly plan: readonly PlannedLink[] | null;
  /** For each link of the plan: 2 if neighbors reply there, and otherwise less. */
  readonly hearing: readonly number[];
  /** Each address of the firewall, with its MAC address. */
  readonly macs: readonly (readonly [address: string, mac: string])[];
}

/** Asks the other firewalls to probe neighbors that do not reply to the sender. */
export interface ProbeRequest {
  readonly id: string;
  /** Of the sender's probes. */
  readonly round: number;
  readonly link: LinkIdentity;
  readonly neighbors: readonly string[];
}

export interface Evidence extends Pick<ProbeRequest, 'id' | 'round'> {
  /** Whether one of them has replied since the last answer. */
  readonly hasReply: boolean;
  readonly noise?: Noise;
  /** From a firewall that must not probe there: when it last received a probe of the other one. 0 for this round. */
  readonly overheardAgoMs?: number;
}

export type PathMessage =
  | {
      readonly kind: 'state';
      readonly version: string;
      /** The version of the receiver's summary that the sender has. */
      readonly knows: string;
      /** null if the receiver has it. */
      readonly summary: Summary | null;
      readonly wantsPaths: boolean;
      /** Its checks have no failure and no open question, and its keepalived runs. */
      readonly isSound: boolean;
    }
  // These are the names that release 0.6.0 reads.
  | { readonly kind: 'doubts'; readonly doubts: readonly ProbeRequest[] }
  | { readonly kind: 'evidence'; readonly evidence: readonly Evidence[] }
  | { readonly kind: 'paths'; readonly paths: readonly MeasuredPath[]; readonly isWhole: boolean }
  | {
      readonly kind: 'routes';
      /** The paths that the sender routes worse than the active node, and those that it routes better. */
      readonly worse: readonly number[];
      readonly better: readonly number[];
    };

/** Of every list in a message. */
const itemsMax = 8_192;

type Check = (value: unknown) => boolean;

const flag: Check = (it) => typeof it === 'boolean';
const count: Check = (it) => Number.isSafeInteger(it) && (it as number) >= 0;
/** It is printed on terminals. */
const text: Check = (it) => typeof it === 'string' && /^\P{Cc}{0,500}$/u.test(it);
const address: Check = (it) => typeof it === 'string' && isIP(it) !== 0;
/** It throws for a wrong one. */
const network: Check = (it) => typeof it === 'string' && parsePrefix(it).bits >= 0;

function oneOf(...values: readonly unknown[]): Check {
  return (it) => values.includes(it);
}

function orNull(check: Check): Check {
  return (it) => it === null || check(it);
}

function optional(check: Check): Check {
  return (it) => it === undefined || check(it);
}

function list(check: Check, min = 0, max = itemsMax): Check {
  return (it) => Array.isArray(it) && it.length >= min && it.length <= max && it.every(check);
}

function fields(checks: Readonly<Record<string, Check>>): Check {
  const entries = Object.entries(checks);
  return (it) =>
    it instanceof Object && entries.every(([key, check]) => check(Reflect.get(it, key)));
}

const identity = { name: text, networks: list(network), vips: list(address) };
const route = fields({
  network,
  table: count,
  origin: text,
  hops: list(fields({ link: text, gateway: orNull(address) }), 1),
  mtu: count,
});
const leg = fields({
  query: fields({
    source: address,
    destination: address,
    link: orNull(text),
    mark: count,
    protocol: count,
    sourcePort: count,
    destinationPort: count,
  }),
  result: (it) => text(it) || route(it),
  comesWith: orNull(text),
  linkOrigin: optional(text),
  parts: optional(list(fields({ name: text, origin: text }))),
  former: optional(route),
});
const finding = fields({
  state: oneOf('fails', 'untested'),
  subject: oneOf('interface', 'gateway', 'route', 'mtu'),
  interface: text,
  network: orNull(network),
  message: text,
});
const interfaceStatus = fields({
  name: text,
  state: oneOf('works', 'fails', 'untested'),
  networks: optional(identity.networks),
  vips: optional(identity.vips),
  up: optional(flag),
});
const summary = fields({
  status: fields({
    interfaces: list(interfaceStatus),
    findings: list(finding),
  }),
  plan: orNull(list(fields({ ...identity, gateways: list(address), hosts: list(address) }))),
  hearing: list(count),
  macs: list(list(text, 2, 2)),
});
const request = fields({
  id: text,
  round: count,
  link: fields(identity),
  neighbors: list(address, 1, 64),
});
const evidence = fields({
  id: text,
  round: count,
  hasReply: flag,
  noise: optional(fields({ rounds: count, ms: count })),
  overheardAgoMs: optional(count),
});
const shapes = new Map<PathMessage['kind'], Check>([
  [
    'state',
    fields({
      version: text,
      knows: text,
      summary: orNull(summary),
      wantsPaths: flag,
      isSound: flag,
    }),
  ],
  ['doubts', fields({ doubts: list(request) })],
  ['evidence', fields({ evidence: list(evidence) })],
  ['paths', fields({ paths: list(fields({ id: count, legs: list(leg, 2, 2) })), isWhole: flag })],
  ['routes', fields({ worse: list(count), better: list(count) })],
]);

export function encodePathMessage(message: PathMessage): Uint8Array {
  return Buffer.from(JSON.stringify(message));
}

/** null if it is malformed, or of a kind that only a newer release has. */
export function decodePathMessage(bytes: Uint8Array): PathMessage | null {
  try {
    const message = JSON.parse(Buffer.from(bytes).toString());
    return shapes.get(message.kind)?.(message) ? message : null;
  } catch {
    return null;
  }
}
