import { Readable } from 'node:stream';
import type { AdminPort, FlowQuery, FlowView } from '@raftwall/replicator';
import type { FastifyReply } from 'fastify';
import { inTurns, type Turn } from '../load/loop-share.ts';

/**
 * Flows that are written in one turn of the loop: some tenths of a millisecond, and 16 KiB of text, what a stream takes before it
 * asks to wait. Replication runs on the same loop.
 */
const PAGE_SIZE = 32;

/** Whose flows are wanted: those this node is the source of, or those it got from others. */
type FlowOrigin = 'local' | 'remote';

/** What a listing restricts; `origin` is known here only, so the limit is counted after it. */
export interface ListingQuery extends FlowQuery {
  readonly origin?: FlowOrigin;
}

/** Pages of the flows that a query asks for. */
export async function* listFlows(
  node: AdminPort,
  { origin, limit, ...conditions }: ListingQuery,
): AsyncGenerator<readonly FlowView[]> {
  if (origin === undefined) {
    yield* node.flows(limit === undefined ? conditions : { ...conditions, limit }, PAGE_SIZE);
    return;
  }
  const self = node.status().node;
  let left = limit ?? Number.POSITIVE_INFINITY;
  for await (const page of node.flows(conditions, PAGE_SIZE)) {
    const wanted = page.filter((flow) => (flow.node === self) === (origin === 'local'));
    yield wanted.slice(0, left);
    left -= wanted.length;
    if (left <= 0) return;
  }
}

/** One JSON document a line. */
export async function* toNdjson(pages: AsyncIterable<readonly FlowView[]>) {
  for await (const page of pages) {
    if (page.length > 0) yield `${page.map((flow) => JSON.stringify(flow)).join('\n')}\n`;
  }
}

/** One JSON array, written page by page. */
export async function* toJsonArray(pages: AsyncIterable<readonly object[]>) {
  let before = '[';
  for await (const page of pages) {
    if (page.length === 0) continue;
    yield before + page.map((flow) => JSON.stringify(flow)).join(',');
    before = ',';
  }
  yield before === '[' ? '[]' : ']';
}

/** `{"count":N}`. It yields after each page, because only there can a reader that has left stop it. */
export async function* toCount(pages: AsyncIterable<readonly object[]>): AsyncGenerator<string> {
  let count = 0;
  for await (const page of pages) {
    count += page.length;
    yield '';
  }
  yield JSON.stringify({ count });
}

/** Sends a list that is too long to be serialized in one turn. */
export function sendInTurns(
  reply: FastifyReply,
  items: readonly object[],
  turn: Turn,
): FastifyReply {
  const pages = Array.from({ length: Math.ceil(items.length / PAGE_SIZE) }, (_, page) =>
    items.slice(page * PAGE_SIZE, (page + 1) * PAGE_SIZE),
  );
  const text = Readable.from(toJsonArray(inTurns(pages, turn)), { objectMode: false });
  return reply.type('application/json; charset=utf-8').send(text);
}
