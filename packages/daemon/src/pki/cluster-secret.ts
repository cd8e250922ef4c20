import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { SetupRefusal, WrongSecretError } from '../setup/exchange.ts';
import { hashOf, idOf } from '../setup/join-token.ts';
import { idOfKey, newSecretMarker, readSecretKey } from '../setup/secret.ts';
import type { EnrollmentContext } from './context.ts';
import { detailsOf, type JoinDetails } from './token-details.ts';
import type { TokenStore } from './token-store.ts';

/** The record has the form of an expired join token, so that members of earlier releases keep it and never accept it. */
const record: JoinDetails = {
  hash: hashOf('the secret of the cluster'),
  createdAtMs: 0,
  expiresAtMs: 0,
  issuer: '',
  issuerJoinedAt: null,
  caPin: null,
  createdBy: null,
  creators: [],
  use: null,
};

/** The key of the secret on a member. A token record names the newest key, so a change on one member ends the old secret on all. */
export class ClusterSecret {
  readonly #context: EnrollmentContext;
  readonly #store: TokenStore;

  constructor(context: EnrollmentContext, store: TokenStore) {
    this.#context = context;
    this.#store = store;
  }

  /** Records a key that `raftwall up` has changed. The store commits the record when there is a quorum. */
  async recordChange(): Promise<void> {
    const { dataDir } = this.#context.config().node;
    if (!existsSync(newSecretMarker(dataDir))) return;
    const key = await readSecretKey(dataDir);
    if (key !== null) {
      await this.#store.put('join', idOf(record.hash), { ...record, secretId: idOfKey(key) });
      const audit = { secretId: idOfKey(key) };
      this.#context.logger.info({ audit }, 'The cluster has a new secret');
    }
    await rm(newSecretMarker(dataDir), { force: true });
  }

  /** @throws {SetupRefusal} If this member has no secret. @throws {WrongSecretError} If its secret was replaced. */
  async key(): Promise<Buffer> {
    const { node, peers } = this.#context.config();
    const key = peers.secretFile ? await readSecretKey(node.dataDir) : null;
    if (key === null) throw new SetupRefusal('This member has no secret.');
    const newest = detailsOf<JoinDetails>(this.#store.records.get('join', idOf(record.hash)));
    if (newest === null || newest.secretId === idOfKey(key)) return key;
    throw new WrongSecretError("This member's secret was replaced on another member.");
  }
}
