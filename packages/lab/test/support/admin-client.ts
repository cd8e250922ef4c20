import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import type { Firewall } from '../../src/index.ts';

/** The API of a firewall's daemon, without the CLI's own checks and waits. */
export function clientOf({ raftwall }: Firewall): AdminClient {
  return new AdminClient(new NodeTransport({ socketPath: raftwall.socket }));
}
