import { STATUS_CODES } from 'node:http';
import swagger from '@fastify/swagger';
import type { FastifySchema, RouteOptions } from 'fastify';
import { PROBLEM_TYPE, ProblemSchema } from './problem.ts';
import type { App } from './type-provider.ts';

/** Serves `GET /openapi.json`, which describes the routes that are added after this call. */
export async function addOpenApi(app: App): Promise<void> {
  await app.register(swagger, {
    openapi: {
      openapi: '3.1.0',
      info: {
        title: 'raftwall admin API',
        version: '1',
        license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
      },
      components: { securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
    },
    convertConstToEnum: false,
    transform: ({ url, route, ...document }) => {
      const schemas = 'openapiObject' in document && document.openapiObject.components?.schemas;
      return { url, schema: withReferences(documented(route), schemas || {}) };
    },
  });
  app.get('/openapi.json', { config: { role: 'open' }, schema: { hide: true } }, () =>
    app.swagger(),
  );
}

/** The route's schema, with its role, its media types and the error response that all routes share. */
function documented({ schema = {}, config = {} }: RouteOptions): FastifySchema {
  const { role = 'reader', produces = ['application/json'] } = config;
  const responses = Object.entries(schema.response ?? {}).map(([status, body]) => [
    status,
    responseOf(STATUS_CODES[status] ?? status, produces, body),
  ]);
  const problem = responseOf('A problem (RFC 9457)', [PROBLEM_TYPE], ProblemSchema);
  return {
    ...schema,
    ...(role === 'open' ? {} : { security: [{}, { token: [] }], 'x-role': role }),
    response: { ...Object.fromEntries(responses), default: problem },
  };
}

function responseOf(description: string, types: readonly string[], schema: unknown): object {
  return { description, content: Object.fromEntries(types.map((type) => [type, { schema }])) };
}

/** Moves each schema that has an `$id` into `components`. The plugin does so only for schemas that a `$ref` names, and ours are inline. */
function withReferences(schema: FastifySchema, components: Record<string, unknown>): FastifySchema {
  return JSON.parse(JSON.stringify(schema), (_key, part) => {
    if (typeof part?.$id !== 'string') return part;
    const { $id, ...component } = part;
    components[$id] = component;
    return { $ref: `#/components/schemas/${$id}` };
  });
}
