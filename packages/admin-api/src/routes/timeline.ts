import { Type } from '@sinclair/typebox';
import { type Access, requesterOf } from '../access.ts';
import { includesRole } from '../auth.ts';
import type { Timeline, TimelineEvent, TimelineMember } from '../timeline-port.ts';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';
import { schemaOf } from './schema-check.ts';

const limitDefault = 200;
const limitMax = 1_000;

const QuerySchema = Type.Object(
  {
    sinceMs: Type.Optional(
      Type.Integer({ minimum: 0, description: 'From this time, in milliseconds since 1970.' }),
    ),
    untilMs: Type.Optional(Type.Integer({ minimum: 0, description: 'Up to this time.' })),
    limit: Type.Optional(
      Type.Integer({
        minimum: 1,
        maximum: limitMax,
        description: `Only the newest so many. Default: ${limitDefault}.`,
      }),
    ),
  },
  { additionalProperties: false },
);

const EventSchema = Type.Object({
  time: Type.String({ description: 'ISO 8601, in UTC.' }),
  atMs: Type.Number({ description: 'The same in milliseconds, by the clock of the asked member.' }),
  node: Type.String({ description: 'The member that it happened on.' }),
  kind: Type.String({
    description:
      'failover, move, start, stop, restore, problem, rules, settings, members, drain, delete or link. Later releases may add kinds.',
  }),
  severity: Type.Unsafe<TimelineEvent['severity']>(
    Type.String({ enum: ['info', 'warning', 'error'] }),
  ),
  message: Type.String({ description: 'Plain text.' }),
  sample: Type.Array(Type.String(), {
    description: 'A few of the deleted connections or changed rules. A reader gets no rules.',
  }),
  details: Type.Record(
    Type.String(),
    Type.Union([Type.String(), Type.Number(), Type.Boolean(), Type.Null()]),
  ),
});

const MemberSchema = Type.Object({
  id: Type.String(),
  state: Type.Unsafe<TimelineMember['state']>(
    Type.String({
      enum: ['answered', 'unreachable'],
      description: 'The latest events of an unreachable member may be missing.',
    }),
  ),
  clockOffsetMs: Type.Union([Type.Number(), Type.Null()], {
    description: "How far its clock is ahead of the asked member's.",
  }),
});

const TimelineSchema = schemaOf<Timeline>()(
  Type.Object(
    {
      events: Type.Array(EventSchema, { description: 'Oldest first.' }),
      truncated: Type.Boolean({
        description: 'Older events match too. Ask again, with the first atMs as untilMs.',
      }),
      members: Type.Array(MemberSchema),
      warnings: Type.Array(Type.String(), {
        description: 'Missing members, clocks that differ, and events that could not be stored.',
      }),
    },
    { $id: 'Timeline' },
  ),
);

/** Their messages can quote a rule. */
const codesWithRules = ['rules-differ', 'rules-drift', 'rules-not-loaded', 'settings-not-applied'];

const empty: Timeline = { events: [], truncated: false, members: [], warnings: [] };

/** `GET /v1/timeline`. */
export function addTimelineRoutes(app: App, { timeline }: RouteContext, access: Access): void {
  app.get(
    '/v1/timeline',
    {
      schema: {
        operationId: 'getTimeline',
        summary: 'The stored events of all members, oldest first; needs no quorum',
        querystring: QuerySchema,
        response: { 200: TimelineSchema },
      },
    },
    async (request, reply) => {
      const {
        sinceMs = 0,
        untilMs = Number.MAX_SAFE_INTEGER,
        limit = limitDefault,
      } = request.query;
      const found = (await timeline?.({ sinceMs, untilMs, limit })) ?? empty;
      const mayReadRules = includesRole(requesterOf(access, request)?.role ?? 'reader', 'operator');
      return reply.send(
        mayReadRules ? found : { ...found, events: found.events.map(withoutRules) },
      );
    },
  );
}

function withoutRules(event: TimelineEvent): TimelineEvent {
  const code = `${event.details['problem']}`;
  if (event.kind === 'problem' && codesWithRules.includes(code))
    return { ...event, message: `${event.node} had the problem ${code}.`, sample: [] };
  return event.kind === 'rules' ? { ...event, sample: [] } : event;
}
