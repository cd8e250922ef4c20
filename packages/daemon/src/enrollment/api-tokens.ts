import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { type ApiToken, type ApiTokenDelivery, Tokens } from '@raftwall/admin-api';
import { isWildcard } from '../config/ip.ts';
import { readTokensText } from '../config/named-files.ts';
import { endpointOf } from '../config/net-fields.ts';
import { messageOf } from '../failure-text.ts';
import { ask, type Exchanges, SetupRefusal } from '../setup/exchange.ts';
import { hashOf } from '../setup/join-token.ts';
import { replaceFile } from '../setup/replace-file.ts';
import { contactOf, type EnrollmentContext } from './context.ts';
import { oneAtATime } from './one-at-a-time.ts';

const linesMax = 1_000;

/** Changes `api.tokensFile` on every member, so that one token works for the whole cluster. */
export class ApiTokens {
  readonly #context: EnrollmentContext;
  readonly #inTurn = oneAtATime();

  constructor(context: EnrollmentContext) {
    this.#context = context;
  }

  /** Replaces a token of the same name. */
  async create(name: string, role: string): Promise<ApiToken> {
    const token = randomBytes(32).toString('hex');
    const members = await this.#deliver(name, `${role} sha256:${hashOf(token)}`);
    const caFile = this.#context.files.ca;
    return { name, role, token, caFile, ca: await readFile(caFile, 'utf8'), members };
  }

  revoke(name: string): Promise<ApiTokenDelivery[]> {
    return this.#deliver(name, null);
  }

  /** Changes this node's file. */
  store({ name, entry }: Exchanges['apiToken'][0]): Promise<Exchanges['apiToken'][1]> {
    const { config, reloadApiTokens, logger } = this.#context;
    return this.#inTurn(async () => {
      const { api, node } = config();
      if (api.listen === null || api.tokensFile === null) {
        throw new SetupRefusal('api.listen or api.tokensFile is not set');
      }
      const before = (await readTokensText(api.tokensFile)).split('\n').filter((it) => it !== '');
      const kept = before.filter((line) => line.trim().split(/\s/)[0] !== name);
      const lines = entry === null ? kept : [...kept, `${name} ${entry}`];
      if (lines.length > linesMax) throw new SetupRefusal(`it has ${linesMax} tokens already`);
      const text = lines.map((line) => `${line}\n`).join('');
      // A file that does not parse would prevent the next start.
      new Tokens(text);
      await replaceFile(api.tokensFile, text);
      await reloadApiTokens();
      logger.info({ audit: { name } }, `${entry ? 'Stored' : 'Revoked'} the API token ${name}`);
      const host = isWildcard(api.listen.host) ? node.listen.host : api.listen.host;
      const url = `${api.tls ? 'https' : 'http'}://${endpointOf(host, api.listen.port).text}/`;
      return { url, existed: kept.length < before.length };
    });
  }

  /** This node comes first in the result. */
  #deliver(name: string, entry: string | null): Promise<ApiTokenDelivery[]> {
    const { node, members } = this.#context.node.status();
    const ordered = members.toSorted((a, b) => Number(b.id === node) - Number(a.id === node));
    const request = { name, entry };
    const deliveries = ordered.map(async (member) => {
      const { id } = member;
      try {
        const answer = await (id === node
          ? this.store(request)
          : ask(await contactOf(this.#context, member), 'apiToken', request));
        return { id, ...answer, error: null };
      } catch (error) {
        return { id, url: null, existed: false, error: messageOf(error) };
      }
    });
    return Promise.all(deliveries);
  }
}
