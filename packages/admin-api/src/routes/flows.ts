import { Readable } from 'node:stream';
import type { AdminPort, FlowPage, FlowQuery, FlowView } from '@raftwall/replicator';
import { FlowSchema, KeySchema } from '@raftwall/replicator/schemas';
import { Type } from '@sinclair/typebox';
import type { FastifyReply } from 'fastify';
import { inTurns } from '../load/loop-share.ts';
import { ProblemError } from '../problem.ts';
import type { App } from '../type-provider.ts';
import { consistency, settleFlows } from './consistency.ts';
import { checkConditions, searchConditions } from './flow-conditions.ts';
import { cursorText, FIRST, parseCursor } from './flow-cursor.ts';
import {
  type ListingQuery,
  listFlows,
  sendInTurns,
  toCount,
  toJsonArray,
  toNdjson,
} from './flow-listing.ts';
import type { RouteContext } from './route-context.ts';

/** Flows of one page, unless told otherwise, and at most. */
const PAGE_FLOWS = 1000;
const PAGE_FLOWS_MAX = 10_000;

const FlowsQuerySchema = Type.Object(
  {
    ...searchConditions,
    origin: Type.Optional(
      Type.Union([Type.Literal('local'), Type.Literal('remote')], {
        description: 'Flows captured by this node (`local`) or by another (`remote`).',
      }),
    ),
    limit: Type.Optional(Type.Integer({ minimum: 0 })),
    cursor: Type.Optional(
      Type.String({
        maxLength: 64,
        description: `Return one page. Use \`${FIRST}\` for the first, then follow the \`link\` header (rel="next"). \`limit\` sets the page size: default ${PAGE_FLOWS}, maximum ${PAGE_FLOWS_MAX}.`,
      }),
    ),
    consistency,
  },
  { additionalProperties: false },
);

const CountQuerySchema = Type.Object(
  { ...searchConditions, consistency },
  { additionalProperties: false },
);

export const OneSchema = Type.Object({ key: KeySchema });

const NDJSON = 'application/x-ndjson';

/** `GET /v1/flows`: a JSON array, whole or by pages, or with `accept: application/x-ndjson` one flow a line. */
export function addFlowRoutes(app: App, context: RouteContext): void {
  const { node, turn } = context;
  const streams = new FlowStreams(context);
  app.get(
    '/v1/flows',
    {
      config: { produces: ['application/json', NDJSON] },
      schema: {
        operationId: 'listFlows',
        summary: 'List the replicated flows',
        querystring: FlowsQuerySchema,
        response: { 200: Type.Array(FlowSchema) },
      },
    },
    async ({ query, headers }, reply) => {
      checkConditions(query);
      const { cursor, consistency: wanted, ...listing } = query;
      const from = cursor === undefined ? null : parseCursor(cursor);
      await settleFlows(node, wanted);
      if (from !== null)
        return sendInTurns(reply, await findPage(reply, streams, { listing, from }), turn);
      const asLines = headers.accept?.includes(NDJSON) === true;
      const stream = streams.open(listing, asLines ? toNdjson : toJsonArray);
      return reply.type(asLines ? NDJSON : 'application/json').send(stream);
    },
  );
  addCountRoute(app, node, streams);
  addOneFlowRoute(app, node);
}

/** `GET /v1/flows/count`. With a filter it walks the table, and counts as a listing. */
function addCountRoute(app: App, node: AdminPort, streams: FlowStreams): void {
  app.get(
    '/v1/flows/count',
    {
      schema: {
        operationId: 'countFlows',
        summary: 'Count the replicated flows that match',
        querystring: CountQuerySchema,
        response: { 200: Type.Object({ count: Type.Integer() }) },
      },
    },
    async ({ query: { consistency: wanted, ...filters } }, reply) => {
      checkConditions(filters);
      await settleFlows(node, wanted);
      const isWholeTable = Object.keys(filters).length === 0 && !node.listsKernel();
      if (isWholeTable) return { count: node.status().flows };
      const stream = streams.open(filters, toCount);
      return reply.type('application/json').send(stream);
    },
  );
}

/** `GET /v1/flows/KEY`. */
function addOneFlowRoute(app: App, node: AdminPort): void {
  app.get(
    '/v1/flows/:key',
    {
      schema: {
        operationId: 'getFlow',
        summary: 'Get one flow',
        params: OneSchema,
        querystring: Type.Object({ consistency }, { additionalProperties: false }),
        response: { 200: FlowSchema },
      },
    },
    async ({ params, query }) => {
      await settleFlows(node, query.consistency);
      return findFlow(node, params.key);
    },
  );
}

/** @throws {ProblemError} If there is none. */
export async function findFlow(node: AdminPort, key: string): Promise<FlowView> {
  for await (const [flow] of node.flows({ key }, 1)) if (flow !== undefined) return flow;
  throw new ProblemError('unknown-flow', `There is no flow ${key}`);
}

/** Listings and pages that are being written; so many at the same time. */
class FlowStreams {
  readonly #context: RouteContext;
  #open = 0;

  constructor(context: RouteContext) {
    this.#context = context;
  }

  /** @throws {ProblemError} `busy` if too many are open. */
  open(
    listing: ListingQuery,
    write: (pages: ReturnType<typeof listFlows>) => AsyncIterable<string>,
  ) {
    const { node, stopping, turn } = this.#context;
    const release = this.#begin();
    const text = write(inTurns(listFlows(node, listing), turn));
    const stream = Readable.from(text, { objectMode: false, signal: stopping });
    // Whole listings end and then close, cut ones close only.
    stream.once('end', release).once('close', release);
    return stream;
  }

  /** Searches until the page is full, or `response` is closed. @throws {ProblemError} `busy` if too many are open. */
  async page(
    query: FlowQuery,
    { from, limit }: { readonly from: number; readonly limit: number },
    response: FastifyReply['raw'],
  ): Promise<FlowPage> {
    const release = this.#begin();
    const closed = new AbortController();
    // The page counts until it is sent: it stays in memory that long.
    closed.signal.addEventListener('abort', release);
    response.once('close', () => closed.abort());
    // While it waited for the log.
    if (response.closed) closed.abort();
    await this.#context.turn();
    return await this.#context.node.flowPage(query, from, limit, closed.signal);
  }

  /** Counts one more. @returns what says, once or more often, that it is over */
  #begin(): () => void {
    if (this.#open >= this.#context.limits.flowListingsMax) {
      throw new ProblemError(
        'busy',
        `The limit of ${this.#open} concurrent flow listings is reached`,
      );
    }
    this.#open += 1;
    let isOver = false;
    return () => {
      if (!isOver) this.#open -= 1;
      isOver = true;
    };
  }
}

interface PageRequest {
  readonly listing: ListingQuery;
  readonly from: number;
}

/** Finds the flows of a page, and sets the header that links to the next. */
async function findPage(reply: FastifyReply, streams: FlowStreams, { listing, from }: PageRequest) {
  const { limit = PAGE_FLOWS, origin, ...query } = listing;
  if (limit < 1 || limit > PAGE_FLOWS_MAX || origin !== undefined) {
    const detail = `With a cursor, limit must be 1 to ${PAGE_FLOWS_MAX} and origin cannot be used`;
    throw new ProblemError('bad-request', detail);
  }
  const { flows, next } = await streams.page(query, { from, limit }, reply.raw);
  if (next !== null) {
    const parameters = new URLSearchParams({ limit: String(limit), cursor: cursorText(next) });
    for (const [name, value] of Object.entries(query)) parameters.set(name, String(value));
    reply.header('link', `</v1/flows?${parameters}>; rel="next"`);
  }
  return flows;
}
