import { type Requester, Tokens } from '@raftwall/admin-api';
import { readTokensText } from '../config/named-files.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { idOf } from '../setup/join-token.ts';
import { replaceFile } from '../setup/replace-file.ts';
import type { EnrollmentContext } from './context.ts';
import { type ApiDetails, detailsOf } from './token-details.ts';
import type { TokenStore } from './token-store.ts';

/** The API tokens of this node: the lines of `api.tokensFile`, where a token record overrides those with its name. */
export class ApiTokenFile {
  readonly #context: EnrollmentContext;
  readonly #records: TokenStore['records'];
  /** As last read without an error, so that a revocation also works while the file is damaged. */
  #lines: readonly string[] = [];

  constructor(context: EnrollmentContext, records: TokenStore['records']) {
    this.#context = context;
    this.#records = records;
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

  /** For a start or a reload. @throws {Error} If the file cannot be read, or has a bad line. */
  async read(file: string): Promise<string> {
    const names = await this.#load(file);
    if (names.length > 0) this.#warnOfEdits(file, names);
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
      else
        for (const name of names) {
          const verb = this.#records.get('api', name)?.details ? 'Stored' : 'Revoked';
          logger.info({ audit: { name } }, `${verb} the API token ${name}`);
        }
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
      .filter(({ type, details }) => type === 'api' && details !== '');
    return [...own, ...valid.map((it) => `${it.name} ${detailsOf<ApiDetails>(it)?.entry}`)];
  }

  #warnOfEdits(file: string, names: readonly string[]): void {
    this.#context.logger.warn(
      `Changes in ${file} have no effect on these tokens: ${names.join(', ')}. Use raftwall api-token create or revoke.`,
    );
  }
}

function nameOf(line: string): string {
  return line.trim().split(/\s/)[0] ?? '';
}
