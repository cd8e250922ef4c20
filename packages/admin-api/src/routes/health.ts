import { Type } from '@sinclair/typebox';
import { ProblemError } from '../problem.ts';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

const HealthSchema = Type.Object({ status: Type.Literal('ok') });
const ReadySchema = Type.Object({ ready: Type.Literal(true) });
const ReadyQuerySchema = Type.Object({
  strict: Type.Optional(
    Type.Boolean({
      description:
        'Also answer 503 while this node has a problem with the severity error, such as a stopped keepalived.',
    }),
  ),
});

/** `GET /healthz` and `GET /readyz`; HEAD too, as load balancers ask. */
export function addHealthRoutes(app: App, { node }: RouteContext): void {
  app.get(
    '/healthz',
    {
      exposeHeadRoute: true,
      config: { role: 'open', urgent: 'always' },
      schema: {
        operationId: 'getHealth',
        summary: 'Whether the daemon answers',
        response: { 200: HealthSchema },
      },
    },
    () => ({ status: 'ok' as const }),
  );
  app.get(
    '/readyz',
    {
      exposeHeadRoute: true,
      config: { role: 'open', urgent: 'always' },
      schema: {
        operationId: 'getReadiness',
        summary: 'Whether the node is ready to take over; 503 with the reason',
        querystring: ReadyQuerySchema,
        response: { 200: ReadySchema },
      },
    },
    ({ query }) => {
      const { ready, notReadyReason, health, node: self } = node.status();
      if (!ready) throw new ProblemError('not-ready', notReadyReason ?? 'The node is not ready');
      const own = health.problems.find((it) => it.member === self && it.severity === 'error');
      // The code alone: this route needs no token, and a message may name files.
      if (query.strict && own)
        throw new ProblemError('not-ready', `This node has the problem ${own.code}`);
      return { ready: true as const };
    },
  );
}
