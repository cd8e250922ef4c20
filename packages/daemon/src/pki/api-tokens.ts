import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { ApiToken, ApiTokenDelivery, ApiTokenView, TokenCreator } from '@raftwall/admin-api';
import { type MemberStatus, type TokenRecord, tokenRecordsMax } from '@raftwall/replicator';
import { Turns } from '@raftwall/replicator/tasks';
import { messageOf } from '../runtime/failure-text.ts';
import { ask, type Exchanges, SetupRefusal } from '../setup/exchange.ts';
import { hashOf, idOf } from '../setup/join-token.ts';
import { apiUrl } from './api-url.ts';
import { contactOf, type EnrollmentContext } from './context.ts';
import { type ApiDetails, detailsOf, isUsable } from './token-details.ts';
import type { TokenParts } from './token-parts.ts';

type Change = Exchanges['apiToken'][0];
type Answer = Exchanges['apiToken'][1];

class TokenExistsError extends Error {
  override readonly name = 'TokenExistsError';
  readonly code = 'token-exists';

  constructor(tokenName: string) {
    super(`An API token named ${tokenName} exists. Nothing was changed.`);
  }
}

/**
 * Creates and revokes API tokens for the whole cluster. A change goes into the log, and also directly to each member: that works
 * without a quorum.
 */
export class ApiTokens {
  readonly #context: EnrollmentContext;
  readonly #parts: TokenParts;
  readonly #turns = new Turns();

  constructor(context: EnrollmentContext, parts: TokenParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** @throws {TokenExistsError} If the name is in use, unless `replace` is set. */
  async create(name: string, role: string, replace: boolean, by?: TokenCreator): Promise<ApiToken> {
    const { sync, store, apiFile, bindings } = this.#parts;
    const caFile = this.#context.files.ca;
    const ca = await readFile(caFile, 'utf8');
    const hasQuorum = await sync.tryCatchUp();
    await apiFile.checkCa();
    if (by?.hash !== undefined && !(hasQuorum && apiFile.adminIds().includes(idOf(by.hash)))) {
      throw new SetupRefusal(`The token ${by.name} was revoked, or this node has lost its quorum.`);
    }
    if (!this.has(name) && apiFile.list().length >= tokenRecordsMax) {
      throw new SetupRefusal(`There are ${tokenRecordsMax} API tokens already. Revoke one first.`);
    }
    if (role === 'admin' && bindings.pin === null) {
      const { caKey } = this.#context.files;
      throw new SetupRefusal(`${caKey} is unusable. Copy it from another member.`);
    }
    const token = randomBytes(32).toString('hex');
    const details = {
      entry: `${role} sha256:${hashOf(token)}`,
      createdBy: by?.name ?? null,
      ...(bindings.pin !== null && { caPin: bindings.pin }),
    };
    const newest = store.newest('api', name, details);
    const record = replace ? newest : await this.#addNew(newest, hasQuorum);
    return { name, role, token, caFile, ca, members: await this.#spread(record, hasQuorum) };
  }

  async revoke(name: string): Promise<ApiTokenDelivery[]> {
    const { sync, store } = this.#parts;
    const hasQuorum = await sync.tryCatchUp();
    return await this.#spread(store.newest('api', name, null), hasQuorum);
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

  has(name: string): boolean {
    return this.#parts.apiFile.list().some((it) => it.name === name);
  }

  /**
   * Takes a change from another member.
   * @param requireMember Throws if the sender is no longer a member.
   */
  async receive(change: Change, requireMember: () => void): Promise<Answer> {
    const { sync, store } = this.#parts;
    const { record } = change;
    if (!isUsable(record) || record.type !== 'api')
      throw new SetupRefusal('The token is not valid.');
    const existed = this.#hasOther(record);
    if (record.details !== '') {
      // This node may have missed the sender's removal, and would pass its token on to the cluster.
      await sync.catchUp('It takes no new token until then.');
      requireMember();
    }
    if (change.isNew) return { url: null, existed: !(await this.#commitIfFree(record)) };
    await store.merge([record]);
    return { url: await this.#url(), existed };
  }

  /**
   * Stores a record whose name must be free.
   * @returns The record as it is stored.
   * @throws {TokenExistsError}
   */
  async #addNew(record: TokenRecord, hasQuorum: boolean): Promise<TokenRecord> {
    const { store } = this.#parts;
    const { name } = record;
    if ((await this.#isUsedElsewhere(name)) || this.has(name)) throw new TokenExistsError(name);
    if (hasQuorum) {
      if (await this.#commitAtLeader(record)) return record;
      throw new TokenExistsError(name);
    }
    // With the lowest possible version, it gives way to any change of this name that this node has missed.
    const lowest = { ...record, version: this.#nextVersion(name) };
    await store.merge([lowest]);
    return lowest;
  }

  /** The log lacks the tokens that an operator has written into a member's file. */
  async #isUsedElsewhere(name: string): Promise<boolean> {
    const { node, members } = this.#context.node.status();
    const others = members.filter(({ id, reachable }) => id !== node && reachable);
    const answers = await Promise.allSettled(
      others.map(async (it) => ask(await contactOf(this.#context, it), 'hasApiToken', { name })),
    );
    return answers.some((it) => it.status === 'fulfilled' && it.value);
  }

  /** Two members may be asked for one name at the same time, so the leader decides. @returns Whether the name was free. */
  async #commitAtLeader(record: TokenRecord): Promise<boolean> {
    const { node, leader, members } = this.#context.node.status();
    const other = members.find(({ id }) => id === leader && id !== node);
    if (other === undefined) return await this.#commitIfFree(record);
    const change = { record, isNew: true };
    try {
      return !(await ask(await contactOf(this.#context, other), 'apiToken', change)).existed;
    } catch (error) {
      throw new SetupRefusal(
        `The leader ${leader} did not confirm the new token: ${messageOf(error)}. Try again. If that fails too, add --replace.`,
      );
    }
  }

  #commitIfFree(record: TokenRecord): Promise<boolean> {
    const { sync, store } = this.#parts;
    return this.#turns.take(async () => {
      await sync.catchUp('Try again.');
      if (this.#hasOther(record)) return false;
      await store.merge([record]);
      await this.#context.tokenLog.commit(record);
      await sync.tryCatchUp();
      // A new leader may have committed another token meanwhile.
      return !this.#hasOther(record);
    });
  }

  #nextVersion(name: string): number {
    return (this.#parts.store.records.get('api', name)?.version ?? 0) + 1;
  }

  /** This node comes first in the result. */
  async #spread(record: TokenRecord, hasQuorum: boolean): Promise<ApiTokenDelivery[]> {
    const existed = this.#hasOther(record);
    await this.#parts.store.merge([record]);
    const isCommitted = hasQuorum && this.#context.tokenLog.commit(record);
    const { node, members } = this.#context.node.status();
    const deliver = async (id: string, member: MemberStatus | null): Promise<ApiTokenDelivery> => {
      try {
        if (member === null) return { id, url: await this.#url(), existed, error: null };
        const answer = await ask(await contactOf(this.#context, member), 'apiToken', { record });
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

  /** Whether this node accepts another token under the record's name. */
  #hasOther({ name, details }: TokenRecord): boolean {
    return this.#parts.apiFile.list().some((it) => it.name === name && !details.includes(it.hash));
  }

  #url(): Promise<string> {
    return apiUrl(this.#context.config(), this.#context.vips());
  }
}
