import { readFile } from 'node:fs/promises';
import type { TLSSocket } from 'node:tls';
import {
  type ApiToken,
  type ApiTokenDelivery,
  type JoinToken,
  RateLimit,
  type TokenPort,
} from '@raftwall/admin-api';
import { isCertificateOf } from 'raft-ts';
import { messageOf } from '../failure-text.ts';
import { readSettings } from '../setup/cluster-settings.ts';
import { type Applicant, readLine, SetupRefusal } from '../setup/exchange.ts';
import { Admission } from './admission.ts';
import { ApiTokens } from './api-tokens.ts';
import type { EnrollmentContext } from './context.ts';

const connectionsMax = 16;
const connectionLimit = { requestsPerSecondMax: 2, requestBurstMax: 30 };
const requestBytesMax = 4096;
const requestTimeoutMs = 5_000;

/** Serves the setup protocol on the member port, and the API's token routes. */
export class Enrollment implements TokenPort {
  readonly #context: EnrollmentContext;
  readonly #admission: Admission;
  readonly #apiTokens: ApiTokens;
  readonly #rate = new RateLimit(connectionLimit, () => performance.now());
  #connections = 0;

  constructor(context: EnrollmentContext) {
    this.#context = context;
    this.#admission = new Admission(context);
    this.#apiTokens = new ApiTokens(context);
  }

  createJoinToken(ttlSeconds: number): Promise<JoinToken> {
    return this.#admission.createToken(ttlSeconds);
  }

  createApiToken(name: string, role: string): Promise<ApiToken> {
    return this.#apiTokens.create(name, role);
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
          return { answer: await this.#answer(text, ip, isMember) };
        throw new SetupRefusal(`Too many requests from ${ip}. Wait a minute.`);
      })
      .catch((error: unknown) => ({ refusal: messageOf(error) }));
    this.#connections -= 1;
    if (!socket.destroyed) socket.end(`${JSON.stringify(reply)}\n`, () => socket.destroy());
  }

  async #answer(line: string, ip: string, isMember: boolean): Promise<unknown> {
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
    if (!isMember) throw new SetupRefusal('This request needs the certificate of a member.');
    if (kind === 'settings') return await readSettings(this.#context.config());
    if (kind === 'apiToken') return await this.#apiTokens.store(request);
    if (kind !== 'change') throw new SetupRefusal('This version does not know the request.');
    this.#context.logger.info({ audit: { ip, body: request } }, 'Change requested by a member');
    await this.#context.node.changeMembers(request);
    return null;
  }

  #isMember(socket: TLSSocket): boolean {
    if (!socket.authorized) return false;
    const certificate = socket.getPeerCertificate();
    return this.#context.node.status().members.some(({ id }) => isCertificateOf(certificate, id));
  }
}
