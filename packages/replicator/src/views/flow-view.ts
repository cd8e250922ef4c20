import {
  FLOW_KEY_BYTES_MAX,
  FlowAttribute,
  type FlowFields,
  type FlowKeyFields,
  writeFlowKey,
} from '@raftwall/flow-table';
import {
  AF_INET,
  dccpStateNames,
  Protocol,
  portProtocols,
  protocolNames,
  sctpStateNames,
  statusNames,
  tcpStateNames,
} from '@raftwall/netlink/constants';
import { formatAddress, parsePrefix, prefixContains } from '../base/address.ts';
import { type Endpoint, parseEndpoint } from '../replication/flows/endpoint.ts';
import type { FlowQuery, FlowView, TupleView } from './admin-port.ts';

/** A flow as people and scripts read it. `node` is the node whose kernel is the truth. */
export function viewFlow(flow: FlowFields, node: string | null): FlowView {
  const view: FlowView = {
    key: keyText(flow),
    family: flow.family === AF_INET ? 'ipv4' : 'ipv6',
    protocol: protocolName(flow.protocol),
    zone: flow.zone,
    original: viewTuple(flow, flow.originalSource, flow.originalDestination, flow.originalL4),
    reply: viewTuple(flow, flow.replySource, flow.replyDestination, flow.replyL4),
    state: stateName(flow),
    status: statusOf(flow.status),
    timeoutSeconds: flow.timeoutSeconds,
    mark: markOf(flow),
    node,
  };
  return flow.attributes & rareAttributes ? withRareAttributes(view, flow) : view;
}

const rareAttributes = FlowAttribute.zoneDirection | FlowAttribute.helper | FlowAttribute.labels;

function withRareAttributes(view: FlowView, flow: FlowFields): FlowView {
  const { attributes, zoneDirection, zone, replyZone } = flow;
  const direction = attributes & FlowAttribute.zoneDirection ? zoneDirection : 0;
  const labels = attributes & FlowAttribute.labels ? labelsOf(flow.labels) : [];
  return {
    ...view,
    original: direction === 1 ? { ...view.original, zone } : view.original,
    reply: direction === 2 ? { ...view.reply, zone: replyZone } : view.reply,
    ...(attributes & FlowAttribute.helper && flow.helper !== '' ? { helper: flow.helper } : {}),
    ...(labels.length > 0 ? { labels } : {}),
  };
}

/** Numbers of the bits that are set, as `ct label` of nft and connlabel.conf count them. */
function labelsOf(bytes: Uint8Array): readonly number[] {
  return Array.from({ length: 8 * bytes.length }, (_, bit) => bit).filter(
    (bit) => (bytes[bit >>> 3]! & (1 << (bit & 7))) !== 0,
  );
}

/** A table of any size has some ten of these: each is put into words once. */
const statuses = new Map<number, readonly string[]>();
const statusesMax = 1024;

function statusOf(bits: number): readonly string[] {
  const known = statuses.get(bits);
  if (known !== undefined) return known;
  if (statuses.size >= statusesMax) statuses.clear();
  const names = statusNames.filter((_, bit) => (bits & (1 << bit)) !== 0);
  statuses.set(bits, names);
  return names;
}

const keyBytes = Buffer.alloc(FLOW_KEY_BYTES_MAX);

/** The packed key of a flow in hex digits. */
function keyText(flow: FlowKeyFields): string {
  return keyBytes.toString('hex', 0, writeFlowKey(flow, keyBytes, 0));
}

/** Cells are used again: what has no bit set may be that of the flow before. */
function markOf({ attributes, mark }: FlowFields): number {
  return attributes & FlowAttribute.mark ? mark >>> 0 : 0;
}

/** As `conntrack -L` prints it, or the number. */
export function protocolName(protocol: number): string {
  return protocolNames[protocol] ?? String(protocol);
}

/** @param of family and protocol of the tuple */
export function viewTuple(
  { family, protocol }: Pick<FlowFields, 'family' | 'protocol'>,
  source: Uint8Array,
  destination: Uint8Array,
  l4: number,
): TupleView {
  const src = formatAddress(family, source);
  const dst = formatAddress(family, destination);
  if (portProtocols.has(protocol)) return { src, dst, sport: l4 >>> 16, dport: l4 & 0xffff };
  if (protocol !== Protocol.icmp && protocol !== Protocol.icmpv6) return { src, dst };
  return { src, dst, icmpType: (l4 >>> 8) & 0xff, icmpCode: l4 & 0xff, icmpId: l4 >>> 16 };
}

function stateName(flow: FlowFields): string | null {
  if (flow.attributes & FlowAttribute.tcp) return tcpStateNames[flow.tcpState] ?? 'NONE';
  if (flow.attributes & FlowAttribute.sctp) return sctpStateNames[flow.sctpState] ?? 'NONE';
  if (flow.attributes & FlowAttribute.dccp) return dccpStateNames[flow.dccpState] ?? 'NONE';
  return null;
}

/** Compiles a query once; the returned test makes nothing per flow. @throws {AddressFormatError} */
export function compileQuery(query: FlowQuery): (flow: FlowFields) => boolean {
  const tests: ((flow: FlowFields) => boolean)[] = [];
  const { proto, state, zone, mark, sport, dport } = query;
  if (proto !== undefined) {
    const name = /^\d+$/.test(proto) ? protocolName(Number(proto)) : proto.toLowerCase();
    tests.push((flow) => protocolName(flow.protocol) === name);
  }
  if (state !== undefined) tests.push((flow) => stateName(flow) === state.toUpperCase());
  if (zone !== undefined) tests.push((flow) => flow.zone === zone);
  if (mark !== undefined) tests.push((flow) => markOf(flow) === mark);
  if (sport !== undefined) tests.push((flow) => flow.originalL4 >>> 16 === sport);
  if (dport !== undefined) tests.push((flow) => (flow.originalL4 & 0xffff) === dport);
  if (query.src !== undefined) tests.push(within(query.src, (flow) => flow.originalSource));
  if (query.dst !== undefined) tests.push(within(query.dst, (flow) => flow.originalDestination));
  const { replySrc, replyDst, replySport, replyDport, natAddress, natPort } = query;
  if (replySrc !== undefined) tests.push(within(replySrc, (flow) => flow.replySource));
  if (replyDst !== undefined) tests.push(within(replyDst, (flow) => flow.replyDestination));
  if (replySport !== undefined) tests.push((flow) => sportOf(flow, flow.replyL4) === replySport);
  if (replyDport !== undefined) tests.push((flow) => dportOf(flow, flow.replyL4) === replyDport);
  if (natAddress !== undefined || natPort !== undefined) tests.push(natTo(natAddress, natPort));
  for (const text of query.endpoints?.split(',') ?? []) tests.push(atAnyEnd(parseEndpoint(text)));
  if (query.key !== undefined) tests.push((flow) => keyText(flow) === query.key);
  return (flow) => tests.every((test) => test(flow));
}

function endTest({
  prefix,
  port,
}: Endpoint): (flow: FlowFields, address: Uint8Array, port: number) => boolean {
  return (flow, address, itsPort) =>
    (port === null || itsPort === port) &&
    (prefix === null || (flow.family === prefix.family && prefixContains(prefix, address)));
}

function atAnyEnd(endpoint: Endpoint): (flow: FlowFields) => boolean {
  const matches = endTest(endpoint);
  return (flow) =>
    matches(flow, flow.originalSource, sportOf(flow, flow.originalL4)) ||
    matches(flow, flow.originalDestination, dportOf(flow, flow.originalL4)) ||
    matches(flow, flow.replySource, sportOf(flow, flow.replyL4)) ||
    matches(flow, flow.replyDestination, dportOf(flow, flow.replyL4));
}

/** Address and port must be those of one NAT, also where a flow has both SNAT and DNAT. */
function natTo(text: string | undefined, port: number | undefined): (flow: FlowFields) => boolean {
  const prefix = text === undefined ? null : parsePrefix(text);
  const matches = endTest({ prefix, port: port ?? null });
  return (flow) => {
    const { originalL4, replyL4, originalDestination, replyDestination } = flow;
    const snatPort = dportOf(flow, replyL4);
    const dnatPort = dportOf(flow, originalL4);
    const isSnat =
      snatPort !== sportOf(flow, originalL4) || differ(flow, replyDestination, flow.originalSource);
    const isDnat =
      dnatPort !== sportOf(flow, replyL4) || differ(flow, originalDestination, flow.replySource);
    return (
      (isSnat && matches(flow, replyDestination, snatPort)) ||
      (isDnat && matches(flow, originalDestination, dnatPort))
    );
  };
}

/** -1 for a protocol without ports. */
function sportOf({ protocol }: FlowFields, l4: number): number {
  return portProtocols.has(protocol) ? l4 >>> 16 : -1;
}

function dportOf({ protocol }: FlowFields, l4: number): number {
  return portProtocols.has(protocol) ? l4 & 0xffff : -1;
}

function differ({ family }: FlowFields, one: Uint8Array, other: Uint8Array): boolean {
  const bytes = family === AF_INET ? 4 : 16;
  for (let at = 0; at < bytes; at += 1) if (one[at] !== other[at]) return true;
  return false;
}

function within(
  text: string,
  end: (flow: FlowFields) => Uint8Array,
): (flow: FlowFields) => boolean {
  const prefix = parsePrefix(text);
  return (flow) => flow.family === prefix.family && prefixContains(prefix, end(flow));
}
