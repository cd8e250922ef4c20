import type { IncomingMessage, RequestOptions } from 'node:http';
import { UnreachableError } from './errors.ts';
import { type ApiAnswer, type ApiRequest, refusalOf, type Transport } from './transport.ts';

/** Where a daemon is: its Unix socket, or an `http:` or `https:` URL. */
export type ClientTarget =
  | { readonly socketPath: string }
  | {
      readonly url: string;
      readonly token?: string;
      /** PEM text of the authority that signed the API's certificate; unless set, those of the system. */
      readonly ca?: string;
    };

/** An answer may be silent for so long; operations that wait for the cluster have no such limit. */
const CONNECT_TIMEOUT_MS = 10_000;

/** Carries requests over a Unix socket or TCP. */
export class NodeTransport implements Transport {
  readonly #target: ClientTarget;

  constructor(target: ClientTarget) {
    this.#target = target;
  }

  async send(request: ApiRequest): Promise<ApiAnswer> {
    const answer = await this.#open(request);
    const status = answer.statusCode ?? 0;
    const body = this.#chunksOf(answer, request.signal);
    if (status < 200 || status >= 300) throw await refusalOf(status, body);
    return { body, header: (name) => answer.headers[name]?.toString() ?? null };
  }

  async *#chunksOf(answer: IncomingMessage, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of answer) yield chunk as Buffer;
    } catch (error) {
      // Of an answer that has begun Node says only that it was aborted, not why.
      throw this.#unreachable(signal?.reason ?? error);
    }
  }

  #open(details: ApiRequest): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const request = requestTo(this.#target, details);
      const timer = setTimeout(() => {
        request.destroy(new Error(`no connection within ${CONNECT_TIMEOUT_MS / 1000} s`));
      }, CONNECT_TIMEOUT_MS);
      request.once('socket', (socket) => {
        if (!socket.connecting) clearTimeout(timer);
        socket.once('connect', () => clearTimeout(timer));
      });
      request.once('close', () => clearTimeout(timer));
      request.once('error', (error) => reject(this.#unreachable(error)));
      request.once('response', resolve);
      request.end(details.body === undefined ? undefined : JSON.stringify(details.body));
    });
  }

  #unreachable(cause: unknown): UnreachableError {
    const name = 'socketPath' in this.#target ? this.#target.socketPath : this.#target.url;
    return new UnreachableError(name, cause);
  }
}

function requestTo(target: ClientTarget, { method = 'GET', path, ...details }: ApiRequest) {
  const options: RequestOptions = {
    method,
    agent: false,
    headers: {
      accept: details.accept ?? 'application/json',
      ...(details.body === undefined ? {} : { 'content-type': 'application/json' }),
      ...('token' in target ? { authorization: `Bearer ${target.token}` } : {}),
    },
    ...(details.signal === undefined ? {} : { signal: details.signal }),
  };
  // Loaded here, because each costs a command line some milliseconds.
  const { request: httpRequest } = process.getBuiltinModule('node:http');
  if ('socketPath' in target) {
    // Without a server name, Node.js derives one, and compiles its slow pattern for IPv6 addresses to do so.
    const local = { ...options, ...target, path, servername: '' };
    return httpRequest(local);
  }
  const url = new URL(path, target.url);
  const tls = target.ca === undefined ? {} : { ca: target.ca };
  return url.protocol === 'https:'
    ? process.getBuiltinModule('node:https').request(url, { ...options, ...tls })
    : httpRequest(url, options);
}
