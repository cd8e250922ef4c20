import { Type } from '@sinclair/typebox';
import type { FastifyRequest } from 'fastify';
import { type Access, requesterOf } from '../access.ts';
import { confirmSeconds, rulesBytesMax } from '../client/rules-limits.ts';
import type { RulesPort } from '../cluster-ports.ts';
import { ProblemError } from '../problem.ts';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';
import { ResultSchema } from './settings.ts';

const strict = { additionalProperties: false };

const RequestSchema = Type.Object(
  {
    text: Type.String({
      maxLength: rulesBytesMax,
      description: 'A file for `nft -f`.',
    }),
    name: Type.Optional(
      Type.String({ maxLength: 255, description: "The file's name in error messages." }),
    ),
    confirmWithinSeconds: Type.Optional(
      Type.Integer({
        minimum: confirmSeconds.min,
        maximum: confirmSeconds.max,
        description: `Default: ${confirmSeconds.default}.`,
      }),
    ),
    confirm: Type.Optional(
      Type.Boolean({ description: 'Confirm at once, if all firewalls still answer.' }),
    ),
    dryRun: Type.Optional(Type.Boolean()),
  },
  strict,
);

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
  },
  { $id: 'RulesResult' },
);

const ViewSchema = Type.Object({
  revision: Type.Integer(),
  text: Type.Union([Type.String(), Type.Null()], {
    description: 'null if that revision has no ruleset.',
  }),
  unconfirmed: Type.Union([
    Type.Object({ by: Type.String(), secondsLeft: Type.Integer() }),
    Type.Null(),
  ]),
});

const QuerySchema = Type.Object(
  { revision: Type.Optional(Type.Integer({ minimum: 0, description: 'Default: the newest.' })) },
  strict,
);

/** The cluster's ruleset, below `/v1/rules`. */
export function addRulesRoutes(app: App, { rules }: RouteContext, access: Access): void {
  const config = { role: 'admin' } as const;
  const response = { 200: RulesResultSchema };
  const by = (request: FastifyRequest): string => requesterOf(access, request)?.name ?? 'nobody';
  const port = (): RulesPort => {
    if (rules === undefined) throw new ProblemError('unsupported', 'This node has no ruleset');
    return rules;
  };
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
  app.post(
    '/v1/rules/apply',
    {
      config,
      // JSON needs two bytes for a tab, a line end or a quotation mark.
      bodyLimit: 2 * rulesBytesMax + 4_096,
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
        summary: 'Keep the new rules, as a revision of the cluster settings',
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
