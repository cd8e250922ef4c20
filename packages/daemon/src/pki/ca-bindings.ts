import { messageOf } from '../runtime/failure-text.ts';
import { pinOf, readSigner } from '../setup/certificates.ts';
import { idOf } from '../setup/join-token.ts';
import type { EnrollmentContext } from './context.ts';
import { detailsOf, expiredToken, type JoinDetails } from './token-details.ts';
import type { TokenStore } from './token-store.ts';

/**
 * Binds a credential that gives the CA's key to the CA with which it was first used. A CA is replaced because a stranger has its
 * key, and that stranger may have the credential too.
 *
 * Each pair of a credential and a CA has its own record. So a node that has missed a binding cannot overwrite it.
 */
export class CaBindings {
  readonly #context: Pick<EnrollmentContext, 'files' | 'logger'>;
  readonly #store: TokenStore;
  #pin: string | null = null;

  constructor(context: Pick<EnrollmentContext, 'files' | 'logger'>, store: TokenStore) {
    this.#context = context;
    this.#store = store;
  }

  /** Of the CA whose key this node had at the last `read`. Null if the key was unusable. */
  get pin(): string | null {
    return this.#pin;
  }

  /** Never rejects. */
  async read(): Promise<void> {
    this.#pin = await readSigner(this.#context.files).then(pinOf, () => null);
  }

  /** Binds a credential to the present CA, unless it is bound already. Never rejects. */
  async bind(credential: string): Promise<void> {
    const caPin = this.#pin;
    if (caPin === null || this.#pinsOf(credential).length > 0) return;
    const details = { ...expiredToken(`${credential} ${caPin}`), credential, caPin };
    await this.#store.put('join', idOf(details.hash), details).catch((error: unknown) => {
      this.#context.logger.error(`Could not store the tokens: ${messageOf(error)}`);
    });
  }

  /** Whether a credential belongs to the CA with this pin, and to no other. */
  belongsTo(credential: string, pin: string | null): boolean {
    return pin !== null && this.#pinsOf(credential).every((it) => it === pin);
  }

  #pinsOf(credential: string): readonly (string | null)[] {
    const records = this.#store.records.all().filter(({ type }) => type === 'join');
    return records
      .flatMap((it) => detailsOf<JoinDetails>(it) ?? [])
      .filter((it) => it.credential === credential)
      .map(({ caPin }) => caPin);
  }
}
