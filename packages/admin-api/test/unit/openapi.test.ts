import AjvCompiler from '@fastify/ajv-compiler';
import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { buildApp } from '../../src/app.ts';
import { DEFAULT_LIMITS } from '../../src/options.ts';
import { apiUnderTest } from '../contract/api-under-test.ts';
import { FakeNode } from '../fixtures/fake-node.ts';

interface Document {
  readonly openapi: string;
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: { readonly schemas: Record<string, unknown> };
}

interface Operation {
  readonly operationId?: string;
  readonly summary: string;
  readonly parameters?: readonly { readonly name: string; readonly schema: unknown }[];
  readonly requestBody?: { readonly content: Record<string, { schema: unknown }> };
  readonly responses: Record<string, { readonly content: Record<string, { schema: unknown }> }>;
}

async function readDocument(): Promise<Document> {
  const app = await buildApp({
    node: new FakeNode(),
    registry: new Registry(),
    limits: DEFAULT_LIMITS,
    access: { kind: 'administrator' },
    config: {},
    shutDown: null,
    dashboardFiles: {},
    stopping: new AbortController().signal,
    logger: null,
    nowMs: () => 0,
    serverFactory: null,
  });
  return (await app.inject('/openapi.json')).json();
}

it('the schemas of requests are valid, which the daemon does not check', async () => {
  const { paths, components } = await readDocument();
  const compile = AjvCompiler()({}, { customOptions: { coerceTypes: false, useDefaults: false } });
  const isSchema = compile({ schema: { $ref: 'http://json-schema.org/draft-07/schema#' } });
  const schemas = Object.values(paths)
    .flatMap((methods) => Object.values(methods))
    .flatMap((it) => [...(it.parameters ?? []), ...Object.values(it.requestBody?.content ?? {})])
    .map(({ schema }) => schema);
  const invalid = { type: 'string', maxLength: -1 };
  const all = [...schemas, ...Object.values(components.schemas), invalid];
  expect(all.filter((it) => !isSchema(it))).toEqual([invalid]);
});

it('the document names every route with its answers', async () => {
  const { openapi, paths } = await readDocument();
  expect(openapi).toBe('3.1.0');
  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, it]) => `${method} ${path} ${Object.keys(it.responses)}`),
  );
  expect(operations.sort()).toEqual([
    'delete /v1/flows 200,default',
    'delete /v1/flows/{key} 200,default',
    'get /healthz 200,default',
    'get /metrics 200,default',
    'get /readyz 200,default',
    'get /v1/activations 200,default',
    'get /v1/api-tokens 200,default',
    'get /v1/bugreport 200,default',
    'get /v1/charts 200,default',
    'get /v1/config 200,default',
    'get /v1/config/history 200,default',
    'get /v1/events 200,default',
    'get /v1/events/recent 200,default',
    'get /v1/expectations 200,default',
    'get /v1/explain 200,default',
    'get /v1/failovers 200,default',
    'get /v1/flows 200,default',
    'get /v1/flows/count 200,default',
    'get /v1/flows/events 200,default',
    'get /v1/flows/{key} 200,default',
    'get /v1/join-tokens 200,default',
    'get /v1/members 200,default',
    'get /v1/rules 200,default',
    'get /v1/rules/history 200,default',
    'get /v1/rules/local-files 200,default',
    'get /v1/snapshot 200,default',
    'get /v1/status 200,default',
    'get /v1/survey 200,default',
    'get /v1/timeline 200,default',
    'get /v1/trial 200,default',
    'get /v1/verify 200,default',
    'post /v1/api-tokens 200,default',
    'post /v1/api-tokens/revoke 200,default',
    'post /v1/config/apply 200,default',
    'post /v1/config/diff 200,default',
    'post /v1/config/rollback 200,default',
    'post /v1/drain 200,default',
    'post /v1/drill 200,default',
    'post /v1/flows/mark 200,default',
    'post /v1/flows/{key}/mark 200,default',
    'post /v1/join-tokens 200,default',
    'post /v1/join-tokens/revoke 200,default',
    'post /v1/members/add 200,default',
    'post /v1/members/promote 200,default',
    'post /v1/members/remove 200,default',
    'post /v1/reconcile 200,default',
    'post /v1/rules/apply 200,default',
    'post /v1/rules/cancel 200,default',
    'post /v1/rules/confirm 200,default',
    'post /v1/rules/rollback 200,default',
    'post /v1/shutdown 200,default',
    'post /v1/snapshot 200,default',
    'post /v1/transfer 200,default',
    'post /v1/undrain 200,default',
    'post /v1/verify 200,default',
    'put /v1/flows/limit 200,default',
  ]);
});

it('each operation has its own id, which a client generator can use as the name of a method', async () => {
  const { paths } = await readDocument();
  const ids = Object.values(paths).flatMap((methods) =>
    Object.values(methods).map(({ operationId }) => operationId),
  );
  expect(ids.filter((it) => !/^[a-z][a-zA-Z]+$/.test(it ?? ''))).toEqual([]);
  expect(new Set(ids).size).toBe(ids.length);
  expect(paths['/v1/status']?.['get']?.operationId).toBe('getStatus');
});

it('the document describes parameters, media types and bodies', async () => {
  const { paths } = await readDocument();
  const flows = paths['/v1/flows']?.['get'];
  expect(flows?.parameters?.map((parameter) => parameter.name)).toEqual([
    'proto',
    'src',
    'dst',
    'sport',
    'dport',
    'replySrc',
    'replyDst',
    'replySport',
    'replyDport',
    'natAddress',
    'natPort',
    'state',
    'zone',
    'mark',
    'endpoints',
    'origin',
    'limit',
    'cursor',
    'consistency',
  ]);
  expect(Object.keys(flows?.responses['200']?.content ?? {})).toEqual([
    'application/json',
    'application/x-ndjson',
  ]);
  expect(paths['/v1/transfer']?.['post']?.requestBody).toMatchObject({ required: true });
});

it('every reference of the document leads to a component', async () => {
  const document = await readDocument();
  const references = [...JSON.stringify(document).matchAll(/"\$ref":"([^"]+)"/g)].map(
    (it) => it[1],
  );
  expect(references.length).toBeGreaterThan(5);
  for (const reference of references) {
    const name = reference?.replace('#/components/schemas/', '') ?? '';
    expect(document.components.schemas).toHaveProperty(name);
  }
  expect(JSON.stringify(document)).not.toContain('$id');
});

it('/docs shows the document with what the node itself serves, without a token and without data', async () => {
  const { app } = await apiUnderTest();
  const page = await app.inject('/docs');
  expect(page.statusCode).toBe(200);
  expect(page.headers['content-type']).toBe('text/html; charset=utf-8');
  const links = [...page.body.matchAll(/(?:src|href)="(\/[^"]+)"/g)].map(([, link]) => link!);
  expect(links).toHaveLength(3);
  for (const link of links) {
    const file = await app.inject(link);
    expect({ link, status: file.statusCode }).toEqual({ link, status: 200 });
    expect(file.headers['content-type']).toMatch(/^text\/(javascript|css)/);
    expect(file.headers['content-security-policy']).toMatch(
      /^default-src 'none'; script-src 'self';/,
    );
    expect(file.body.length).toBeGreaterThan(50);
  }
  expect((await app.inject('/docs/../package.json')).statusCode).toBe(404);
});
