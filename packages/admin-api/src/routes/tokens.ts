import { Type } from '@sinclair/typebox';
import { ProblemError } from '../problem.ts';
import type { TokenPort } from '../token-port.ts';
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

const members = Type.Array(
  Type.Object({
    id: Type.String({ description: 'Member id.' }),
    url: textOrNull('Its API and dashboard. Null after an error.'),
    existed: Type.Boolean({ description: 'It had a token of this name.' }),
    error: textOrNull('Why its tokens were not changed.'),
  }),
  { description: 'The outcome on each member, this one first.' },
);

const joinSchema = {
  summary: 'Create a token with which one node can join the cluster',
  body: Type.Object(
    {
      ttlSeconds: Type.Integer({ minimum: 1, maximum: 2_592_000, description: 'Its lifetime.' }),
    },
    strict,
  ),
  response: {
    200: Type.Object({ token, expiresAt: Type.String({ description: 'ISO 8601 time.' }) }),
  },
};

const role = Type.String({ pattern: '^(reader|operator|admin)$', description: 'Its role.' });

const createSchema = {
  summary: 'Create an API token on all members; it replaces one of the same name',
  body: Type.Object({ name, role }, strict),
  response: {
    200: Type.Object({
      ...{ name, role, token, members },
      ca: Type.String({ description: "The cluster's CA certificate, in PEM." }),
      caFile: Type.String({ description: 'Its path on this node.' }),
    }),
  },
};

const revokeSchema = {
  summary: 'Revoke an API token on all members',
  body: Type.Object({ name }, strict),
  response: { 200: members },
};

/** `POST /v1/join-tokens`, `/v1/api-tokens` and `/v1/api-tokens/revoke`. */
export function addTokenRoutes(app: App, { tokens }: RouteContext): void {
  const config = { role: 'admin' } as const;
  const port = (): TokenPort => {
    if (tokens !== undefined) return tokens;
    const cause = 'it was not set up by raftwall init or join, and has no peers.tls.caKey';
    throw new ProblemError('setup-refused', `This node cannot manage tokens: ${cause}.`);
  };
  app.post('/v1/join-tokens', { config, schema: joinSchema }, ({ body }) =>
    port().createJoinToken(body.ttlSeconds),
  );
  app.post('/v1/api-tokens', { config, schema: createSchema }, ({ body }) =>
    port().createApiToken(body.name, body.role),
  );
  app.post('/v1/api-tokens/revoke', { config, schema: revokeSchema }, ({ body }) =>
    port().revokeApiToken(body.name),
  );
}
