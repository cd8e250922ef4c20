import { readFile } from 'node:fs/promises';
import type { TLSSocket } from 'node:tls';
import {
  type ApiToken,
  type ApiTokenDelivery,
  type ApiTokenView,
  type JoinToken,
  type JoinTokenView,
  LimitedLog,
  RateLimit,
  type TokenCreator,
  type TokenPort,
} from '@raftwall/admin-api';
import { isCertificateOf } from 'raft-ts';
import { writtenConfig } from '../config/written-config.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { readSettings } from '../setup/cluster-settings.ts';
import {
  type Applicant,
  NOT_A_MEMBER,
  type Received,
  SetupRefusal,
  serveRequest,
} from '../setup/exchange.ts';
import { Admission } from './admission.ts';
import { ApiTokens } from './api-tokens.ts';
import { ClusterSecret } from './cluster-secret.ts';
import type { EnrollmentContext } from './context.ts';
import { JoinTokens } from './join-tokens.ts';
import { importJoinTokens } from './older-join-tokens.ts';
import { Restarts } from './restarts.ts';
import { newTokenParts, type TokenParts } from './token-parts.ts';
import { Turn } from './turn.ts';

const connectionsMax = 16;
const connectionLimit = { requestsPerSecondMax: 2, requestBurstMax: 30 };

/** Serves the setup protocol on the member port, and the API's token routes. */
export class Enrollment implements TokenPort {
  readonly #context: EnrollmentContext;
  readonly #parts: TokenParts;
  readonly #joinTokens: JoinTokens;
  readonly #admission: Admission;
  readonly #apiTokens: ApiTokens;
  readonly #secret: ClusterSecret;
  readonly #refusals: LimitedLog;
  readonly #turn = new Turn();
  readonly #restarts = new Restarts();
  readonly #rate = new RateLimit(connectionLimit, () => performance.now());
  #connections = 0;

  constructor(context: EnrollmentContext) {
    this.#context = context;
    this.#parts = newTokenParts(context);
    this.#joinTokens = new JoinTokens(context, this.#parts);
    this.#admission = new Admission(context, this.#joinTokens, this.#parts.apiFile);
    this.#apiTokens = new ApiTokens(context, this.#parts);
    this.#secret = new ClusterSecret(context, this.#parts);
    this.#refusals = new LimitedLog('refused secrets', context.logger);
  }

  /** Reads the stored tokens. Call it first. */
  async open(): Promise<void> {
    const { store, apiFile, bindings } = this.#parts;
    await store.load();
    await bindings.read();
    await apiFile.update(true);
    await importJoinTokens(this.#context.config().node, store, apiFile.adminIds());
    await this.reload();
  }

  /** Reads the CA's key and the secret again. A new secret from `raftwall up` ends the old one on all members. */
  async reload(): Promise<void> {
    await this.checkCa();
    await this.#secret.record();
    this.poll();
  }

  /** Ends the admin tokens of an earlier CA, if the CA's key has changed. Never rejects. */
  checkCa(): Promise<void> {
    return this.#parts.apiFile.checkCa();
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
    const ip = socket.remoteAddress ?? '';
    const isMember = this.#isMember(socket);
    const served = serveRequest(socket, async (received) => {
      if (isMember || this.#rate.take(ip)) return await this.#answer(received, ip, socket);
      throw new SetupRefusal(`Too many requests from ${ip}. Wait a minute.`);
    });
    this.#connections += 1;
    if (this.#connections > connectionsMax && !isMember) socket.destroy();
    await served;
    this.#connections -= 1;
  }

  async #answer(received: Received, ip: string, socket: TLSSocket): Promise<unknown> {
    const { kind, request, text } = received;
    const applicant = (): Applicant => {
      return { token: text('token'), id: text('id'), address: text('address') };
    };
    if (kind === 'ca') return await readFile(this.#context.files.ca, 'utf8');
    if (kind === 'inspect') return await this.#admission.inspect(applicant(), ip);
    if (kind === 'withdraw') return await this.#admission.withdraw(text('receipt'), ip);
    if (kind === 'enroll') {
      return await this.#admission.enroll({ ...applicant(), receipt: text('receipt') }, ip);
    }
    if (kind === 'hello' || kind === 'admit') return await this.#answerBySecret(received, ip);
    this.#requireMember(socket);
    if (kind === 'settings') return await readSettings(this.#context.config());
    if (kind === 'config') return writtenConfig(this.#context.config());
    if (kind === 'hasApiToken') return this.#apiTokens.has(text('name'));
    if (kind === 'apiToken')
      return await this.#apiTokens.receive(request, () => this.#requireMember(socket));
    if (kind === 'turn') return this.#turn.request(text('id'), request.isWanted === true);
    if (kind === 'restart') return this.#restarts.note(text('id'), request.isUnderWay === true);
    if (kind !== 'change' && kind !== 'move')
      throw new SetupRefusal('This version does not know the request.');
    this.#context.logger.info({ audit: { ip, body: request } }, 'Change requested by a member');
    if (kind === 'move') await this.#context.moveMember(text('id'), text('address'));
    else await this.#context.node.changeMembers(request);
    return null;
  }

  async #answerBySecret(received: Received, ip: string): Promise<unknown> {
    const { kind, request, text } = received;
    const claim = { id: text('id'), address: text('address') };
    const requireSecret = async (): Promise<Buffer> => {
      try {
        const key = await this.#secret.key();
        received.requireKey(key);
        await this.#secret.requirePresentCa(key);
        return key;
      } catch (error) {
        const audit = { ip, id: claim.id.slice(0, 63) };
        this.#refusals.write('warn', ip, { audit }, `Refused a join: ${messageOf(error)}`);
        throw error;
      }
    };
    await requireSecret();
    if (kind === 'hello') return await this.#admission.hello(claim);
    // This member may have been down when the secret was changed.
    if (this.#context.node.status().quorum) await this.#parts.sync.catchUp('It will try again.');
    const facts = { runId: text('runId'), isOnlyMember: request.isOnlyMember === true };
    return await this.#admission.admit({ ...claim, ...facts }, requireSecret, ip);
  }

  #requireMember(socket: TLSSocket): void {
    if (!this.#isMember(socket)) throw new SetupRefusal(NOT_A_MEMBER);
  }

  #isMember(socket: TLSSocket): boolean {
    if (!socket.authorized || socket.destroyed) return false;
    const certificate = socket.getPeerCertificate();
    return this.#context.node.status().members.some(({ id }) => isCertificateOf(certificate, id));
  }
}
