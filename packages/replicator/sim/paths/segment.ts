export const linkNames = ['lan', 'wan'] as const;
export type LinkName = (typeof linkNames)[number];

export const gatewayAddress = '192.168.1.65';

/** A gateway or a host. */
interface Station {
  readonly address: string;
  /** It is down or asleep. */
  isSilent: boolean;
  /** Of its replies. */
  lossRate: number;
  replyMs: number;
}

/** A firewall's switch port. It always has a carrier. */
export interface Port {
  readonly address: string;
  readonly mac: string;
  readonly hasPower: () => boolean;
  isBlocked: boolean;
  /** It reaches the stations, but no other firewall. */
  isIsolated: boolean;
  /** For the broadcasts of the other firewalls. */
  onRequest: (address: string) => void;
}

/** A network to which all firewalls are connected. */
interface Segment {
  readonly network: string;
  readonly stations: readonly Station[];
  readonly ports: Port[];
  /** Whether TCP sessions keep the firewall that forwards busy. */
  hasTraffic: boolean;
}

export type Segments = Readonly<Record<LinkName, Segment>>;

/** The clients are on the LAN, and their server is behind the gateway. */
export function newSegments(): Segments {
  const segment = (network: string, addresses: readonly string[]): Segment => ({
    network,
    stations: addresses.map((address) => ({ address, isSilent: false, lossRate: 0, replyMs: 1 })),
    ports: [],
    hasTraffic: false,
  });
  return {
    lan: segment('192.168.10.0/24', ['192.168.10.1', '192.168.10.2']),
    wan: segment('192.168.1.64/26', [gatewayAddress]),
  };
}

export function areConnected(...ports: readonly Port[]): boolean {
  return ports.every((it) => it.hasPower() && !it.isBlocked && !it.isIsolated);
}
