import type { Socket } from 'node:net';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import type { MemberChange, TokenRecord } from '@raftwall/replicator';
import { messageOf } from '../runtime/failure-text.ts';
import type { ClusterSettings } from './cluster-settings.ts';
import { isSameProof, proofOf } from './secret.ts';

/** The ALPN name of this protocol on the member port: one line of JSON in each direction. */
export const SETUP_PROTOCOL = 'raftwall-setup/1';

const answerBytesMax = 1 << 20;
const requestBytesMax = 4096;
const requestTimeoutMs = 5_000;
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

/** What a joining node receives from the cluster. */
export interface ClusterSecrets {
  readonly ca: string;
  readonly caKey: string;
  readonly apiTokens: string;
}

/** A node without a cluster. */
export interface BlankNode {
  readonly kind: 'blank';
  readonly id: string;
  /** Random, and new each time that it begins to wait. */
  readonly runId: string;
  /** A witness forms no cluster, and neither does a node with `node.join`. */
  readonly mayForm: boolean;
  readonly isTrial: boolean;
  /** The ids and addresses of its `cluster.members`, sorted. */
  readonly members: string;
}

/** A node that has a cluster, and how it regards the node that asks. */
export interface MemberNode {
  readonly kind: 'member';
  readonly id: string;
  readonly hasQuorum: boolean;
  /** The cluster has a member with the id of the asking node. */
  readonly knowsId: boolean;
  /** Why that node must not join; null if it may try. */
  readonly conflict: string | null;
  readonly settings: ClusterSettings;
}

/** Each kind of request with its answer. */
export interface Exchanges {
  /** Open to everyone. The client checks the answer against the token's pin. */
  readonly ca: [request: object, answer: string];
  /** Changes nothing. */
  readonly inspect: [request: Applicant, answer: Offer];
  /** Uses the token up and adds a learner. `receipt` is a secret that the client chooses. */
  readonly enroll: [request: Applicant & { readonly receipt: string }, answer: ClusterSecrets];
  /** Undoes the `enroll` that had this receipt. */
  readonly withdraw: [request: { readonly receipt: string }, answer: null];
  /** Needs the secret. Changes nothing. */
  readonly hello: [request: Omit<Applicant, 'token'>, answer: BlankNode | MemberNode];
  /** Needs the secret. Adds a learner, in place of a lost member with that id. */
  readonly admit: [
    request: Omit<Applicant, 'token'> & {
      readonly runId: string;
      /** Every other listed node has answered, and is blank. */
      readonly isOnlyMember: boolean;
    },
    answer: ClusterSecrets & { readonly settings: ClusterSettings },
  ];
  /** From a member to the leader: the sender has a new address. */
  readonly move: [request: { readonly id: string; readonly address: string }, answer: null];
  /** From `raftwall up` on a member: takes, extends or returns the turn. The answer is the member that has it now. */
  readonly turn: [
    request: { readonly id: string; readonly isWanted: boolean },
    answer: string | null,
  ];
  /** From `raftwall up` on a member: its restart begins, or none is under way. The answer lists the unfinished restarts. */
  readonly restart: [
    request: { readonly id: string; readonly isUnderWay: boolean },
    answer: readonly string[],
  ];
  /** From `raftwall up` to its own node: the running configuration, with the values that the API hides. */
  readonly config: [request: object, answer: object];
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

export const NOT_A_MEMBER = 'This request needs the certificate of a member.';

/** Thrown when a request is refused; the message is for the operator. */
export class SetupRefusal extends Error {
  override readonly name = 'SetupRefusal';
  readonly code = 'setup-refused';
}

/** Thrown when the other end has not proved that it has the same secret. */
export class WrongSecretError extends Error {
  override readonly name: string = 'WrongSecretError';
  readonly code = 'wrong-secret';
}

/** Thrown when both ends have the same secret, but it belongs to an earlier CA. */
export class RetiredSecretError extends WrongSecretError {
  override readonly name = 'RetiredSecretError';

  constructor() {
    super('the secret is from before the CA was replaced, so the cluster needs a new secret');
  }
}

/** A member, and how to authenticate it. */
export interface Contact {
  readonly host: string;
  readonly port: number;
  readonly tls: Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'rejectUnauthorized'>;
  /** The key of the cluster's secret. With it, both ends prove that they have it. */
  readonly key?: Buffer;
}

/**
 * Sends one request. Any certificate from `tls.ca` is accepted: every member has the CA's key, so a name would prove no more.
 * @throws {WrongSecretError} With `key`, if the other end has another.
 * @throws {SetupRefusal} If the member refuses. Any other error leaves the outcome unknown.
 */
export async function ask<Kind extends keyof Exchanges>(
  { host, port, tls, key }: Contact,
  kind: Kind,
  request: Exchanges[Kind][0],
): Promise<Exchanges[Kind][1]> {
  const socket = connect({
    ...{ host, port, ...tls, minVersion: 'TLSv1.3', ALPNProtocols: [SETUP_PROTOCOL] },
    checkServerIdentity: () => undefined,
  });
  socket.setTimeout(connectTimeoutMs, () => socket.destroy(new Error('no answer')));
  let expected = '';
  socket.once('secureConnect', () => {
    if (socket.alpnProtocol !== SETUP_PROTOCOL) {
      socket.destroy(new Error('it has no peers.tls.caKey'));
      return;
    }
    if (key) expected = proofOf(key, socket, 'server');
    const proof = key && proofOf(key, socket, 'client');
    socket.setTimeout(answerTimeoutMs).write(`${JSON.stringify({ kind, request, proof })}\n`);
  });
  try {
    const reply = JSON.parse(await readLine(socket, answerBytesMax));
    if (key && !isSameProof(reply.proof, expected)) throw unproven(reply);
    const { answer, refusal, isRetiredSecret } = reply;
    if (isRetiredSecret) throw new RetiredSecretError();
    if (typeof refusal === 'string') throw new SetupRefusal(refusal);
    return answer;
  } finally {
    socket.destroy();
  }
}

/** Anyone may have sent such a reply, so its text is not shown. */
function unproven({ refusal, isWrongSecret }: Readonly<Record<string, unknown>>): Error {
  if (isWrongSecret || refusal === undefined)
    return new WrongSecretError('it has another secret or cluster.name');
  return new Error('it accepts no secret now; if it is a member, run raftwall up there');
}

/** A request as the server has received it. Nothing in it is checked. */
export interface Received {
  readonly kind: unknown;
  // biome-ignore lint/suspicious/noExplicitAny: each handler checks its own fields
  readonly request: any;
  /** @throws {SetupRefusal} If the request lacks this text. */
  text(field: string): string;
  /** Call it before a request that needs the secret. The reply then proves the key too. @throws {WrongSecretError} */
  requireKey(key: Buffer): void;
}

/** Answers the one request of a connection, whose client may be anyone. Never rejects. */
export async function serveRequest(
  socket: TLSSocket,
  answer: (received: Received) => Promise<unknown>,
): Promise<void> {
  const timer = setTimeout(() => socket.destroy(), requestTimeoutMs);
  let ownProof: string | undefined;
  const receive = (line: string): Received => {
    const { kind, request, proof } = JSON.parse(line);
    const text = (field: string): string => {
      if (typeof request?.[field] === 'string') return request[field];
      throw new SetupRefusal(`The request has no ${field}.`);
    };
    const requireKey = (key: Buffer): void => {
      if (!isSameProof(proof, proofOf(key, socket, 'client')))
        throw new WrongSecretError('The secret is wrong.');
      ownProof = proofOf(key, socket, 'server');
    };
    return { kind, request, text, requireKey };
  };
  const reply = await readLine(socket, requestBytesMax)
    .finally(() => clearTimeout(timer))
    .then(async (line) => ({ answer: await answer(receive(line)) }))
    .catch((error: unknown) => ({
      refusal: messageOf(error),
      ...(error instanceof WrongSecretError && { isWrongSecret: true }),
      ...(error instanceof RetiredSecretError && { isRetiredSecret: true }),
    }));
  if (socket.destroyed) return;
  socket.end(`${JSON.stringify({ ...reply, proof: ownProof })}\n`, () => socket.destroy());
}

/** @throws {Error} If the connection ends first, or the line is longer than `bytesMax`. */
function readLine(socket: Socket, bytesMax: number): Promise<string> {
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
