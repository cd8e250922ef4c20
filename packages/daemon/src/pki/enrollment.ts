import { readFile } from 'node:fs/promises';
import type { TLSSocket } from 'node:tls';
import {
  type ApiToken,
  type ApiTokenDelivery,
  type ApiTokenView,
  type JoinToken,
  type JoinTokenView,
  RateLimit,
  type TokenCreator,
  type TokenPort,
} from '@raftwall/admin-api';
import { isCertificateOf } from 'raft-ts';
import { messageOf } from '../runtime/failure-text.ts';
import { readSettings } from '../setup/cluster-settings.ts';
import { type Applicant, readLine, SetupRefusal } from '../setup/exchange.ts';
import { Admission } from './admission.ts';
import { ApiTokens } from './api-tokens.ts';
import type { EnrollmentContext } from './context.ts';
import { JoinTokens } from './join-tokens.ts';
import { importJoinTokens } from './older-join-tokens.ts';
import { newTokenParts, type TokenParts } from './token-parts.ts';

const connectionsMax = 16;
const connectionLimit = { requestsPerSecondMax: 2, requestBurstMax: 30 };
const requestBytesMax = 4096;
const requestTimeoutMs = 5_000;

/** Serves the setup protocol on the member port, and the API's token routes. */
export class Enrollment implements TokenPort {
  readonly #context: EnrollmentContext;
  readonly #parts: TokenParts;
  readonly #joinTokens: JoinTokens;
  readonly #admission: Admission;
  readonly #apiTokens: ApiTokens;
  readonly #rate = new RateLimit(connectionLimit, () => performance.now());
  #connections = 0;

  constructor(context: EnrollmentContext) {
    this.#context = context;
    this.#parts = newTokenParts(context);
    this.#joinTokens = new JoinTokens(context, this.#parts);
    this.#admission = new Admission(context, this.#joinTokens, this.#parts.apiFile);
    this.#apiTokens = new ApiTokens(context, this.#parts);
  }

  /** Reads the stored tokens. Call it first. */
  async open(): Promise<void> {
    const { store, apiFile } = this.#parts;
    await store.load();
    await apiFile.update(true);
    await importJoinTokens(this.#context.config().node, store, apiFile.adminIds());
    this.poll();
  }

  /** Exchanges changed tokens with the log. */
  poll(): void {
    this.#parts.sync.poll();
  }

  /** The tokens file, with the cluster's changes applied. */
  readApiTokens(file: string): Promise<string> {
    return this.#parts.apiFile.read(file);
  }

  catchUp(): Promise<void> {
    return this.#parts.sync.catchUp('Use the Unix socket on that firewall, or another member.');
  }

  createJoinToken(ttlSeconds: number, by?: TokenCreator): Promise<JoinToken> {
    return this.#admission.createToken(ttlSeconds, by);
  }

  listJoinTokens(): Promise<JoinTokenView[]> {
    return this.#joinTokens.list();
  }

  async revokeJoinToken(id: string): Promise<{ readonly id: string }> {
    await this.#joinTokens.revoke(id);
    return { id };
  }

  createApiToken(
    name: string,
    role: string,
    by?: TokenCreator,
    options = { replace: false },
  ): Promise<ApiToken> {
    return this.#apiTokens.create(name, role, options.replace, by);
  }

  listApiTokens(): Promise<ApiTokenView[]> {
    return this.#apiTokens.list();
  }

  revokeApiToken(name: string): Promise<ApiTokenDelivery[]> {
    return this.#apiTokens.revoke(name);
  }

  /** Answers the one request of a connection, whose client may be anyone. Never rejects. */
  async serve(socket: TLSSocket): Promise<void> {
    const timer = setTimeout(() => socket.destroy(), requestTimeoutMs);
    const line = readLine(socket, requestBytesMax).finally(() => clearTimeout(timer));
    const ip = socket.remoteAddress ?? '';
    const isMember = this.#isMember(socket);
    this.#connections += 1;
    if (this.#connections > connectionsMax && !isMember) socket.destroy();
    const reply = await line
      .then(async (text) => {
        if (isMember || this.#rate.take(ip))
          return { answer: await this.#answer(text, ip, socket) };
        throw new SetupRefusal(`Too many requests from ${ip}. Wait a minute.`);
      })
      .catch((error: unknown) => ({ refusal: messageOf(error) }));
    this.#connections -= 1;
    if (!socket.destroyed) socket.end(`${JSON.stringify(reply)}\n`, () => socket.destroy());
  }

  async #answer(line: string, ip: string, socket: TLSSocket): Promise<unknown> {
    const { kind, request } = JSON.parse(line);
    const text = (field: string): string => {
      if (typeof request?.[field] === 'string') return request[field];
      throw new SetupRefusal(`The request has no ${field}.`);
    };
    const applicant = (): Applicant => {
      return { token: text('token'), id: text('id'), address: text('address') };
    };
    if (kind === 'ca') return await readFile(this.#context.files.ca, 'utf8');
    if (kind === 'inspect') return await this.#admission.inspect(applicant(), ip);
    if (kind === 'withdraw') return await this.#admission.withdraw(text('receipt'), ip);
    if (kind === 'enroll') {
      return await this.#admission.enroll({ ...applicant(), receipt: text('receipt') }, ip);
    }
    this.#requireMember(socket);
    if (kind === 'settings') return await readSettings(this.#context.config());
    if (kind === 'hasApiToken') return this.#apiTokens.has(text('name'));
    if (kind === 'apiToken')
      return await this.#apiTokens.receive(request, () => this.#requireMember(socket));
    if (kind !== 'change') throw new SetupRefusal('This version does not know the request.');
    this.#context.logger.info({ audit: { ip, body: request } }, 'Change requested by a member');
    await this.#context.node.changeMembers(request);
    return null;
  }

  #requireMember(socket: TLSSocket): void {
    if (!this.#isMember(socket))
      throw new SetupRefusal('This request needs the certificate of a member.');
  }

  #isMember(socket: TLSSocket): boolean {
    if (!socket.authorized || socket.destroyed) return false;
    const certificate = socket.getPeerCertificate();
    return this.#context.node.status().members.some(({ id }) => isCertificateOf(certificate, id));
  }
}
