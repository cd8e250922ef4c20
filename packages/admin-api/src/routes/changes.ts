import { MoveTrafficSchema, StatusSchema } from '@raftwall/replicator/schemas';
import { Type } from '@sinclair/typebox';
import { maintenanceSecondsMax } from '../client/drain-options.ts';
import type { App } from '../type-provider.ts';
import { WaitSchema, waitMsOf } from './move-wait.ts';
import type { RouteContext } from './route-context.ts';

const ForceSchema = Type.Optional(
  Type.Boolean({
    description:
      'Move the traffic even if the target has other rules, and leave it there if it fails.',
  }),
);

const TransferredSchema = Type.Object({
  target: Type.String(),
  traffic: Type.Optional(
    Type.Array(MoveTrafficSchema, {
      description:
        'The result of each firewall that gave traffic away. Absent if none did, and with `force`.',
    }),
  ),
});

const TransferSchema = Type.Object(
  {
    target: Type.String({ minLength: 1, maxLength: 63, description: 'Member id.' }),
    group: Type.Optional(
      Type.String({ minLength: 1, maxLength: 63, description: 'Move only this traffic group.' }),
    ),
    force: ForceSchema,
    waitSeconds: WaitSchema,
  },
  { additionalProperties: false },
);

const ReconcileSchema = Type.Object(
  {
    reason: Type.Optional(
      Type.String({ maxLength: 200, description: 'Shown in the log and the status.' }),
    ),
  },
  { additionalProperties: false },
);

const LimitSchema = Type.Object(
  {
    flowsMax: Type.Integer({
      minimum: 1,
      maximum: 100_000_000,
      description: 'Maximum number of flows. A lower limit deletes none.',
    }),
  },
  { additionalProperties: false },
);

const DrainQuerySchema = Type.Object({
  persistent: Type.Optional(
    Type.Boolean({ description: 'Stay drained after a restart or a reboot.' }),
  ),
  forSeconds: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: maintenanceSecondsMax,
      description:
        'Announce maintenance, which raises no alerts. The drain ends after this time, or when the node is ready after a reboot. It overrides `persistent`.',
    }),
  ),
  force: ForceSchema,
  waitSeconds: WaitSchema,
});

const DrainedSchema = Type.Object({ drained: Type.Boolean() });

const DrainResultSchema = Type.Object({
  drained: Type.Boolean(),
  traffic: Type.Optional(
    Type.Array(MoveTrafficSchema, {
      description:
        'The result of the move. Absent if the node had no traffic to give away, and with `force`.',
    }),
  ),
});

const ReconciledSchema = Type.Object({
  lastReconcile: StatusSchema.properties.kernel.properties.lastReconcile,
});

/** `POST /v1/transfer`, `/v1/drain`, `/v1/undrain` and `/v1/reconcile`, `PUT /v1/flows/limit`. */
export function addChangeRoutes(app: App, { node }: RouteContext): void {
  app.post(
    '/v1/transfer',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'transfer',
        summary: 'Move leadership and the VIPs to a member, once it has caught up',
        body: TransferSchema,
        response: { 200: TransferredSchema },
      },
    },
    async ({ body }) => {
      const traffic = await node.transfer(
        body.target,
        body.group ?? null,
        body.force,
        waitMsOf(body),
      );
      return { target: body.target, ...(traffic.length > 0 && { traffic }) };
    },
  );
  app.post(
    '/v1/drain',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'drain',
        summary: 'Move traffic and leadership off this node until `undrain` or a restart',
        querystring: DrainQuerySchema,
        response: { 200: DrainResultSchema },
      },
    },
    async ({ query }) => {
      const { persistent, forSeconds, force } = query;
      const traffic = await (forSeconds === undefined
        ? node.drain(persistent, force, waitMsOf(query))
        : node.drainFor(1_000 * forSeconds, force, waitMsOf(query)));
      return { drained: true, ...(traffic.length > 0 && { traffic }) };
    },
  );
  app.post(
    '/v1/undrain',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'undrain',
        summary: 'Return a drained node to service',
        response: { 200: DrainedSchema },
      },
    },
    async () => {
      await node.undrain();
      return { drained: false };
    },
  );
  app.put(
    '/v1/flows/limit',
    {
      config: { role: 'admin' },
      schema: {
        operationId: 'setFlowLimit',
        summary: 'Set the maximum number of replicated flows, on all members',
        body: LimitSchema,
        response: { 200: Type.Object({ flowsMax: Type.Integer() }) },
      },
    },
    async ({ body: { flowsMax } }) => {
      await node.limitFlows(flowsMax);
      return { flowsMax };
    },
  );
  app.post(
    '/v1/reconcile',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'reconcile',
        summary: 'Resync the kernel and the replicated table, and wait for the result',
        body: ReconcileSchema,
        response: { 200: ReconciledSchema },
      },
    },
    async ({ body }, reply) => {
      await node.reconcile(body.reason ?? 'API request');
      return reply.send({ lastReconcile: node.status().kernel.lastReconcile });
    },
  );
}
