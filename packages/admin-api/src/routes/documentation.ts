import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, extname } from 'node:path';
import { Readable } from 'node:stream';
import { inTurns } from '../load/loop-share.ts';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

const require = createRequire(import.meta.url);

/** From the package, so that the page works where no other network is. */
const ASSETS = [
  require.resolve('@fastify/swagger-ui/static/swagger-ui-bundle.js'),
  require.resolve('@fastify/swagger-ui/static/swagger-ui.css'),
] as const;

const CHUNK_BYTES = 64 * 1024;

const PAGE = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>raftwall admin API</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="/docs/swagger-ui.css">
<div id="page"></div>
<script src="/docs/swagger-ui-bundle.js"></script>
<script src="/docs/start.js"></script>
`;

const START = `SwaggerUIBundle({ url: '/openapi.json', dom_id: '#page', deepLinking: true, validatorUrl: null });
`;

const TYPES: Readonly<Record<string, string>> = {
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
};

const HEADERS = {
  'cache-control': 'no-cache',
  // Swagger UI writes styles into its elements, and its icons stand in its style sheet.
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; " +
    "connect-src 'self'; form-action 'none'; base-uri 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
};

/**
 * `GET /docs`: Swagger UI over `/openapi.json`. As the dashboard it carries no data and is open; what a person tries out there wants the
 * same token as everywhere.
 */
export function addDocumentationRoutes(app: App, { turn }: RouteContext): void {
  const serve = (path: string, type: string, read: () => string | Readable) =>
    app.get(path, { config: { role: 'open' }, schema: { hide: true } }, (_request, reply) =>
      reply.headers(HEADERS).type(type).send(read()),
    );
  serve('/docs', 'text/html; charset=utf-8', () => PAGE);
  serve('/docs/start.js', TYPES['.js'] ?? '', () => START);
  for (const file of ASSETS) {
    // Two megabytes that are rarely needed: read at the first request, and shared by all responses.
    let content: Buffer | undefined;
    serve(`/docs/${basename(file)}`, TYPES[extname(file)] ?? '', () => {
      content ??= readFileSync(file);
      return Readable.from(inTurns(chunksOf(content), turn), { objectMode: false });
    });
  }
}

function* chunksOf(content: Buffer): Generator<Buffer> {
  for (let at = 0; at < content.length; at += CHUNK_BYTES) {
    yield content.subarray(at, at + CHUNK_BYTES);
  }
}
