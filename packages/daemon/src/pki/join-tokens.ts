import type { JoinToken, JoinTokenView, TokenCreator } from '@raftwall/admin-api';
import { pinOf, readSigner } from '../setup/certificates.ts';
import { SetupRefusal } from '../setup/exchange.ts';
import { hashOf, idOf, newJoinToken, parseJoinToken } from '../setup/join-token.ts';
import type { EnrollmentContext } from './context.ts';
import { joinProblem } from './join-validity.ts';
import { detailsOf, type JoinDetails } from './token-details.ts';
import type { TokenParts } from './token-parts.ts';

const openTokensMax = 100;

/** The cluster's join tokens. Any member lists and revokes them. Only the issuer accepts one, so it alone decides whether it was used. */
export class JoinTokens {
  readonly #context: EnrollmentContext;
  readonly #parts: TokenParts;
  readonly #node: string;

  constructor(context: EnrollmentContext, parts: TokenParts) {
    this.#context = context;
    this.#parts = parts;
    this.#node = context.config().node.id;
  }

  /** @throws {SetupRefusal} If too many tokens are open. */
  async create(address: string, ttlSeconds: number, by?: TokenCreator): Promise<JoinToken> {
    const { tokenLog } = this.#context;
    const hasQuorum = await this.#parts.sync.tryCatchUp();
    const caPin = await this.#caPin();
    const issuer = this.#node;
    if (
      this.#valid(this.#all(), caPin).filter((it) => it.issuer === issuer).length >= openTokensMax
    ) {
      throw new SetupRefusal(`This member has ${openTokensMax} unused join tokens already.`);
    }
    const token = newJoinToken(address, caPin);
    const [hash, createdAtMs] = [hashOf(token), Date.now()];
    const expiresAtMs = createdAtMs + ttlSeconds * 1000;
    const record = await this.#parts.store.put('join', idOf(hash), {
      ...{ hash, createdAtMs, expiresAtMs, caPin, use: null },
      ...{ issuer, issuerJoinedAt: tokenLog.joinedAt(issuer) },
      ...{ createdBy: by?.name ?? null, creators: by?.hash === undefined ? [] : [idOf(by.hash)] },
    });
    if (hasQuorum) await tokenLog.commit(record);
    return { token, id: record.name, expiresAt: new Date(expiresAtMs).toJSON() };
  }

  async list(): Promise<JoinTokenView[]> {
    await this.#parts.sync.tryCatchUp();
    return this.#valid(this.#all(), await this.#caPin()).map(
      ({ hash, issuer, createdBy, expiresAtMs }) => {
        return {
          id: idOf(hash),
          member: issuer,
          createdBy,
          expiresAt: new Date(expiresAtMs).toJSON(),
        };
      },
    );
  }

  /** @throws {SetupRefusal} If the token is unknown or used, or its issuer may still accept it. */
  async revoke(id: string): Promise<void> {
    const { sync, store } = this.#parts;
    const hasQuorum = await sync.tryCatchUp();
    const known = store.records.get('join', id);
    if (known === undefined) {
      throw new SetupRefusal(
        `No join token has the id ${id}. Run raftwall token list to see the ids.`,
      );
    }
    const details = detailsOf<JoinDetails>(known);
    const record = details === null ? known : await store.put('join', id, null);
    const isCommitted = hasQuorum && (await this.#context.tokenLog.commit(record));
    if (details?.use) {
      throw new SetupRefusal(
        `The token was already used by ${details.use.id}, which has the CA's key. To end its access, remove it and replace the CA.`,
      );
    }
    if (isCommitted || details?.issuer === this.#node) return;
    throw new SetupRefusal(
      'The revocation is stored on this node, but not committed yet. Run the command on the member that created the token too.',
    );
  }

  /**
   * @returns Why this member does not accept the token, or null.
   * @throws {RefusalError} Without a quorum.
   */
  async problemOf(token: string): Promise<string | null> {
    const hash = hashOf(token);
    const { store, sync, apiFile } = this.#parts;
    const wrong = 'The token is wrong: this member did not create it.';
    if (store.records.get('join', idOf(hash)) === undefined) return wrong;
    await sync.catchUp('Try again when raftwall status shows a quorum.');
    const caPin = await this.#caPin();
    await apiFile.checkCa();
    const details = this.#find(token);
    if (details === null) return 'The token was revoked.';
    if (details.hash !== hash || details.issuer !== this.#node) return wrong;
    const pinned = { ...details, caPin: parseJoinToken(token)?.caPin ?? '' };
    return this.#problem(pinned, caPin, apiFile.adminIds());
  }

  /** @throws {SetupRefusal} If it has just been revoked. */
  async use(token: string, id: string, receipt: string): Promise<void> {
    const details = this.#find(token);
    if (details === null) throw new SetupRefusal('The token was revoked.');
    await this.#update({ ...details, use: { id, receiptHash: hashOf(receipt) } });
  }

  /** Binds the receipt to the membership that it has created. */
  async noteAdded(receipt: string): Promise<void> {
    await this.#parts.sync.tryCatchUp();
    const details = this.#usedWith(receipt);
    if (!details?.use) return;
    const joinedAt = this.#context.tokenLog.joinedAt(details.use.id);
    await this.#update({ ...details, use: { ...details.use, joinedAt } });
  }

  /** The member that joined with this receipt. Null once it was removed, or it could get its token back. */
  async userOf(receipt: string): Promise<string | null> {
    const use = this.#usedWith(receipt)?.use;
    if (!use) return null;
    await this.#parts.sync.catchUp('The join was not undone.');
    if (use.joinedAt === undefined) return use.id;
    return use.joinedAt !== null && use.joinedAt === this.#context.tokenLog.joinedAt(use.id)
      ? use.id
      : null;
  }

  /** Makes the token valid again, until it expires. */
  async release(receipt: string): Promise<void> {
    const details = this.#usedWith(receipt);
    if (details !== undefined) await this.#update({ ...details, use: null });
  }

  async #update(details: JoinDetails): Promise<void> {
    await this.#context.tokenLog.commit(
      await this.#parts.store.put('join', idOf(details.hash), details),
    );
  }

  #valid(tokens: readonly JoinDetails[], caPin: string): readonly JoinDetails[] {
    const { store, apiFile } = this.#parts;
    const adminIds = apiFile.adminIds();
    return tokens.filter((it) => {
      // A creator without a record may be only in the issuer's file.
      const isKnown = it.issuer === this.#node || store.records.get('api', it.createdBy ?? '');
      return this.#problem(it, caPin, isKnown ? adminIds : it.creators) === null;
    });
  }

  #problem(token: JoinDetails, caPin: string, adminIds: readonly string[]): string | null {
    const issuerJoinedAt = this.#context.tokenLog.joinedAt(token.issuer);
    return joinProblem(token, { nowMs: Date.now(), caPin, adminIds, issuerJoinedAt });
  }

  async #caPin(): Promise<string> {
    return pinOf(await readSigner(this.#context.files));
  }

  #find(token: string): JoinDetails | null {
    return detailsOf(this.#parts.store.records.get('join', idOf(hashOf(token))));
  }

  #usedWith(receipt: string): JoinDetails | undefined {
    const hash = hashOf(receipt);
    return this.#all().find(
      ({ issuer, use }) => issuer === this.#node && use?.receiptHash === hash,
    );
  }

  #all(): readonly JoinDetails[] {
    const records = this.#parts.store.records.all().filter(({ type }) => type === 'join');
    return records.flatMap((it) => detailsOf<JoinDetails>(it) ?? []);
  }
}
