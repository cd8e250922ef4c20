import { isIPv4 } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { AddressMonitor, AF_INET } from '@raftwall/netlink';
import { NeighborSocket } from '@raftwall/netlink/internal';

const probeCount = 3;
const probeMs = 200;

/**
 * Sends ARP probes (RFC 5227) for an address of this machine. A second machine with a member's address takes that member's packets,
 * so the others would find the member silent. For IPv6, the kernel has done this check before it used the address.
 *
 * @returns The MAC address of another machine that has the address. Null if none answers, or if this process may not send probes.
 */
export async function otherOwnerOf(address: string): Promise<string | null> {
  if (!isIPv4(address)) return null;
  const monitor = new AddressMonitor({}, { onChange: () => undefined, onFailure: () => undefined });
  const [links, addresses] = [monitor.links(), monitor.current()];
  await monitor.stop();
  const index = addresses.find((it) => it.address === address)?.interfaceIndex;
  const link = links.find((it) => it.index === index);
  const socket = link?.hasNeighbors && link.mac ? openSocket() : null;
  if (!link?.mac || socket === null) return null;
  const request = {
    interfaceIndex: link.index,
    sourceMac: Buffer.from(link.mac.replaceAll(':', ''), 'hex'),
    source: new Uint8Array(4),
    neighbor: Uint8Array.from(address.split('.'), Number),
    neighborMac: null,
    isForAll: true,
  };
  let owner: string | null = null;
  const onReply = (_index: number, replier: string, mac: string): void => {
    if (replier === address && links.every((it) => it.mac !== mac)) owner = mac;
  };
  try {
    for (let probes = 0; probes < probeCount; probes += 1) {
      socket.send(request);
      await sleep(probeMs);
      socket.receive({ onReply, onRequest: () => undefined });
    }
  } finally {
    socket.close();
  }
  return owner;
}

/** A witness may run without CAP_NET_RAW. */
function openSocket(): NeighborSocket | null {
  try {
    return new NeighborSocket(AF_INET);
  } catch (error) {
    if ((error as { errnoName?: string }).errnoName === 'EPERM') return null;
    throw error;
  }
}
