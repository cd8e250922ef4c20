import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';

/** The files that an installation can lose without a failing start. */
const PAGES = {
  '/': 'app.js',
  '/app.js': '/v1/status',
  '/index.css': 'color',
  '/docs/swagger-ui-bundle.js': 'SwaggerUIBundle',
};

/** Expects the daemon to serve the dashboard and the API's documentation. */
export async function expectPages(socketPath: string): Promise<void> {
  for (const [path, word] of Object.entries(PAGES)) {
    const [response] = (await once(get({ socketPath, path }), 'response')) as [IncomingMessage];
    const isRight = (await text(response)).includes(word);
    expect({ path, status: response.statusCode, isRight }).toEqual({
      path,
      status: 200,
      isRight: true,
    });
  }
}
