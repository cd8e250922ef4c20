import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { ApiToken, ApiTokenDelivery, ApiTokenView, TokenCreator } from '@raftwall/admin-api';
import { type MemberStatus, type TokenRecord, tokenRecordsMax } from '@raftwall/replicator';
import { isWildcard } from '../config/ip.ts';
import { endpointOf } from '../config/net-fields.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { ask, type Exchanges, SetupRefusal } from '../setup/exchange.ts';
import { hashOf, idOf } from '../setup/join-token.ts';
import { contactOf, type EnrollmentContext } from './context.ts';
import { type ApiDetails, detailsOf, isUsable } from './token-details.ts';
import type { TokenParts } from './token-parts.ts';

type Change = Exchanges['apiToken'][0];
type Answer = Exchanges['apiToken'][1];

/**
 * Creates and revokes API tokens for the whole cluster. A change goes into the log, and also directly to each member: that works
 * without a quorum, and with release 0.2.0.
 */
export class ApiTokens {
  readonly #context: EnrollmentContext;
  readonly #parts: TokenParts;

  constructor(context: EnrollmentContext, parts: TokenParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** Replaces a token of the same name. */
  async create(name: string, role: string, by?: TokenCreator): Promise<ApiToken> {
    const { sync, apiFile } = this.#parts;
    const caFile = this.#context.files.ca;
    const ca = await readFile(caFile, 'utf8');
    const hasQuorum = await sync.tryCatchUp();
    if (by?.hash !== undefined && !(hasQuorum && apiFile.adminIds().includes(idOf(by.hash)))) {
      throw new SetupRefusal(`The token ${by.name} was revoked, or this node has lost its quorum.`);
    }
    if (!this.#has(name) && apiFile.list().length >= tokenRecordsMax) {
      throw new SetupRefusal(`There are ${tokenRecordsMax} API tokens already. Revoke one first.`);
    }
    const token = randomBytes(32).toString('hex');
    const details = { entry: `${role} sha256:${hashOf(token)}`, createdBy: by?.name ?? null };
    return { name, role, token, caFile, ca, members: await this.#change(name, details, hasQuorum) };
  }

  async revoke(name: string): Promise<ApiTokenDelivery[]> {
    return await this.#change(name, null, await this.#parts.sync.tryCatchUp());
  }

  async list(): Promise<ApiTokenView[]> {
    const { sync, store, apiFile } = this.#parts;
    await sync.tryCatchUp();
    return apiFile.list().map(({ name, role }) => {
      const record = store.records.get('api', name);
      const replicated = record !== undefined && !this.#context.tokenLog.applied.lacks(record);
      return {
        name,
        role,
        createdBy: detailsOf<ApiDetails>(record)?.createdBy ?? null,
        replicated,
      };
    });
  }

  /**
   * Takes a change from another member.
   * @param requireMember Throws if the sender is no longer a member.
   */
  async receive(change: Change, requireMember: () => void): Promise<Answer> {
    const { sync, store, apiFile } = this.#parts;
    const record = change.record ?? this.#recordOf(change);
    if (!isUsable(record) || record.type !== 'api')
      throw new SetupRefusal('The token is not valid.');
    const existed = apiFile
      .list()
      .some(({ name, hash }) => name === record.name && !record.details.includes(hash));
    if (record.details !== '') {
      // This node may have missed the sender's removal, and would pass its token on to the cluster.
      await sync.catchUp('It takes no new token until then.');
      requireMember();
    }
    await store.merge([record]);
    return { url: this.#url(), existed };
  }

  /** Each receiver numbers a change from release 0.2.0 itself. Their clocks could put a revocation before its token. */
  #recordOf({ name, entry }: Change): TokenRecord {
    const version = (this.#parts.store.records.get('api', name)?.version ?? 0) + 1;
    const details = entry === null ? '' : JSON.stringify({ entry, createdBy: null });
    return { type: 'api', name, version, details };
  }

  /** This node comes first in the result. */
  async #change(
    name: string,
    details: ApiDetails | null,
    hasQuorum: boolean,
  ): Promise<ApiTokenDelivery[]> {
    const existed = this.#has(name);
    const record = await this.#parts.store.put('api', name, details);
    const change = { name, entry: details?.entry ?? null, record };
    const isCommitted = hasQuorum && this.#context.tokenLog.commit(record);
    const { node, members } = this.#context.node.status();
    const deliver = async (id: string, member: MemberStatus | null): Promise<ApiTokenDelivery> => {
      try {
        if (member === null) return { id, url: this.#url(), existed, error: null };
        const answer = await ask(await contactOf(this.#context, member), 'apiToken', change);
        return { id, ...answer, error: null };
      } catch (error) {
        // One that is connected and fails may lack the CA's key, and then ignores the records.
        const isAway =
          (error as NodeJS.ErrnoException).syscall === 'connect' ||
          this.#context.node.status().members.some((it) => it.id === id && !it.reachable);
        return {
          id,
          url: null,
          existed: false,
          error: messageOf(error),
          pending: isAway && (await isCommitted),
        };
      }
    };
    const others = members.filter(({ id }) => id !== node).map((it) => deliver(it.id, it));
    await isCommitted;
    return await Promise.all([deliver(node, null), ...others]);
  }

  #has(name: string): boolean {
    return this.#parts.apiFile.list().some((it) => it.name === name);
  }

  #url(): string {
    const { api, node } = this.#context.config();
    if (api.listen === null || api.tokensFile === null) {
      throw new SetupRefusal('api.listen or api.tokensFile is not set');
    }
    const host = isWildcard(api.listen.host) ? node.listen.host : api.listen.host;
    return `${api.tls ? 'https' : 'http'}://${endpointOf(host, api.listen.port).text}/`;
  }
}
