import { MemberSchema } from '@raftwall/replicator/schemas';
import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

const IdSchema = Type.String({ minLength: 1, maxLength: 63, description: 'Member id.' });

const AddSchema = Type.Object(
  {
    id: Type.String({
      pattern: '^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$',
      description: "The new member's `node.id`.",
    }),
    address: Type.String({
      maxLength: 261,
      description: 'Its peer address, `host:port`.',
    }),
  },
  { additionalProperties: false },
);

const OneSchema = Type.Object({ id: IdSchema }, { additionalProperties: false });

const RemoveSchema = Type.Object(
  {
    id: IdSchema,
    force: Type.Optional(
      Type.Boolean({
        description: 'Declares the other voter of a pair lost permanently. It needs no quorum.',
      }),
    ),
  },
  { additionalProperties: false },
);

const response = { 200: Type.Array(MemberSchema) };

/** `POST /v1/members/add`, `promote` and `remove`: answered with the members that are then. */
export function addMemberRoutes(app: App, { node }: RouteContext): void {
  const config = { role: 'admin' } as const;
  app.post(
    '/v1/members/add',
    {
      config,
      schema: {
        operationId: 'addMember',
        summary: 'Add a member as a learner',
        body: AddSchema,
        response,
      },
    },
    async ({ body }) => {
      await node.changeMembers({ kind: 'add', ...body });
      return [...node.status().members];
    },
  );
  const summaries = {
    promote: 'Promote a learner that has caught up to voter',
    remove: 'Remove a member; it can rejoin only after `raftwall reset`',
  };
  for (const kind of ['promote', 'remove'] as const) {
    const schema = {
      operationId: `${kind}Member`,
      summary: summaries[kind],
      body: kind === 'remove' ? RemoveSchema : OneSchema,
      response,
    };
    app.post(`/v1/members/${kind}`, { config, schema }, async ({ body }) => {
      await node.changeMembers({ kind, ...body });
      return [...node.status().members];
    });
  }
}
