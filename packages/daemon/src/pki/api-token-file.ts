import { type Requester, Tokens } from '@raftwall/admin-api';
import { readTokensText } from '../config/named-files.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { idOf } from '../setup/join-token.ts';
import { replaceFile } from '../setup/replace-file.ts';
import type { CaBindings } from './ca-bindings.ts';
import type { EnrollmentContext } from './context.ts';
import { type ApiDetails, detailsOf } from './token-details.ts';
import type { TokenStore } from './token-store.ts';

/** All tokens whose records name no CA count as this one credential. */
const olderTokens = 'API tokens without a CA';

/**
 * The API tokens of this node: the lines of `api.tokensFile`, where a token record overrides those with its name. An admin token
 * can get the CA's key, so its record counts only with the CA under which it was created.
 */
export class ApiTokenFile {
  readonly #context: EnrollmentContext;
  readonly #records: TokenStore['records'];
  readonly #bindings: CaBindings;
  /** As last read without an error, so that a revocation also works while the file is damaged. */
  #lines: readonly string[] = [];

  constructor(context: EnrollmentContext, records: TokenStore['records'], bindings: CaBindings) {
    this.#context = context;
    this.#records = records;
    this.#bindings = bindings;
  }

  /** The valid tokens, in the format of the file. */
  get text(): string {
    return this.#merged()
      .map((line) => `${line}\n`)
      .join('');
  }

  list(): readonly Required<Requester>[] {
    return new Tokens(this.text).list();
  }

  adminIds(): readonly string[] {
    return this.list().flatMap(({ role, hash }) => (role === 'admin' ? idOf(hash) : []));
  }

  /** Reads the CA's key again, and applies a change of it to the tokens. Never rejects. */
  async checkCa(): Promise<void> {
    const before = this.#bindings.pin;
    await this.#bindings.read();
    if (this.#bindings.pin !== before) await this.update();
    await this.#bindings.bind(olderTokens);
  }

  /** For a start or a reload. @throws {Error} If the file cannot be read, or has a bad line. */
  async read(file: string): Promise<string> {
    const names = await this.#load(file);
    this.#warnOfEdits(file, names);
    return this.text;
  }

  /**
   * Gives the API its tokens, and writes them to the file. Never rejects.
   * @param isStart No record has changed, so any difference is an edit.
   */
  async update(isStart = false): Promise<void> {
    const { config, setApiTokens, logger } = this.#context;
    const { listen, tokensFile: file } = config().api;
    if (listen === null || file === null) return;
    try {
      const names = await this.#load(file).finally(() => setApiTokens(new Tokens(this.text)));
      if (names.length === 0) return;
      if (isStart) this.#warnOfEdits(file, names);
      else for (const name of names) this.#logChange(name);
      await replaceFile(file, this.text);
    } catch (error) {
      logger.warn(
        `The cluster's API tokens are in effect, but ${file} was not updated: ${messageOf(error)}`,
      );
    }
  }

  /** @returns The names for which the file differs from the records. */
  async #load(file: string): Promise<readonly string[]> {
    const text = await readTokensText(file);
    // It throws at a bad line.
    new Tokens(text);
    this.#lines = text.split('\n').filter((line) => line !== '');
    const [found, wanted] = [new Set(this.#lines), new Set(this.#merged())];
    const differing = [...found, ...wanted].filter((line) => found.has(line) !== wanted.has(line));
    return [...new Set(differing.map(nameOf))];
  }

  #merged(): readonly string[] {
    const own = this.#lines.filter((line) => this.#records.get('api', nameOf(line)) === undefined);
    const valid = this.#records
      .all()
      .filter((it) => it.type === 'api' && it.details !== '' && !this.#isRetired(it.name));
    return [...own, ...valid.map((it) => `${it.name} ${detailsOf<ApiDetails>(it)?.entry}`)];
  }

  /** Whether it is an admin token of another CA. */
  #isRetired(name: string): boolean {
    const details = detailsOf<ApiDetails>(this.#records.get('api', name));
    if (!details?.entry.startsWith('admin ')) return false;
    const { pin } = this.#bindings;
    if (details.caPin === undefined) return !this.#bindings.belongsTo(olderTokens, pin);
    return details.caPin !== pin;
  }

  #logChange(name: string): void {
    const { logger, files } = this.#context;
    const audit = { name };
    if (this.#isRetired(name)) {
      const cause =
        this.#bindings.pin === null
          ? `${files.caKey} is unusable. Copy it from another member.`
          : 'it is from before the CA was replaced. Create it again if you need it.';
      logger.warn({ audit }, `The admin token ${name} is not valid, because ${cause}`);
      return;
    }
    const verb = this.#records.get('api', name)?.details ? 'Stored' : 'Revoked';
    logger.info({ audit }, `${verb} the API token ${name}`);
  }

  #warnOfEdits(file: string, names: readonly string[]): void {
    for (const name of names) if (this.#isRetired(name)) this.#logChange(name);
    const edited = names.filter((name) => !this.#isRetired(name));
    if (edited.length === 0) return;
    this.#context.logger.warn(
      `Changes in ${file} have no effect on these tokens: ${edited.join(', ')}. Use raftwall api-token create or revoke.`,
    );
  }
}

function nameOf(line: string): string {
  return line.trim().split(/\s/)[0] ?? '';
}
