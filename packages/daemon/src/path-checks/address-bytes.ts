import { AF_INET } from '@raftwall/netlink';
import { parseAddress } from '@raftwall/replicator';

const entriesMax = 16_384;
const known = new Map<string, Uint8Array>();

/** 4 or 16 bytes. The checks use the same addresses in every round, so they are kept. */
export function addressBytes(address: string): Uint8Array {
  if (!known.has(address)) {
    const { family, bytes } = parseAddress(address);
    if (known.size >= entriesMax) known.clear();
    known.set(address, family === AF_INET ? bytes.slice(0, 4) : bytes);
  }
  return known.get(address)!;
}

export function macBytes(mac: string): Uint8Array {
  return Buffer.from(mac.replaceAll(':', ''), 'hex');
}
