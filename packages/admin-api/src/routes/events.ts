import type { NodeEvent } from '@raftwall/replicator';
import { type Static, Type } from '@sinclair/typebox';
import { apiMetrics } from '../metrics/api-metrics.ts';
import { ProblemError } from '../problem.ts';
import type { App } from '../type-provider.ts';
import { EVENT_STREAM, type EventStream, openEventStream } from './event-stream.ts';
import type { RouteContext } from './route-context.ts';
import { schemaOf } from './schema-check.ts';

const KINDS: readonly NodeEvent['kind'][] = [
  'role',
  'leader',
  'members',
  'activation',
  'vrrp',
  'ready',
  'reconcile',
  'snapshot',
  'restore',
  'storage',
  'problem',
];

const kinds = Type.Optional(
  Type.String({
    pattern: `^(${KINDS.join('|')})(,(${KINDS.join('|')}))*$`,
    description: `Only these kinds, separated by commas: ${KINDS.join(', ')}.`,
  }),
);

const RecentQuerySchema = Type.Object({ kinds }, { additionalProperties: false });

const EventsQuerySchema = Type.Object(
  {
    kinds,
    recent: Type.Optional(
      Type.Integer({
        minimum: 0,
        description:
          'Start with this many recent events. There is no gap between them and the live ones.',
      }),
    ),
  },
  { additionalProperties: false },
);

const EventSchema = schemaOf<NodeEvent>()(
  Type.Object(
    {
      atMs: Type.Number({ description: 'Wall clock of the node, in milliseconds.' }),
      kind: Type.Unsafe<NodeEvent['kind']>(Type.String({ enum: KINDS })),
      message: Type.String(),
      details: Type.Record(
        Type.String(),
        Type.Union([Type.String(), Type.Number(), Type.Boolean(), Type.Null()]),
      ),
    },
    { $id: 'NodeEvent' },
  ),
);

/** `GET /v1/events`: server-sent events, each with a `NodeEvent` as its data; `GET /v1/events/recent`: the last ones. */
export function addEventRoutes(app: App, context: RouteContext): void {
  const { node, limits } = context;
  let streams = 0;
  app.get(
    '/v1/events',
    {
      config: { produces: [EVENT_STREAM] },
      schema: {
        operationId: 'streamEvents',
        summary: 'The events of this node, as server-sent events',
        querystring: EventsQuerySchema,
        response: { 200: Type.String({ description: 'data: one NodeEvent as JSON.' }) },
      },
    },
    ({ query }, reply) => {
      if (streams >= limits.eventStreamsMax) {
        throw new ProblemError('busy', `${streams} event streams are already open`);
      }
      streams += 1;
      const stream = openEventStream(reply, context);
      stream.onClose(() => {
        streams -= 1;
      });
      streamEvents(stream, context, query);
    },
  );
  app.get(
    '/v1/events/recent',
    {
      schema: {
        operationId: 'listRecentEvents',
        summary: 'The recent events of this node, oldest first',
        querystring: RecentQuerySchema,
        response: { 200: Type.Array(EventSchema) },
      },
    },
    ({ query }, reply) => reply.send(node.recentEvents().filter(isOf(query.kinds))),
  );
}

/** @param kinds With commas between; undefined means all. */
function isOf(kinds: string | undefined): (event: NodeEvent) => boolean {
  if (kinds === undefined) return () => true;
  const wanted = new Set(kinds.split(','));
  return ({ kind }) => wanted.has(kind);
}

function streamEvents(
  stream: EventStream,
  { node, registry }: RouteContext,
  { kinds, recent = 0 }: Static<typeof EventsQuerySchema>,
): void {
  const { readersCutOff } = apiMetrics(registry);
  const isWanted = isOf(kinds);
  const remembered = node.recentEvents().filter(isWanted);
  for (const event of remembered.slice(Math.max(0, remembered.length - recent))) stream.send(event);
  const unsubscribe = node.onEvent((event) => {
    if (!isWanted(event)) return;
    if (!stream.isBehind) return stream.send(event);
    // A reader that does not keep up is cut off; it comes back by itself and asks for the status anew.
    readersCutOff.inc();
    stream.cutOff();
    unsubscribe();
  });
  stream.onClose(unsubscribe);
}
