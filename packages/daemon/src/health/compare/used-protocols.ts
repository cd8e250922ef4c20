import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { hasIpsecPolicies, listLinks } from '@raftwall/netlink/internal';
import type { ControlProtocol } from '../../rules/control-packets.ts';

/** The kernel creates these when it loads the module. */
const fallbackTunnel = /^(?:gre|gretap|ip6gre)0$/;

/** The routing and tunnel protocols that this firewall uses now. */
export async function usedProtocols(): Promise<ControlProtocol[]> {
  const tcp = await socketPorts('tcp');
  const udp = await socketPorts('udp');
  const raw = await socketPorts('raw');
  const hasIke = udp.has(500) || udp.has(4500);
  const uses: readonly (readonly [ControlProtocol, boolean])[] = [
    ['BGP', tcp.has(179)],
    ['OSPF', raw.has(89)],
    ['BFD', udp.has(3784) || udp.has(4784)],
    ['GRE', raw.has(47) || hasGreTunnel()],
    ['ESP', hasIke || hasIpsecPolicies()],
    ['IKE', hasIke],
  ];
  return uses.flatMap(([protocol, isUsed]) => (isUsed ? protocol : []));
}

function hasGreTunnel(): boolean {
  return listLinks().some(
    ({ kind, name, addresses }) =>
      kind.includes('gre') && (addresses.length > 0 || !fallbackTunnel.test(name)),
  );
}

/** The local ports. That of a raw socket is its protocol. */
async function socketPorts(kind: string): Promise<Set<number>> {
  const ports = new Set<number>();
  for (const file of [`/proc/net/${kind}`, `/proc/net/${kind}6`].filter((it) => existsSync(it))) {
    for (const [, port] of (await readFile(file, 'latin1')).matchAll(/^ *\d+: \w+:(\w+)/gm))
      ports.add(Number.parseInt(port!, 16));
  }
  return ports;
}
