import { plan, type Topology } from '@raftwall/lab';
import { type ConntrackEntry, Protocol } from '@raftwall/netlink';

/** Each client port sends one query to each server port. */
export const ports = { firstClient: 20_000, firstServer: 10_000, servers: 128 } as const;

/** `bind` opens the client's sockets. `send` is answered when it begins. */
export type DatagramRequest =
  | { readonly kind: 'bind'; readonly flows: number }
  | { readonly kind: 'send'; readonly host: string; readonly perSecond: number };

/** Host B's kernel answers the queries, and host A's discards the answers. Processes for that would take the daemons' cores. */
export async function answerInKernel({ hostA, hostB }: Topology): Promise<void> {
  const ingress = 'type filter hook ingress device eth0 priority 0';
  const back = `ip saddr set ${plan.hostB} ip daddr set ${plan.virtualRight} fwd ip to ${plan.virtualRight} device eth0`;
  const servers = Array.from({ length: ports.servers }, (_, at) => ports.firstServer + at);
  // nftables cannot swap two fields, so each port has its own chain.
  const chains = servers.map(
    (port) => `chain p${port} { udp dport set udp sport udp sport set ${port} ${back}; };`,
  );
  const jumps = servers.map((port) => `${port}: goto p${port}`);
  await hostB.exec('nft', [
    `table netdev bench { ${chains.join(' ')} chain queries { ${ingress}; udp dport vmap { ${jumps.join(', ')} }; }; }`,
  ]);
  await hostA.exec('nft', [
    `table netdev bench { chain answers { ${ingress}; meta l4proto udp drop; }; }`,
  ]);
}

/** The number of the query that made this entry, or -1. */
export function queryNumber({ protocol, originalL4 }: ConntrackEntry): number {
  const client = (originalL4 >>> 16) - ports.firstClient;
  const server = (originalL4 & 0xffff) - ports.firstServer;
  const isQuery = protocol === Protocol.udp && client >= 0 && server >= 0 && server < ports.servers;
  return isQuery ? client * ports.servers + server : -1;
}
