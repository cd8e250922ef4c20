import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

const ConfigSchema = Type.Record(Type.String(), Type.Unknown(), {
  $id: 'Config',
  description: 'The running configuration, including defaults. Secrets are redacted.',
});

const HIDDEN = '(hidden)';

/** `GET /v1/config`. */
export function addConfigRoutes(app: App, { config }: RouteContext): void {
  app.get(
    '/v1/config',
    {
      schema: {
        operationId: 'getConfig',
        summary: 'Get the running configuration',
        response: { 200: ConfigSchema },
      },
    },
    () => withoutSecrets(typeof config === 'function' ? config() : config),
  );
}

/** Everything below a key that sounds of a secret becomes one word. */
export function withoutSecrets(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutSecrets);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([key, it]) => {
    // A program's arguments may be secrets.
    if (key === 'hook' && Array.isArray(it))
      return [key, it.map((word, at) => (at === 0 ? word : HIDDEN))];
    const isSecret = /key|token|secret|password/i.test(key) && it !== null;
    return [key, isSecret ? HIDDEN : withoutSecrets(it)];
  });
  return Object.fromEntries(entries);
}
