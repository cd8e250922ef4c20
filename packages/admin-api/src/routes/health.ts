import { Type } from '@sinclair/typebox';
import { ProblemError } from '../problem.ts';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

const HealthSchema = Type.Object({ status: Type.Literal('ok') });
const ReadySchema = Type.Object({ ready: Type.Literal(true) });

/** `GET /healthz` and `GET /readyz`; HEAD too, as load balancers ask. */
export function addHealthRoutes(app: App, { node }: RouteContext): void {
  app.get(
    '/healthz',
    {
      exposeHeadRoute: true,
      config: { role: 'open', urgent: 'always' },
      schema: { summary: 'Whether the daemon answers at all', response: { 200: HealthSchema } },
    },
    () => ({ status: 'ok' as const }),
  );
  app.get(
    '/readyz',
    {
      exposeHeadRoute: true,
      config: { role: 'open', urgent: 'always' },
      schema: {
        summary:
          "Whether the node's kernel is level, so that it may take over; 503 with the reason",
        response: { 200: ReadySchema },
      },
    },
    () => {
      const { ready, notReadyReason } = node.status();
      if (!ready) throw new ProblemError('not-ready', notReadyReason ?? 'The node is not ready');
      return { ready: true as const };
    },
  );
}
