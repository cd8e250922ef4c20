import type { ActivationView, Failover } from '@raftwall/replicator';
import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import { consistency, settle } from './consistency.ts';
import type { RouteContext } from './route-context.ts';
import { schemaOf } from './schema-check.ts';

const ActivationSchema = schemaOf<ActivationView>()(
  Type.Object(
    {
      index: Type.Number({ description: 'Index of the log entry.' }),
      group: Type.String(),
      epoch: Type.Number(),
      node: Type.String(),
      accepted: Type.Boolean(),
      refusedReason: Type.Union([Type.String(), Type.Null()]),
    },
    { $id: 'Activation' },
  ),
);

const FailoverSchema = schemaOf<Failover>()(
  Type.Object(
    {
      index: Type.Number({
        description: 'Index of the activation in the log; 0 while that waits for a quorum.',
      }),
      group: Type.String(),
      epoch: Type.Number(),
      from: Type.Union([Type.String(), Type.Null()], {
        description: 'null for the first active node, and if the one before is no longer known.',
      }),
      to: Type.String(),
      atMs: Type.Union([Type.Number(), Type.Null()], {
        description:
          'When the new node became MASTER, by its wall clock; null if it was not recorded.',
      }),
      durationMs: Type.Union([Type.Number(), Type.Null()], {
        description:
          'From then until it was active with all flows. This is not the outage. null for a takeover without a quorum.',
      }),
      outageMs: Type.Optional(
        Type.Union([Type.Number(), Type.Null()], {
          description:
            'The longest that traffic can have stopped: from the last sign that the former firewall forwarded, until the new one was MASTER. null if it was not measured, as for a planned move.',
        }),
      ),
      cause: Type.Unsafe<Failover['cause']>(
        Type.String({
          description:
            'first-start, reboot, transfer, drain, node-lost, keepalived-stopped, vrrp-fault, not-ready, split-brain, vrrp-priority, leader-change or unknown.',
        }),
      ),
      description: Type.String({ description: 'The cause as a sentence.' }),
    },
    { $id: 'Failover' },
  ),
);

/** `GET /v1/activations` and `GET /v1/failovers`. */
export function addActivationRoutes(app: App, { node }: RouteContext): void {
  app.get(
    '/v1/activations',
    {
      schema: {
        querystring: Type.Object({ consistency }, { additionalProperties: false }),
        summary: 'The last 100 activations, accepted or refused, newest last',
        response: { 200: Type.Array(ActivationSchema) },
      },
    },
    async ({ query }, reply) => {
      await settle(node, query.consistency);
      return reply.send(node.activations());
    },
  );
  app.get(
    '/v1/failovers',
    {
      schema: {
        summary:
          'The changes of the active node with time, cause and outage, newest last; needs no quorum',
        response: { 200: Type.Array(FailoverSchema) },
      },
    },
    (_request, reply) => reply.send(node.failovers()),
  );
}
