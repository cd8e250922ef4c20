import { readFile } from 'node:fs/promises';
import type { Tokens } from '@raftwall/admin-api';
import type { AdminPort, MemberStatus, TokenLog } from '@raftwall/replicator';
import { splitZone } from '../config/ip.ts';
import { zoneOfPeer } from '../config/listen-address.ts';
import { parseEndpoint } from '../config/net-fields.ts';
import type { DaemonConfig } from '../config/options.ts';
import type { Logger } from '../runtime/logger.ts';
import type { PkiFiles } from '../setup/certificates.ts';
import type { Contact } from '../setup/exchange.ts';

/** The running node, as enrollment sees it. */
export interface EnrollmentContext {
  readonly config: () => DaemonConfig;
  readonly files: PkiFiles;
  readonly node: Pick<AdminPort, 'status' | 'changeMembers' | 'barrier'>;
  readonly tokenLog: TokenLog;
  readonly setApiTokens: (tokens: Tokens) => void;
  readonly logger: Pick<Logger, 'info' | 'warn' | 'error'>;
}

/** How this node reaches another member, with its own certificate. */
export async function contactOf(
  { config, files }: EnrollmentContext,
  member: MemberStatus,
): Promise<Contact> {
  const endpoint = parseEndpoint(member.address, 0);
  if (endpoint === null) throw new Error(`${member.address} is not an IP address and port`);
  const { address, zone } = splitZone(endpoint.host);
  const host = zone === null ? address : `${address}%${zoneOfPeer(config(), member.id) ?? zone}`;
  const [ca, cert, key] = await Promise.all(
    [files.ca, files.cert, files.key].map((file) => readFile(file)),
  );
  return { host, port: endpoint.port, tls: { ca, cert, key } };
}
