import { randomUUID } from 'node:crypto';
import { SystemClock } from 'raft-ts';
import { PeerCalls } from '../../../replicator/src/cluster/calls/peer-calls.ts';

/** The calls of members that all reach each other. Any other member is unreachable. @param sent gets each message */
export function linkedCalls(
  ids: readonly string[],
  { sent = [] as Uint8Array[], ...overrides } = {},
): PeerCalls[] {
  const listeners = new Map<string, (bytes: Uint8Array) => void>();
  const sendDirect = (to: string, bytes: Uint8Array): boolean => {
    sent.push(bytes);
    listeners.get(to)?.(bytes);
    return listeners.has(to);
  };
  return ids.map((id) => {
    const consensus = { sendDirect, onDirect: (listener) => listeners.set(id, listener) };
    const calls = new PeerCalls(id, {
      consensus,
      clock: new SystemClock(),
      newId: randomUUID,
      ...overrides,
    });
    calls.start();
    return calls;
  });
}
