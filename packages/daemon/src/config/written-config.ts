import { PROTOCOL_NUMBERS } from '@raftwall/netlink/constants';
import {
  ALL_PROTOCOLS,
  type CaptureFilter,
  type MarkMatch,
  TCP_STATE_NAMES,
} from './capture-options.ts';
import type { DaemonConfig, TrafficGroupOptions, VrrpOptions } from './options.ts';
import type { ReplicationRule } from './replication-options.ts';
import { placementText } from './virtual-address.ts';

const protocolNames = new Map<number, string>(
  Object.entries(PROTOCOL_NUMBERS).map(([name, number]) => [number, name]),
);

/** The configuration with the keys and values of its file: read again, it is the same. */
export function writtenConfig({
  cluster,
  node,
  api,
  vrrp,
  capture,
  replication,
  ...rest
}: DaemonConfig): object {
  const members = cluster.members.map(({ id, address, backupAddresses }) => ({
    id,
    address: address.text,
    backupAddresses: backupAddresses?.length ? backupAddresses.map((it) => it.text) : null,
  }));
  const { virtualAddressPlacements, ...keys } = cluster;
  const virtualAddresses = virtualAddressPlacements.map(placementText);
  return withoutNulls({
    cluster: { ...keys, members, timing: cluster.timing.name, virtualAddresses },
    node: { ...node, listen: node.listen.text },
    api: { ...api, listen: api.listen?.text ?? null },
    vrrp: vrrp === null ? null : writtenVrrp(vrrp),
    capture: { ...capture, filter: writtenFilter(capture.filter) },
    replication: replication && { ...replication, rules: replication.rules.map(writtenRule) },
    ...rest,
  });
}

function writtenVrrp({ groups, ...vrrp }: VrrpOptions): object {
  const written = groups.map(writtenGroup);
  const [first] = written;
  const isUnnamed = first?.name === 'default' && first.select === null;
  if (!isUnnamed) return { ...vrrp, groups: written };
  return { ...vrrp, instance: first.instance, trackFile: first.trackFile };
}

function writtenGroup({ instance: { kind, name }, ...group }: TrafficGroupOptions) {
  return { ...group, instance: kind === 'GROUP' ? { group: name } : { instance: name } };
}

function writtenFilter({ protocols, tcpStates, marks, ...filter }: CaptureFilter): object {
  return {
    ...filter,
    protocols: protocols.length === ALL_PROTOCOLS.length ? ['all'] : protocols.map(named),
    ignoreProtocols: filter.ignoreProtocols.map(named),
    tcpStates: tcpStates.map((state) => TCP_STATE_NAMES[state]),
    marks: marks.map(markText),
  };
}

function writtenRule({ match, ...rule }: ReplicationRule): object {
  const protocols = match.protocols.map(named);
  const ports = match.ports.map(({ first, last }) => (first === last ? first : `${first}-${last}`));
  const lists = Object.entries({ ...match, protocols, ports, marks: match.marks.map(markText) });
  return { match: Object.fromEntries(lists.filter(([, list]) => list.length > 0)), ...rule };
}

function named(protocol: number): string | number {
  return protocolNames.get(protocol) ?? protocol;
}

function markText({ value, mask }: MarkMatch): string {
  return `0x${value.toString(16)}/0x${mask.toString(16)}`;
}

/** A key that is not set does not stand in a file. */
function withoutNulls(value: unknown): object {
  return JSON.parse(JSON.stringify(value, (_, it) => (it === null ? undefined : it)));
}
