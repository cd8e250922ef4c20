import { isIP } from 'node:net';
import type { FastifyRequest } from 'fastify';
import { includesRole, type Requester, type Role, type Tokens } from './auth.ts';
import { ProblemError } from './problem.ts';

/** How requesters of one listener are known: all are the administrator, or by token, or nobody knows them. */
export type Access =
  | { readonly kind: 'administrator' }
  | { readonly kind: 'tokens'; readonly tokens: Tokens }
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
