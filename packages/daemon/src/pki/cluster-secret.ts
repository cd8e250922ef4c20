import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { RetiredSecretError, SetupRefusal, WrongSecretError } from '../setup/exchange.ts';
import { idOf } from '../setup/join-token.ts';
import { idOfKey, newSecretMarker, readSecretKey } from '../setup/secret.ts';
import type { EnrollmentContext } from './context.ts';
import { detailsOf, expiredToken, type JoinDetails } from './token-details.ts';
import type { TokenParts } from './token-parts.ts';

const record = expiredToken('the secret of the cluster');

/**
 * The key of the secret on a member. A token record names the newest key, so a change on one member ends the old secret on all.
 * Each key is bound to a CA, so a new CA ends the secret too.
 */
export class ClusterSecret {
  readonly #context: EnrollmentContext;
  readonly #parts: TokenParts;

  constructor(context: EnrollmentContext, parts: TokenParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** Records the key's CA, and a change by `raftwall up`. The store commits the records when there is a quorum. */
  async record(): Promise<void> {
    const { dataDir } = this.#context.config().node;
    const { store, bindings } = this.#parts;
    const isChanged = existsSync(newSecretMarker(dataDir));
    const key = await readSecretKey(dataDir);
    if (key !== null) await bindings.bind(idOfKey(key));
    if (!isChanged) return;
    if (key !== null) {
      await store.put('join', idOf(record.hash), { ...record, secretId: idOfKey(key) });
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
    const { records } = this.#parts.store;
    const newest = detailsOf<JoinDetails>(records.get('join', idOf(record.hash)));
    if (newest === null || newest.secretId === idOfKey(key)) return key;
    throw new WrongSecretError("This member's secret was replaced on another member.");
  }

  /**
   * Checks a key against the CA's key that is on the disk now.
   * @throws {RetiredSecretError} If it belongs to another CA. @throws {SetupRefusal} If the CA's key is unusable.
   */
  async requirePresentCa(key: Buffer): Promise<void> {
    const { apiFile, bindings } = this.#parts;
    await apiFile.checkCa();
    if (bindings.pin === null)
      throw new SetupRefusal(
        `${this.#context.files.caKey} is unusable. Copy it from another member`,
      );
    await bindings.bind(idOfKey(key));
    if (!bindings.belongsTo(idOfKey(key), bindings.pin)) throw new RetiredSecretError();
  }
}
