import { Type } from '@sinclair/typebox';
import type { FastifyRequest } from 'fastify';
import { type Access, requesterOf } from '../access.ts';
import type { SettingsPort } from '../cluster-ports.ts';
import { ProblemError } from '../problem.ts';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

const textLengthMax = 1 << 20;
const strict = { additionalProperties: false };

const FileSchema = Type.Object(
  {
    text: Type.String({
      maxLength: textLengthMax,
      description: 'YAML or JSON: some of the sections, or a whole raftwall.yaml.',
    }),
  },
  strict,
);

const RollbackSchema = Type.Object(
  {
    revision: Type.Optional(
      Type.Integer({
        minimum: 0,
        description:
          'Default: the one before the last change of the settings. 0 returns to the files.',
      }),
    ),
    dryRun: Type.Optional(Type.Boolean()),
  },
  strict,
);

export const ResultSchema = Type.Object(
  {
    revision: Type.Integer({ description: 'The newest one.' }),
    changed: Type.Boolean({
      description: 'Whether the settings differ from those that the log had.',
    }),
    committed: Type.Boolean(),
    cancelled: Type.Optional(
      Type.Boolean({ description: 'Only `POST /v1/rules/cancel` sets it.' }),
    ),
    sections: Type.Array(Type.String(), {
      description: 'Those that come from the log after the change.',
    }),
    differences: Type.Array(
      Type.Object({
        section: Type.String(),
        members: Type.Array(Type.String()),
        before: Type.Unknown(),
        after: Type.Unknown(),
      }),
    ),
    warnings: Type.Array(Type.String()),
    members: Type.Array(
      Type.Object({
        id: Type.String(),
        reachable: Type.Boolean(),
        error: Type.Union([Type.String(), Type.Null()], {
          description: 'Why the committed settings are not in force there.',
        }),
      }),
    ),
  },
  { $id: 'SettingsResult' },
);

const RevisionSchema = Type.Object({
  revision: Type.Integer(),
  atMs: Type.Number(),
  by: Type.String(),
  summary: Type.String(),
  sections: Type.Record(Type.String(), Type.Unknown()),
  hasRules: Type.Optional(Type.Boolean({ description: '`GET /v1/rules` has its ruleset.' })),
});

const fileRoutes = [
  ['apply', 'admin', 'Have all reachable members check cluster settings, and commit them'],
  ['diff', 'operator', 'Have all reachable members check cluster settings, and change nothing'],
] as const;

/** The cluster settings, below `/v1/config`. */
export function addSettingsRoutes(app: App, { settings }: RouteContext, access: Access): void {
  const response = { 200: ResultSchema };
  const by = (request: FastifyRequest): string => requesterOf(access, request)?.name ?? 'nobody';
  const port = (): SettingsPort => {
    if (settings === undefined)
      throw new ProblemError('unsupported', 'This node has no cluster settings');
    return settings;
  };
  for (const [verb, role, summary] of fileRoutes) {
    app.post(
      `/v1/config/${verb}`,
      {
        config: { role },
        bodyLimit: 2 * textLengthMax,
        schema: { operationId: `${verb}Settings`, summary, body: FileSchema, response },
      },
      async (request, reply) =>
        reply.send(await port().apply(request.body.text, by(request), verb === 'diff')),
    );
  }
  app.post(
    '/v1/config/rollback',
    {
      config: { role: 'admin' },
      schema: {
        operationId: 'rollBackSettings',
        summary: 'Commit the cluster settings of an earlier revision again; the rules stay',
        body: RollbackSchema,
        response,
      },
    },
    async (request, reply) =>
      reply.send(
        await port().rollback(request.body.revision, by(request), request.body.dryRun === true),
      ),
  );
  app.get(
    '/v1/config/history',
    {
      schema: {
        operationId: 'listSettingsRevisions',
        summary: 'The changes of the cluster settings among the last 20 revisions, oldest first',
        response: { 200: Type.Array(RevisionSchema) },
      },
    },
    (_request, reply) => reply.send(settings?.history() ?? []),
  );
}
