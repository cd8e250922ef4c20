import type { FastifyRequest } from 'fastify';
import { type Access, requesterOf } from './access.ts';
import { LimitedLog, shortened } from './limited-log.ts';
import type { ApiLogger } from './logger.ts';
import type { App } from './type-provider.ts';

const lengthMax = 2_000;
const tokenlessLengthMax = 200;

/** Logs each changing request, also when the client disconnects before the response: the change may still happen. */
export function addAudit(app: App, access: Access, logger: ApiLogger | null): void {
  const tokenless = new LimitedLog('requests without a valid token', logger);
  const refused = new LimitedLog('refused requests', logger);
  const note = (request: FastifyRequest, name: string | null, status: number | null): void => {
    const { method, ip, is404 } = request;
    const isKnown = name !== null && access.kind !== 'anonymous';
    const by = name ?? 'nobody';
    const url = shortened(request.url, isKnown ? lengthMax : tokenlessLengthMax);
    const body = isKnown ? bodyOf(request) : undefined;
    const line = [
      { audit: { by, ip, method, url, body, status } },
      `${by} requested ${method} ${url}`,
    ] as const;
    if (!isKnown) tokenless.write('info', ip, ...line);
    else if (is404 || status === 403 || status === 429) refused.write('info', by, ...line);
    else logger?.info(...line);
  };
  app.addHook('onRequest', async (request, { raw: response }) => {
    if (request.method === 'GET' || request.method === 'HEAD') return;
    // The request may revoke its own token.
    const name = requesterOf(access, request)?.name ?? null;
    let isAnswered = false;
    response.once('finish', () => {
      isAnswered = true;
      note(request, name, response.statusCode);
    });
    response.once('close', () => {
      if (!isAnswered) note(request, name, null);
    });
  });
  app.addHook('onClose', async () => {
    tokenless.flush();
    refused.flush();
  });
}

function bodyOf({ body }: FastifyRequest): unknown {
  try {
    const text = JSON.stringify(body) ?? '';
    return text.length > lengthMax ? shortened(text, lengthMax) : body;
  } catch {
    return 'nested too deeply';
  }
}
