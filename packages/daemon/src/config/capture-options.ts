import { PROTOCOL_NUMBERS, tcpStateNames } from '@raftwall/netlink/constants';
import { defaulted, describe, list, mapping, type Reader, textOf } from './field.ts';
import { nearest } from './nearest.ts';
import { ipPrefix } from './net-fields.ts';
import { integer, numberOf, oneOf } from './scalar-fields.ts';

type ProtocolName = keyof typeof PROTOCOL_NUMBERS;
type TcpStateName = Lowercase<(typeof tcpStateNames)[number]>;

/** A mark matches if it equals `value` in the bits of `mask`. */
export interface MarkMatch {
  readonly value: number;
  readonly mask: number;
}

/** What is replicated at all, before the domain of rule K1. */
export interface CaptureFilter {
  /** IP protocol numbers, 0 to 255. */
  readonly protocols: readonly number[];
  /** IP protocol numbers that are not replicated although `protocols` has them. */
  readonly ignoreProtocols: readonly number[];
  /** Flows that touch one of these prefixes in either tuple are left alone; canonical text. */
  readonly ignoreAddresses: readonly string[];
  /** Flows whose original source or reply source is in one of these prefixes are not replicated; canonical text. */
  readonly ignoreEndpoints: readonly string[];
  /** Only flows that touch one of these prefixes in either tuple; canonical text; empty: all. */
  readonly addresses: readonly string[];
  /** Only flows in one of these conntrack zones; empty: all. */
  readonly zones: readonly number[];
  /** TCP flows are replicated from one of these states on (enum tcp_conntrack); empty: from any. */
  readonly tcpStates: readonly number[];
  /** Flows are replicated once their mark matches one of these; empty: with any mark. */
  readonly marks: readonly MarkMatch[];
}

export interface CaptureOptions {
  /** From when on a flow is replicated (rule K4). */
  readonly admit: 'replied' | 'assured' | 'all';
  readonly filter: CaptureFilter;
  /** How long a delete that a lost address may have caused is held back (rule K6). */
  readonly destroyHoldMs: number;
  /** The pause between two reads of kernel events. */
  readonly gatherMs?: number;
  /** What a delete by another program on the active node means (rule K16). */
  readonly foreignDeletes: 'replicate' | 'restore';
}

export const GATHER_MS_DEFAULT = 3;

/** As many as a kernel filter may name (`FILTER_VALUES_MAX` of `@raftwall/netlink`). */
const protocolsMax = 200;
const zonesMax = 200;
const protocolNames = Object.keys(PROTOCOL_NUMBERS) as ProtocolName[];

/** A protocol by its name, or by its number. */
export const protocol: Reader<number> = {
  allowed: `${protocolNames.join(', ')} or a protocol number from 0 to 255`,
  read(value, at, faults) {
    const number = numberOf(value);
    if (Number.isInteger(number) && number >= 0 && number <= 255) return number;
    const name = protocolNames.find((known) => known === textOf(value).toLowerCase());
    if (name !== undefined) return PROTOCOL_NUMBERS[name];
    const guess = typeof value === 'string' ? nearest(value, protocolNames) : null;
    const hint = guess === null ? '' : `, did you mean ${guess}?`;
    faults.add(at, `is ${describe(value)}${hint}`, protocol.allowed);
    return undefined;
  },
};

/** Every IP protocol number. */
export const ALL_PROTOCOLS: readonly number[] = Array.from({ length: 256 }, (_, number) => number);

const protocolList = list(protocol, { min: 1, max: protocolsMax });

const protocolsOrAll: Reader<readonly number[]> = {
  allowed: `all, or ${protocolList.allowed}`,
  read(value, at, faults) {
    const isAll = [value].flat().some((item) => String(item).toLowerCase() === 'all');
    return isAll ? ALL_PROTOCOLS : protocolList.read(value, at, faults);
  },
};

/** The numbers of the protocols that are replicated. */
export function replicatedProtocols({ protocols, ignoreProtocols }: CaptureFilter): number[] {
  return protocols.filter((number) => !ignoreProtocols.includes(number));
}

/** enum tcp_conntrack, by number, as the configuration spells it. */
export const TCP_STATE_NAMES: readonly TcpStateName[] = tcpStateNames.map(
  (name) => name.toLowerCase() as TcpStateName,
);

const tcpStateName = oneOf(TCP_STATE_NAMES);

const tcpState: Reader<number> = {
  allowed: tcpStateName.allowed,
  read(value, at, faults) {
    const name = tcpStateName.read(value, at, faults);
    return name === undefined ? undefined : TCP_STATE_NAMES.indexOf(name);
  },
};

/** `VALUE/MASK` as iptables and conntrack write it, or a value alone, which then counts as a whole. */
export const markMatch: Reader<MarkMatch> = {
  allowed: 'a mark such as 7, 0x10 or 0x10/0xf0, each number up to 0xffffffff',
  read(value, at, faults) {
    const number = numberOf(value);
    const match = markPattern.exec(Number.isNaN(number) ? textOf(value) : String(number));
    const [wanted, mask] = [Number(match?.[1]), Number(match?.[2] ?? 0xffffffff)];
    if (match !== null && wanted <= 0xffffffff && mask <= 0xffffffff)
      return { value: wanted, mask };
    faults.add(at, `is ${describe(value)}`, markMatch.allowed);
    return undefined;
  },
};

const markPattern = /^(0x[0-9a-f]{1,8}|\d{1,10})(?:\/(0x[0-9a-f]{1,8}|\d{1,10}))?$/i;

/** What the filter is without a word in the file. */
export const CAPTURE_FILTER_DEFAULTS = Object.freeze({
  protocols: ['all'],
  ignoreAddresses: [
    '127.0.0.0/8',
    '::1/128',
    '169.254.0.0/16',
    'fe80::/10',
    '224.0.0.0/4',
    'ff00::/8',
    '255.255.255.255/32',
  ],
} as const);

/** Keys of `capture.filter`. */
const filterFields = {
  protocols: defaulted(
    'Protocols that are replicated.',
    protocolsOrAll,
    CAPTURE_FILTER_DEFAULTS.protocols,
  ),
  ignoreProtocols: defaulted(
    'Protocols that are not replicated.',
    list(protocol, { min: 0, max: protocolsMax }),
    [],
  ),
  ignoreAddresses: defaulted(
    'A flow is not replicated if any of its addresses, NAT addresses included, is in one of these prefixes.',
    list(ipPrefix, { min: 0, max: 1024 }),
    CAPTURE_FILTER_DEFAULTS.ignoreAddresses,
  ),
  ignoreEndpoints: defaulted(
    "A flow is not replicated if its client or its server is in one of these prefixes. NAT addresses do not count, as in conntrackd's `Address Ignore`.",
    list(ipPrefix, { min: 0, max: 1024 }),
    [],
  ),
  addresses: defaulted(
    'Replicate only flows that have an address in one of these prefixes, before or after NAT. Empty means all.',
    list(ipPrefix, { min: 0, max: 1024 }),
    [],
  ),
  zones: defaulted(
    'Replicate only flows in these conntrack zones. Empty means all.',
    list(integer(0, 65_535), { min: 0, max: zonesMax }),
    [],
  ),
  tcpStates: defaulted(
    'Replicate a TCP flow once it reaches one of these states. Empty means any state.',
    list(tcpState, { min: 0, max: TCP_STATE_NAMES.length }),
    [],
  ),
  marks: defaulted(
    'Replicate a flow once its mark matches one of these, VALUE or VALUE/MASK. Empty means any mark.',
    list(markMatch, { min: 0, max: 64 }),
    [],
  ),
};

/** Keys of `capture`. */
export const captureFields = {
  admit: defaulted(
    'When replication of a flow starts: at its first reply, when it is ASSURED, or at once.',
    oneOf(['replied', 'assured', 'all']),
    'replied',
  ),
  filter: defaulted('The replication filter.', mapping(filterFields), {}),
  destroyHoldMs: defaulted(
    'The kernel deletes masqueraded flows when their VIP leaves. raftwalld waits this long before it replicates a delete that may have this cause, so that the next MASTER keeps the flow. It waits at least three VRRP advert intervals.',
    integer(0, 60_000, 'milliseconds'),
    1000,
  ),
  gatherMs: defaulted(
    'How long to gather kernel events between two reads. A higher value saves CPU, but a crash can lose the connections that opened within that time. It applies if any flow has the mode `async`. Each firewall may have its own value.',
    integer(1, 100, 'milliseconds'),
    GATHER_MS_DEFAULT,
  ),
  foreignDeletes: defaulted(
    'How to handle a flow that another program deletes on the active node: `replicate` the delete, or `restore` the flow.',
    oneOf(['replicate', 'restore']),
    'replicate',
  ),
};
