import { isIPv4 } from 'node:net';
import type { AddressMonitor } from '@raftwall/netlink';
import { AF_INET, AF_INET6 } from '@raftwall/netlink/constants';
import { NeighborSocket } from '@raftwall/netlink/internal';
import type { Logger } from '@raftwall/replicator';
import { addressBytes, macBytes } from './address-bytes.ts';

/** Sends a gratuitous ARP or a neighbor advertisement for each of the VIPs that this firewall has now. */
export function announceAddresses(
  monitor: Pick<AddressMonitor, 'links' | 'current'>,
  vips: readonly string[],
  logger: Logger,
): void {
  const macs = new Map(monitor.links().map(({ index, mac }) => [index, mac]));
  const held = monitor.current().filter(({ address }) => vips.includes(address));
  for (const family of [AF_INET, AF_INET6]) {
    const own = held.filter(({ address }) => isIPv4(address) === (family === AF_INET));
    if (own.length === 0) continue;
    let socket: NeighborSocket | undefined;
    try {
      socket = new NeighborSocket(family);
      for (const { address, interfaceIndex } of own) {
        const mac = macs.get(interfaceIndex);
        if (mac) socket.announce(interfaceIndex, macBytes(mac), addressBytes(address));
      }
    } catch (err) {
      logger.warn({ err }, 'Could not announce the VIPs again');
    } finally {
      socket?.close();
    }
  }
}
