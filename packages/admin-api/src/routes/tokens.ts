import { Type } from '@sinclair/typebox';
import type { FastifyRequest } from 'fastify';
import { type Access, requesterOf } from '../access.ts';
import { ProblemError } from '../problem.ts';
import type { TokenCreator } from '../token-port.ts';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

const strict = { additionalProperties: false };
const textOrNull = (description: string) =>
  Type.Union([Type.String(), Type.Null()], { description });

const name = Type.String({
  pattern: '^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$',
  description: 'Name of the token, for the log.',
});
const token = Type.String({ description: 'The secret. It cannot be shown again.' });
const id = Type.String({ pattern: '^[0-9a-f]{12}$', description: 'Id of the join token.' });
const expiresAt = Type.String({ description: 'ISO 8601 time.' });
const createdBy = textOrNull(
  'The API token that created it, or `local administrator`. Null if unknown.',
);

const members = Type.Array(
  Type.Object({
    id: Type.String({ description: 'Member id.' }),
    url: textOrNull('Its API and dashboard. Null after an error.'),
    existed: Type.Boolean({ description: 'It had a token of this name.' }),
    error: textOrNull('Why its tokens were not changed.'),
    pending: Type.Optional(
      Type.Boolean({ description: 'It did not answer, and gets the change from the log.' }),
    ),
  }),
  { description: 'The outcome on each member, this one first.' },
);

const joinSchema = {
  operationId: 'createJoinToken',
  summary: 'Create a token with which one node can join the cluster',
  body: Type.Object(
    {
      ttlSeconds: Type.Integer({ minimum: 1, maximum: 2_592_000, description: 'Its lifetime.' }),
    },
    strict,
  ),
  response: {
    200: Type.Object({ token, id: Type.Optional(id), expiresAt }),
  },
};

const role = Type.String({ pattern: '^(reader|operator|admin)$', description: 'Its role.' });

const replace = Type.Optional(
  Type.Boolean({
    description:
      'Replace the token of this name. Otherwise a name that is in use is refused with `token-exists`.',
  }),
);

const createSchema = {
  operationId: 'createApiToken',
  summary: 'Create an API token on all members',
  body: Type.Object({ name, role, replace }, strict),
  response: {
    200: Type.Object({
      ...{ name, role, token, members },
      ca: Type.String({ description: "The cluster's CA certificate, in PEM." }),
      caFile: Type.String({ description: 'Its path on this node.' }),
    }),
  },
};

const revokeSchema = {
  operationId: 'revokeApiToken',
  summary: 'Revoke an API token on all members',
  body: Type.Object({ name }, strict),
  response: { 200: members },
};

const member = Type.String({ description: 'The member that accepts it.' });
const joinListSchema = {
  operationId: 'listJoinTokens',
  summary: 'List the join tokens that can still be used',
  response: { 200: Type.Array(Type.Object({ id, member, createdBy, expiresAt })) },
};

const joinRevokeSchema = {
  operationId: 'revokeJoinToken',
  summary: 'Revoke a join token',
  body: Type.Object({ id }, strict),
  response: { 200: Type.Object({ id }) },
};

const replicated = Type.Boolean({ description: "False if it is only in this node's files." });
const listSchema = {
  operationId: 'listApiTokens',
  summary: 'List the API tokens that this node accepts',
  response: {
    200: Type.Array(
      Type.Object({ name: Type.String({ description: 'Its name.' }), role, createdBy, replicated }),
    ),
  },
};

/** The routes below `/v1/join-tokens` and `/v1/api-tokens`. */
export function addTokenRoutes(app: App, { tokens }: RouteContext, access: Access): void {
  const config = { role: 'admin' } as const;
  const by = (request: FastifyRequest): TokenCreator => {
    const requester = requesterOf(access, request);
    if (requester === null) throw new ProblemError('unauthorized', 'The token was revoked');
    return requester;
  };
  app.get(
    '/v1/join-tokens',
    { config, schema: joinListSchema },
    () => tokens?.listJoinTokens() ?? refuse(),
  );
  app.post(
    '/v1/join-tokens',
    { config, schema: joinSchema },
    (request) => tokens?.createJoinToken(request.body.ttlSeconds, by(request)) ?? refuse(),
  );
  app.post(
    '/v1/join-tokens/revoke',
    { config, schema: joinRevokeSchema },
    ({ body }) => tokens?.revokeJoinToken(body.id) ?? refuse(),
  );
  app.get(
    '/v1/api-tokens',
    { config, schema: listSchema },
    () => tokens?.listApiTokens() ?? refuse(),
  );
  app.post('/v1/api-tokens', { config, schema: createSchema }, (request) => {
    const { name, role, replace = false } = request.body;
    return tokens?.createApiToken(name, role, by(request), { replace }) ?? refuse();
  });
  app.post(
    '/v1/api-tokens/revoke',
    { config, schema: revokeSchema },
    ({ body }) => tokens?.revokeApiToken(body.name) ?? refuse(),
  );
}

function refuse(): never {
  const cause = 'it was not set up by raftwall init or join, and has no peers.tls.caKey';
  throw new ProblemError('setup-refused', `This node cannot manage tokens: ${cause}.`);
}
