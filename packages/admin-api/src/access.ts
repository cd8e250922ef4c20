import { isIP } from 'node:net';
import type { FastifyRequest } from 'fastify';
import { includesRole, type Requester, type Role, type Tokens } from './auth.ts';
import { ProblemError } from './problem.ts';
import type { TokenPort } from './token-port.ts';
import type { App } from './type-provider.ts';

/** A listener whose tokens can change. */
export interface TokenAccess {
  readonly kind: 'tokens';
  tokens: Tokens;
  /** The GET requests that are being answered, at most one per connection. Some are streams without an end. */
  readonly reads?: Set<FastifyRequest>;
}

/** How requesters of one listener are known: all are the administrator, or by token, or nobody knows them. */
export type Access =
  | { readonly kind: 'administrator' }
  | TokenAccess
  | { readonly kind: 'anonymous' };

/** @throws {ProblemError} If the requester may not call the route. */
export function authorize(access: Access, request: FastifyRequest): void {
  const needed = request.routeOptions.config.role ?? 'reader';
  if (access.kind === 'anonymous') checkHost(request.headers.host);
  if (needed === 'open' || request.is404) return;
  const requester = requesterOf(access, request);
  if (requester === null) {
    throw new ProblemError('unauthorized', 'Send a valid token as "Authorization: Bearer TOKEN"');
  }
  if (!includesRole(requester.role, needed)) {
    throw new ProblemError('forbidden', forbidden(access, requester.role, needed));
  }
}

/** Takes new tokens, and closes the streams and downloads that they do not allow. */
export function replaceTokens(access: TokenAccess, tokens: Tokens): void {
  const earlier = access.tokens;
  access.tokens = tokens;
  if (tokens.includes(earlier)) return;
  for (const request of access.reads ?? []) {
    try {
      authorize(access, request);
    } catch {
      request.socket.destroy();
    }
  }
}

/** Checks the token again just before the handler: it may have been revoked while the body arrived, or while this node was away. */
export function addRevocationCheck(app: App, access: TokenAccess, port?: TokenPort): void {
  app.addHook('preHandler', async (request, reply) => {
    const { role } = request.routeOptions.config;
    if (role === 'operator' || role === 'admin') await port?.catchUp();
    authorize(access, request);
    if (request.method !== 'GET') return;
    if (request.socket.destroyed) return void reply.hijack();
    access.reads?.add(request);
    reply.raw.once('close', () => access.reads?.delete(request));
  });
}

export function requesterOf(access: Access, request: FastifyRequest): Requester | null {
  if (access.kind === 'administrator') return { name: 'local administrator', role: 'admin' };
  if (access.kind === 'anonymous') return { name: 'anonymous', role: 'reader' };
  return access.tokens.find(request.headers.authorization);
}

function forbidden(access: Access, role: Role, needed: Role): string {
  if (access.kind === 'tokens')
    return `The token's role is ${role}, but this request needs ${needed}`;
  return 'Changes over TCP need api.tokensFile; use the Unix socket instead';
}

/** Without tokens, a name that a web page had resolved to this machine must not open the API to that page. */
function checkHost(header: string | undefined): void {
  const host = (header ?? '').replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
  if (host === 'localhost' || isIP(host) !== 0) return;
  throw new ProblemError(
    'forbidden',
    `The Host header is ${JSON.stringify(host)}. Without api.tokensFile it must be an IP address or localhost.`,
  );
}
