export type ControlProtocol = 'ICMPv6' | 'BGP' | 'OSPF' | 'BFD' | 'GRE' | 'ESP' | 'IKE';

export type PacketField = 'family' | 'protocol' | 'port' | 'type' | 'state';

/** A packet to or from the firewall itself, on which forwarded traffic depends. */
export interface ControlPacket {
  /** Members exchange it, so it must not change. */
  readonly name: string;
  readonly protocol: ControlProtocol;
  readonly version: 4 | 6;
  /** The words that the tools print for each value. A number comes first. */
  readonly fields: Readonly<Record<PacketField, readonly string[]>>;
}

const tcp = ['6', 'tcp'];
const udp = ['17', 'udp'];
const icmpv6 = { protocol: ['58', 'ipv6-icmp', 'icmpv6'], state: ['untracked'] };

const kinds: readonly (readonly [ControlProtocol, string, Partial<ControlPacket['fields']>])[] = [
  ['ICMPv6', 'neighbor solicitations', { ...icmpv6, type: ['135', 'nd-neighbor-solicit'] }],
  ['ICMPv6', 'neighbor advertisements', { ...icmpv6, type: ['136', 'nd-neighbor-advert'] }],
  ['BGP', 'TCP port 179', { protocol: tcp, port: ['179'] }],
  ['OSPF', 'protocol 89', { protocol: ['89', 'ospf', 'ospfigp'] }],
  ['BFD', 'UDP port 3784', { protocol: udp, port: ['3784'] }],
  ['BFD', 'UDP port 4784', { protocol: udp, port: ['4784'] }],
  ['GRE', 'protocol 47', { protocol: ['47', 'gre'] }],
  ['ESP', 'protocol 50', { protocol: ['50', 'esp'] }],
  ['IKE', 'UDP port 500', { protocol: udp, port: ['500'] }],
  ['IKE', 'UDP port 4500', { protocol: udp, port: ['4500'] }],
];

export const controlPackets: readonly ControlPacket[] = kinds.flatMap(([protocol, text, fields]) =>
  (protocol === 'ICMPv6' ? ([6] as const) : ([4, 6] as const)).map((version) => ({
    name: `${protocol} (IPv${version}, ${text})`,
    protocol,
    version,
    fields: {
      family: version === 4 ? ['ipv4', 'ip'] : ['ipv6', 'ip6'],
      protocol: [],
      port: [],
      type: [],
      state: ['new'],
      ...fields,
    },
  })),
);
