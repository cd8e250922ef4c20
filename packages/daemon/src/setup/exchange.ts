import type { Socket } from 'node:net';
import { type ConnectionOptions, connect } from 'node:tls';
import type { MemberChange, TokenRecord } from '@raftwall/replicator';
import type { ClusterSettings } from './cluster-settings.ts';

/** The ALPN name of this protocol on the member port: one line of JSON in each direction. */
export const SETUP_PROTOCOL = 'raftwall-setup/1';

const answerBytesMax = 1 << 20;
const connectTimeoutMs = 5_000;
const answerTimeoutMs = 60_000;

/** The node that wants to join. */
export interface Applicant {
  readonly token: string;
  readonly id: string;
  readonly address: string;
}

/** What a node needs to plan its join. */
export interface Offer {
  readonly settings: ClusterSettings;
  readonly voters: readonly { readonly id: string; readonly address: string }[];
}

/** Each kind of request with its answer. */
export interface Exchanges {
  /** Open to everyone. The client checks the answer against the token's pin. */
  readonly ca: [request: object, answer: string];
  /** Changes nothing. */
  readonly inspect: [request: Applicant, answer: Offer];
  /** Uses the token up and adds a learner. `receipt` is a secret that the client chooses. */
  readonly enroll: [
    request: Applicant & { readonly receipt: string },
    answer: { readonly ca: string; readonly caKey: string; readonly apiTokens: string },
  ];
  /** Undoes the `enroll` that had this receipt. */
  readonly withdraw: [request: { readonly receipt: string }, answer: null];
  /** From a witness to a firewall. */
  readonly settings: [request: object, answer: ClusterSettings];
  /** From a member to the leader. */
  readonly change: [request: MemberChange, answer: null];
  /** From a member: whether the receiver accepts an API token of this name. */
  readonly hasApiToken: [request: { readonly name: string }, answer: boolean];
  /** From a member. A record without details revokes the token. */
  readonly apiToken: [
    request: {
      readonly record: TokenRecord;
      /** For the leader: commit the record only if its name is free. `existed` is true if it is not. */
      readonly isNew?: boolean;
    },
    answer: { readonly url: string | null; readonly existed: boolean },
  ];
}

/** Thrown when a request is refused; the message is for the operator. */
export class SetupRefusal extends Error {
  override readonly name = 'SetupRefusal';
  readonly code = 'setup-refused';
}

/** A member, and how to authenticate it. */
export interface Contact {
  readonly host: string;
  readonly port: number;
  readonly tls: Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'rejectUnauthorized'>;
}

/**
 * Sends one request. Any certificate from `tls.ca` is accepted: every member has the CA's key, so a name would prove no more.
 * @throws {SetupRefusal} If the member refuses. Any other error leaves the outcome unknown.
 */
export async function ask<Kind extends keyof Exchanges>(
  { host, port, tls }: Contact,
  kind: Kind,
  request: Exchanges[Kind][0],
): Promise<Exchanges[Kind][1]> {
  const socket = connect({
    ...{ host, port, ...tls, minVersion: 'TLSv1.3', ALPNProtocols: [SETUP_PROTOCOL] },
    checkServerIdentity: () => undefined,
  });
  socket.setTimeout(connectTimeoutMs, () => socket.destroy(new Error('no answer')));
  socket.once('secureConnect', () => {
    if (socket.alpnProtocol !== SETUP_PROTOCOL) {
      socket.destroy(new Error('it has no peers.tls.caKey'));
    } else socket.setTimeout(answerTimeoutMs).write(`${JSON.stringify({ kind, request })}\n`);
  });
  try {
    const { answer, refusal } = JSON.parse(await readLine(socket, answerBytesMax));
    if (typeof refusal === 'string') throw new SetupRefusal(refusal);
    return answer;
  } finally {
    socket.destroy();
  }
}

/** @throws {Error} If the connection ends first, or the line is longer than `bytesMax`. */
export function readLine(socket: Socket, bytesMax: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    socket.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes > bytesMax) socket.destroy(new Error(`a message has more than ${bytesMax} bytes`));
      else chunks.push(chunk);
      if (chunk.includes('\n')) resolve(Buffer.concat(chunks).toString());
    });
    socket.on('error', reject);
    socket.on('close', () => reject(new Error('the connection was closed')));
  });
}
