import { createReadStream, existsSync } from 'node:fs';
import { endianness } from 'node:os';
import { createInterface } from 'node:readline';
import type { FlowFields } from '@raftwall/flow-table';
import { AddressFamily, Protocol } from '@raftwall/netlink/constants';
import type { ProxySockets } from '@raftwall/replicator';
import type { Logger } from '../runtime/logger.ts';

const tables = [
  ['tcp', Protocol.tcp],
  ['tcp6', Protocol.tcp],
  ['udp', Protocol.udp],
  ['udp6', Protocol.udp],
] as const;
/** The flows of further sockets count as forwarded. */
const socketsMax = 250_000;
/** TIME_WAIT and LISTEN. */
const idleStates = ['06', '0A'];
const mappedIpv4 = /^0{20}ffff/;
const anyPeer = 'any';

export interface ProxySocketsDependencies {
  /** The kernel walks all its sockets for each read, so they are read only if the rules may lead to a proxy. */
  readonly mayHaveProxy: () => boolean;
  readonly logger: Pick<Logger, 'warn'>;
}

/** A transparent proxy has a socket with the server's address, and may have one with the client's. */
export class HostProxySockets implements ProxySockets {
  readonly #dependencies: ProxySocketsDependencies;
  #keys: ReadonlySet<string> = new Set();

  constructor(dependencies: ProxySocketsDependencies) {
    this.#dependencies = dependencies;
  }

  async refresh(): Promise<void> {
    const { mayHaveProxy, logger } = this.#dependencies;
    try {
      this.#keys = mayHaveProxy() ? await readSockets() : new Set();
    } catch (error) {
      logger.warn({ err: error }, 'Could not read the sockets, so the coverage may miss a proxy');
    }
  }

  has(flow: FlowFields): boolean {
    const keys = this.#keys;
    if (keys.size === 0) return false;
    const { protocol, family, originalL4, replyL4 } = flow;
    const server = flowEnd(family, flow.replySource, replyL4 >>> 16);
    const client = flowEnd(family, flow.originalSource, originalL4 >>> 16);
    return (
      keys.has(`${protocol} ${server} ${client}`) ||
      keys.has(`${protocol} ${client} ${server}`) ||
      keys.has(`${protocol} ${server} ${anyPeer}`)
    );
  }
}

async function readSockets(): Promise<Set<string>> {
  const keys = new Set<string>();
  for (const [name, protocol] of tables) {
    const file = `/proc/net/${name}`;
    if (!existsSync(file)) continue;
    const input = createReadStream(file, 'latin1');
    for await (const line of createInterface({ input })) {
      const [, local, peer, state = ''] = /^ *\d+: (\w+:\w+) (\w+:\w+) (\w+)/.exec(line) ?? [];
      if (!local || !peer || idleStates.includes(state)) continue;
      if (keys.size >= socketsMax) break;
      keys.add(
        `${protocol} ${socketEnd(local)} ${peer.endsWith(':0000') ? anyPeer : socketEnd(peer)}`,
      );
    }
    input.destroy();
  }
  return keys;
}

/** The kernel prints an address as 32-bit words in the host's byte order. */
function socketEnd(text: string): string {
  const [words = '', port = ''] = text.split(':');
  const bytes = Buffer.from(words, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  return `${bytes.toString('hex').replace(mappedIpv4, '')}:${Number.parseInt(port, 16)}`;
}

function flowEnd(family: number, address: Uint8Array, port: number): string {
  const bytes = Buffer.from(address.subarray(0, family === AddressFamily.ipv4 ? 4 : 16));
  return `${bytes.toString('hex')}:${port}`;
}
