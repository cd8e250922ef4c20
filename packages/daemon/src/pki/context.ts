import { readFile } from 'node:fs/promises';
import type { Tokens } from '@raftwall/admin-api';
import type { AdminPort, MemberStatus, TokenLog } from '@raftwall/replicator';
import { parseEndpoint } from '../config/net-fields.ts';
import type { DaemonConfig } from '../config/options.ts';
import type { Logger } from '../runtime/logger.ts';
import type { PkiFiles } from '../setup/certificates.ts';
import type { Contact } from '../setup/exchange.ts';
import { placeOf } from '../setup/formation.ts';

/** The running node, as enrollment sees it. */
export interface EnrollmentContext {
  readonly config: () => DaemonConfig;
  /** Also those that only keepalived.conf lists. */
  readonly vips: () => readonly string[];
  readonly files: PkiFiles;
  readonly node: Pick<AdminPort, 'status' | 'changeMembers' | 'barrier'>;
  readonly tokenLog: TokenLog;
  /** On the leader: gives a member another address in the Raft configuration. */
  readonly moveMember: (id: string, address: string) => Promise<unknown>;
  readonly setApiTokens: (tokens: Tokens) => void;
  readonly logger: Pick<Logger, 'info' | 'warn' | 'error'>;
}

/** How this node reaches another member, with its own certificate. */
export async function contactOf(
  { config, files }: Pick<EnrollmentContext, 'config' | 'files'>,
  member: Pick<MemberStatus, 'id' | 'address'>,
): Promise<Contact> {
  const endpoint = parseEndpoint(member.address, 0);
  if (endpoint === null) throw new Error(`${member.address} is not an IP address and port`);
  const [ca, cert, key] = await Promise.all(
    [files.ca, files.cert, files.key].map((file) => readFile(file)),
  );
  return { ...placeOf(config(), member.id, endpoint), tls: { ca, cert, key } };
}
