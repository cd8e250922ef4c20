import type { AdminPort, FlowOrder, FlowOrderResult, FlowQuery } from '@raftwall/replicator';
import { type Static, Type } from '@sinclair/typebox';
import type { FastifyRequest } from 'fastify';
import { type Access, requesterOf } from '../access.ts';
import { ProblemError } from '../problem.ts';
import type { App } from '../type-provider.ts';
import { checkConditions, conditions } from './flow-conditions.ts';
import { findFlow, OneSchema } from './flows.ts';
import type { RouteContext } from './route-context.ts';

const ChangeQuerySchema = Type.Object(
  {
    ...conditions,
    all: Type.Optional(
      Type.Literal(true, { description: 'Select all flows. Required without a filter.' }),
    ),
  },
  { additionalProperties: false },
);

const MarkSchema = Type.Object(
  { mark: Type.Integer({ minimum: 0, maximum: 0xffff_ffff }) },
  { additionalProperties: false },
);

const details = {
  skipped: Type.Integer({
    description:
      'Matching connections that start or end on a firewall and are not replicated. They are unchanged.',
  }),
  unconfirmed: Type.Array(Type.String(), {
    description: 'Firewalls whose kernels may still have the flows as they were.',
  }),
};

const DeletedSchema = Type.Object({ deleted: Type.Integer(), ...details });
const MarkedSchema = Type.Object({ marked: Type.Integer(), ...details });

/** The routes that delete and mark flows. */
export function addFlowOrderRoutes(app: App, { node }: RouteContext, access: Access): void {
  const remove = async (
    request: FastifyRequest,
    query: FlowQuery,
  ): Promise<Static<typeof DeletedSchema>> => {
    const by = requesterOf(access, request)?.name;
    const { flows, skipped, unconfirmed } = await carryOut(node, { query }, by);
    return { deleted: flows, skipped, unconfirmed: [...unconfirmed] };
  };
  const setMark = async (query: FlowQuery, mark: number): Promise<Static<typeof MarkedSchema>> => {
    const { flows, skipped, unconfirmed } = await carryOut(node, { query, mark });
    return { marked: flows, skipped, unconfirmed: [...unconfirmed] };
  };
  app.delete(
    '/v1/flows',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'deleteFlows',
        summary: 'Delete the flows that match (on a firewall that forwards)',
        querystring: ChangeQuerySchema,
        response: { 200: DeletedSchema },
      },
    },
    async (request) => remove(request, checkedConditions(request.query)),
  );
  app.post(
    '/v1/flows/mark',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'markFlows',
        summary: 'Set the mark of the flows that match (on a firewall that forwards)',
        querystring: ChangeQuerySchema,
        body: MarkSchema,
        response: { 200: MarkedSchema },
      },
    },
    async ({ query, body }) => setMark(checkedConditions(query), body.mark),
  );
  app.delete(
    '/v1/flows/:key',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'deleteFlow',
        summary: 'Delete one flow (on a firewall that forwards)',
        params: OneSchema,
        response: { 200: DeletedSchema },
      },
    },
    async (request) => remove(request, request.params),
  );
  app.post(
    '/v1/flows/:key/mark',
    {
      config: { role: 'operator' },
      schema: {
        operationId: 'markFlow',
        summary: 'Set the mark of one flow (on a firewall that forwards)',
        params: OneSchema,
        body: MarkSchema,
        response: { 200: MarkedSchema },
      },
    },
    async ({ params, body }) => setMark(params, body.mark),
  );
}

/** A key may be that of an unreplicated flow, so it counts as unknown only if no kernel had it. */
async function carryOut(node: AdminPort, order: FlowOrder, by?: string): Promise<FlowOrderResult> {
  const result = await node.orderFlows(order, by);
  const { key } = order.query;
  if (key !== undefined && result.flows + result.skipped === 0) await findFlow(node, key);
  return result;
}

/** What a change of flows is restricted to. @throws {ProblemError} If to nothing, and nobody said so. */
function checkedConditions({ all, ...query }: Static<typeof ChangeQuerySchema>): FlowQuery {
  checkConditions(query);
  if (Object.keys(query).length === 0 && all !== true) {
    throw new ProblemError('bad-request', 'querystring needs a filter, or all=true');
  }
  return query;
}
