import { createSocket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { FlowProbe } from '@raftwall/replicator';
import { overlap, parsePrefix } from '../config/ip.ts';

export interface UdpProbeOptions {
  /** Addresses that move between the members. */
  readonly virtualAddresses: readonly string[];
  /** Time between two packets. */
  readonly intervalMs: number;
  /** Nothing listens there: who has the address answers that the port is unreachable. */
  readonly port: number;
}

export const udpProbeDefaults = { intervalMs: 5, port: 9 } as const;

/** A flow of UDP from this node's own address to a virtual one, which needs no capability and no service on any member. */
export class UdpProbe implements FlowProbe {
  readonly #options: UdpProbeOptions;

  constructor(options: UdpProbeOptions) {
    this.#options = options;
  }

  start(address: string, onAnswer: (isOwn: boolean) => void): (() => void) | null {
    const source = ownAddressNear(address, this.#options.virtualAddresses);
    if (source === null) return null;
    const { port, intervalMs } = this.#options;
    const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
    let isOwn = true;
    let timer: NodeJS.Timeout | null = null;
    const onResult = (error: Error | null): void => {
      if ((error as NodeJS.ErrnoException | null)?.code === 'ECONNREFUSED') onAnswer(isOwn);
    };
    socket.on('error', onResult);
    socket.on('connect', () => {
      timer = setInterval(() => {
        isOwn = hasAddress(address);
        socket.send('raftwall drill', onResult);
      }, intervalMs);
    });
    socket.bind(0, source, () => socket.connect(port, address));
    return () => {
      if (timer !== null) clearInterval(timer);
      socket.close();
    };
  }
}

function hasAddress(address: string): boolean {
  return Object.values(networkInterfaces()).some((all) =>
    all?.some((it) => it.address === address),
  );
}

/** An own address in the network of the virtual one; null if there is none. */
function ownAddressNear(virtual: string, virtualAddresses: readonly string[]): string | null {
  const wanted = parsePrefix(virtual);
  if (wanted === null) return null;
  for (const { address, cidr } of Object.values(networkInterfaces()).flatMap((all) => all ?? [])) {
    const network = cidr === null ? null : parsePrefix(cidr);
    const isNear = network !== null && overlap(network, wanted);
    if (isNear && !virtualAddresses.includes(address)) return address;
  }
  return null;
}
