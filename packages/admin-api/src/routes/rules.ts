import { Type } from '@sinclair/typebox';
import type { FastifyRequest } from 'fastify';
import { type Access, requesterOf } from '../access.ts';
import { confirmSeconds, messageLengthMax, rulesBytesMax } from '../client/rules-limits.ts';
import type { RulesPort } from '../cluster-ports.ts';
import { ProblemError } from '../problem.ts';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';
import { ResultSchema } from './settings.ts';

const strict = { additionalProperties: false };

const originsMax = 2_048;

const optionFields = {
  confirmWithinSeconds: Type.Optional(
    Type.Integer({
      minimum: confirmSeconds.min,
      maximum: confirmSeconds.max,
      description: `Default: ${confirmSeconds.default}.`,
    }),
  ),
  confirm: Type.Optional(
    Type.Boolean({ description: 'Confirm at once, if the sessions and the cluster still work.' }),
  ),
  force: Type.Optional(
    Type.Boolean({
      description:
        'Keep the rules even if most sessions stop, or they block the cluster. Otherwise they are undone, and the answer is the problem `rules-returned`. It also allows a file that removes the forward chain, the input chain, their drop policy or all NAT chains.',
    }),
  ),
  message: Type.Optional(
    Type.String({
      maxLength: messageLengthMax,
      pattern: '^[^\\u0000-\\u001f\\u007f-\\u009f]+$',
      description: 'One line for the history.',
    }),
  ),
  dryRun: Type.Optional(Type.Boolean()),
};

const OriginSchema = Type.Object(
  {
    line: Type.Integer({ minimum: 1 }),
    file: Type.String({ maxLength: 4_096 }),
    fileLine: Type.Integer({ minimum: 1 }),
  },
  strict,
);

const RequestSchema = Type.Object(
  {
    text: Type.String({
      maxLength: rulesBytesMax,
      description: 'A file for `nft -f`. It can include only files below rules.d.',
    }),
    name: Type.Optional(
      Type.String({ maxLength: 255, description: "The file's name in error messages." }),
    ),
    origins: Type.Optional(
      Type.Array(OriginSchema, {
        minItems: 1,
        maxItems: originsMax,
        description:
          'For error messages, if the text is joined from several files: the line at which each part begins, and its place in its file.',
      }),
    ),
    ...optionFields,
  },
  strict,
);

const RollbackSchema = Type.Object(
  {
    revision: Type.Optional(
      Type.Integer({
        minimum: 0,
        description: 'Default: the one before the last confirmed change of the rules.',
      }),
    ),
    ...optionFields,
  },
  strict,
);

const RevisionSchema = Type.Object({
  revision: Type.Integer(),
  atMs: Type.Number(),
  by: Type.String(),
  summary: Type.String(),
  message: Type.Union([Type.String(), Type.Null()]),
});

const LocalFilesSchema = Type.Object({
  directory: Type.String(),
  files: Type.Array(Type.String(), { description: 'Below the directory.' }),
});

const TrafficSchema = Type.Object({
  node: Type.String(),
  sessions: Type.Integer({ description: 'The size of its sample of live sessions.' }),
  stopped: Type.Integer(),
  servers: Type.Array(Type.String(), {
    description:
      'The address and port of some servers whose sessions or new connections have stopped.',
  }),
  error: Type.Union([Type.String(), Type.Null()], {
    description: 'Why the traffic could not be counted.',
  }),
});

const RulesResultSchema = Type.Object(
  {
    ...ResultSchema.properties,
    secondsLeft: Type.Optional(
      Type.Integer({ description: 'Present if the change needs a confirmation.' }),
    ),
    traffic: Type.Optional(Type.Array(TrafficSchema)),
    drift: Type.Optional(
      Type.Array(
        Type.Object({ members: Type.Array(Type.String()), lines: Type.Array(Type.String()) }),
        { description: 'How the kernels differed from the confirmed ruleset.' },
      ),
    ),
  },
  { $id: 'RulesResult' },
);

const ViewSchema = Type.Object({
  revision: Type.Integer(),
  text: Type.Union([Type.String(), Type.Null()], {
    description: 'null if that revision has no ruleset.',
  }),
  unconfirmed: Type.Union([
    Type.Object({
      by: Type.String(),
      message: Type.Union([Type.String(), Type.Null()]),
      secondsLeft: Type.Integer(),
    }),
    Type.Null(),
  ]),
});

const QuerySchema = Type.Object(
  { revision: Type.Optional(Type.Integer({ minimum: 0, description: 'Default: the newest.' })) },
  strict,
);

/** The cluster's ruleset, below `/v1/rules`. */
export function addRulesRoutes(app: App, { rules }: RouteContext, access: Access): void {
  const port = (): RulesPort => {
    if (rules === undefined) throw new ProblemError('unsupported', 'This node has no ruleset');
    return rules;
  };
  addReadingRoutes(app, port, () => rules?.history() ?? []);
  addChangingRoutes(app, port, (request) => requesterOf(access, request)?.name ?? 'nobody');
}

function addReadingRoutes(app: App, port: () => RulesPort, history: RulesPort['history']): void {
  app.get(
    '/v1/rules',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'getRules',
        summary: "The cluster's confirmed ruleset, and any change that is not confirmed yet",
        querystring: QuerySchema,
        response: { 200: ViewSchema },
      },
    },
    async (request, reply) => reply.send(await port().show(request.query.revision)),
  );
  app.get(
    '/v1/rules/history',
    {
      schema: {
        operationId: 'listRulesRevisions',
        summary: 'The changes of the rules among the last 20 revisions, oldest first',
        response: { 200: Type.Array(RevisionSchema) },
      },
    },
    (_request, reply) => reply.send(history()),
  );
  app.get(
    '/v1/rules/local-files',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'listLocalRulesFiles',
        summary: 'The files that any reachable firewall has below rules.d',
        response: { 200: LocalFilesSchema },
      },
    },
    async (_request, reply) => reply.send(await port().localFiles()),
  );
}

function addChangingRoutes(
  app: App,
  port: () => RulesPort,
  by: (request: FastifyRequest) => string,
): void {
  const config = { role: 'admin' } as const;
  const response = { 200: RulesResultSchema };
  app.post(
    '/v1/rules/rollback',
    {
      config,
      schema: {
        operationId: 'rollBackRules',
        summary: 'Load the ruleset of an earlier revision, as a change like any other',
        body: RollbackSchema,
        response,
      },
    },
    async (request, reply) => reply.send(await port().rollback(request.body, by(request))),
  );
  app.post(
    '/v1/rules/apply',
    {
      config,
      // JSON needs two bytes for a tab, a line end or a quotation mark.
      bodyLimit: 2 * rulesBytesMax + 256 * originsMax,
      schema: {
        operationId: 'applyRules',
        summary:
          'Load an nftables file on all firewalls, until it is confirmed or the time is over',
        body: RequestSchema,
        response,
      },
    },
    async (request, reply) => reply.send(await port().apply(request.body, by(request))),
  );
  app.post(
    '/v1/rules/confirm',
    {
      config,
      schema: {
        operationId: 'confirmRules',
        summary: 'Keep the new rules, as a revision',
        response,
      },
    },
    async (request, reply) => reply.send(await port().confirm(by(request))),
  );
  app.post(
    '/v1/rules/cancel',
    {
      config,
      schema: {
        operationId: 'cancelRules',
        summary: 'Return from unconfirmed rules before their deadline',
        response,
      },
    },
    async (_request, reply) => reply.send(await port().cancel()),
  );
}
