import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { Registry } from 'prom-client';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { AdminApi } from '../../src/admin-api.ts';
import { FakeNode, sampleFlow } from '../fixtures/fake-node.ts';
import { unlimitedShare } from '../fixtures/unlimited-share.ts';
import type { OpenApi } from './api-under-test.ts';

// Keys and schema compilers take their time on a busy machine.
vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 });

const tokens = {
  reader: 'reader-b7c0a1d2',
  operator: 'operator-09ffe312',
  admin: 'admin-4d5e6f70',
};
const hashOf = (token: string): string => createHash('sha256').update(token).digest('hex');

interface Answer {
  readonly status: number;
  readonly text: string;
}

/** The API as others reach it: over TCP with a certificate and tokens, on a node in memory. */
describe('over a real TLS socket', () => {
  let directory = '';
  let api: AdminApi;
  let node: FakeNode;
  let routes: { path: string; method: string; isOpen: boolean; isRead: boolean }[] = [];
  const logged: string[] = [];
  const answers: string[] = [];
  const file = (name: string): string => join(directory, name);

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'raftwall-tls-'));
    const curve = '-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes';
    const subject = '-subj /CN=localhost -addext subjectAltName=IP:127.0.0.1';
    const paths = ['-keyout', file('key.pem'), '-out', file('cert.pem')];
    const words = `req -x509 ${curve} -days 1 ${subject}`.split(' ');
    execFileSync('openssl', [...words, ...paths], { stdio: 'pipe' });
    const lines = Object.entries(tokens).map(
      ([role, it]) => `${role} ${role} sha256:${hashOf(it)}`,
    );
    writeFileSync(file('tokens'), lines.join('\n'));
    node = new FakeNode();
    const write = (details: object, message: string): void => {
      logged.push(JSON.stringify({ ...details, message }));
    };
    const tls = { cert: file('cert.pem'), key: file('key.pem'), ca: null };
    const limits = { requestsPerSecondMax: 1e9, requestBurstMax: 1e9 };
    const listen = { host: '127.0.0.1', port: 0 };
    api = new AdminApi(
      {
        ...{ socket: file('api.sock'), listen, tls, tokensFile: file('tokens'), limits },
        dashboardFiles: {},
      },
      {
        node,
        registry: new Registry(),
        config: { api: { tls, tokensFile: file('tokens') }, peers: { tls } },
        logger: { info: write, warn: write, error: write },
        share: unlimitedShare(),
      },
    );
    await api.start();
    const document = JSON.parse((await ask('GET', '/openapi.json', null)).text) as OpenApi;
    routes = Object.entries(document.paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, { security }]) => ({
        path: path.replace('{key}', sampleFlow().key),
        method: method.toUpperCase(),
        isOpen: security === undefined,
        isRead:
          method === 'get' &&
          !/^\/v1\/(snapshot|bugreport|rules(\/local-files)?|join-tokens|api-tokens)$/.test(path),
      })),
    );
  });

  afterAll(async () => {
    await api.stop();
    rmSync(directory, { recursive: true });
  });

  function ask(method: string, path: string, token: string | null): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const authorization = token === null ? {} : { authorization: `Bearer ${token}` };
      const hasBody = method === 'POST' || method === 'PUT';
      const asked = httpsRequest(
        {
          ...{ host: '127.0.0.1', port: api.port, method, path, agent: false },
          ca: readFileSync(file('cert.pem')),
          headers: { ...authorization, ...(hasBody ? { 'content-type': 'application/json' } : {}) },
        },
        (answer) => {
          const end = (text: string): void => {
            answers.push(text);
            resolve({ status: answer.statusCode ?? 0, text });
          };
          // An event stream has no end, its head says enough.
          if (answer.headers['content-type']?.startsWith('text/event-stream')) {
            answer.destroy();
            end('');
            return;
          }
          let text = '';
          answer.setEncoding('utf8').on('data', (chunk) => {
            text += chunk;
          });
          answer.once('end', () => end(text)).once('error', reject);
        },
      );
      asked.once('error', reject);
      asked.end(hasBody ? '{}' : undefined);
    });
  }

  const stateOf = (it: FakeNode): string => {
    const { queries: _queries, barriers: _barriers, listeners: _listeners, ...rest } = it;
    return JSON.stringify({ ...rest, explainQueries: [] });
  };

  it('no token, no data: every route that is not open answers 401 and says nothing', async () => {
    expect(routes.length).toBeGreaterThan(20);
    expect(routes.filter(({ isOpen }) => isOpen).map(({ path }) => path)).toEqual([
      '/healthz',
      '/readyz',
    ]);
    const before = stateOf(node);
    for (const { method, path, isOpen } of routes) {
      for (const token of [null, 'wrong', `${tokens.admin}x`, hashOf(tokens.admin)]) {
        const { status, text } = await ask(method, path, token);
        expect({ method, path, status }).toEqual({ method, path, status: isOpen ? 200 : 401 });
        if (!isOpen) expect(Object.keys(JSON.parse(text))).toEqual(problemKeys);
      }
    }
    expect(stateOf(node)).toBe(before);
  });

  it('a reader reads, and changes nothing by any route', async () => {
    const before = stateOf(node);
    for (const { method, path, isOpen, isRead } of routes) {
      const { status } = await ask(method, path, tokens.reader);
      const expected = isOpen || isRead ? 200 : 403;
      expect({ method, path, status }).toEqual({ method, path, status: expected });
    }
    expect(stateOf(node)).toBe(before);
  });

  it('the audit log has the remote address', async () => {
    await ask('POST', '/v1/drain', tokens.admin);
    await expect.poll(() => logged.at(-1)).toContain('"ip":"127.0.0.1"');
  });

  it('with a CA, only a client with a certificate from it gets an answer', async () => {
    const paths = { cert: file('cert.pem'), key: file('key.pem'), ca: file('cert.pem') };
    const listen = { host: '127.0.0.1', port: 0 };
    const strict = new AdminApi(
      { socket: file('strict.sock'), listen, tls: paths, tokensFile: null, dashboardFiles: {} },
      { node, registry: new Registry(), config: {}, logger: null },
    );
    await strict.start();
    const probe = (identity: object): Promise<number | 'refused'> =>
      new Promise((resolve) => {
        const target = { ...listen, port: strict.port, path: '/healthz', agent: false };
        httpsRequest({ ...target, ...identity, ca: readFileSync(paths.ca) }, (answer) =>
          resolve(answer.resume().statusCode ?? 0),
        )
          .on('error', () => resolve('refused'))
          .end();
      });
    const other = ['-keyout', '-', '-subj', '/CN=other'];
    const foreign = execFileSync(
      'openssl',
      ['req', '-x509', '-newkey', 'ed25519', '-nodes', ...other],
      { stdio: 'pipe' },
    );
    const own = { cert: readFileSync(paths.cert), key: readFileSync(paths.key) };
    const results = await Promise.all([{}, { cert: foreign, key: foreign }, own].map(probe));
    await strict.stop();
    expect(results).toEqual(['refused', 'refused', 200]);
  });

  it('plain HTTP gets no answer', async () => {
    const text = await new Promise<string>((resolve) => {
      const socket = connect({ host: '127.0.0.1', port: api.port ?? 0 });
      let received = '';
      socket.on('data', (chunk) => {
        received += chunk.toString('latin1');
      });
      socket.once('close', () => resolve(received)).on('error', () => undefined);
      socket.write(`GET /v1/status HTTP/1.1\r\nauthorization: Bearer ${tokens.admin}\r\n\r\n`);
    });
    expect(text).not.toContain('HTTP/1.1 200');
    expect(text).not.toContain('fw1');
  });

  it('a reload takes new tokens, closes the stream of a revoked one, and ignores a bad file', async () => {
    const known = readFileSync(file('tokens'), 'utf8');
    const statusOf = async (token: string): Promise<number> =>
      (await ask('GET', '/v1/status', token)).status;
    writeFileSync(file('more'), `${known}\nguest reader sha256:${hashOf('guest')}`);
    await api.reloadTokens(file('more'));
    const stream = await new Promise<IncomingMessage>((resolve) => {
      const options = { ca: readFileSync(file('cert.pem')), agent: false };
      const headers = { authorization: 'Bearer guest' };
      const url = `https://127.0.0.1:${api.port}/v1/events`;
      httpsRequest(url, { ...options, headers }, resolve).end();
    });
    expect(stream.statusCode).toBe(200);
    const closed = finished(stream.resume()).catch((error: Error) => error.message);
    writeFileSync(file('more'), 'guest');
    await expect(api.reloadTokens(file('more'))).rejects.toThrow('Line 1');
    expect(await statusOf('guest')).toBe(200);
    await api.reloadTokens();
    expect(await closed).toBe('aborted');
    expect([await statusOf('guest'), await statusOf(tokens.reader)]).toEqual([401, 200]);
  });

  it('refuses a change whose token is revoked while its body arrives', async () => {
    writeFileSync(file('more'), `guest admin sha256:${hashOf('guest')}`);
    await api.reloadTokens(file('more'));
    const request = httpsRequest(`https://127.0.0.1:${api.port}/v1/members/remove`, {
      ...{ ca: readFileSync(file('cert.pem')), agent: false, method: 'POST' },
      headers: {
        authorization: 'Bearer guest',
        'content-type': 'application/json',
        expect: '100-continue',
      },
    });
    await once(request, 'continue');
    // Requests take turns, so the first one has passed its first check after this.
    await ask('GET', '/v1/status', 'guest');
    await api.reloadTokens();
    const [response] = await once(request.end('{"id":"fw2"}'), 'response');
    expect(response.resume().statusCode).toBe(401);
  });

  it('secrets are in no answer and in no line of the log', async () => {
    // The administrator sees the most, and what was asked before is looked at too.
    for (const { method, path } of routes) await ask(method, path, tokens.admin);
    const key = readFileSync(file('key.pem'), 'utf8').split('\n')[1] ?? 'no key';
    const secrets = [
      ...Object.values(tokens),
      ...Object.values(tokens).map(hashOf),
      key,
      'key.pem',
    ];
    expect(logged.length).toBeGreaterThan(0);
    for (const text of [...answers, ...logged]) {
      for (const secret of secrets) expect(text).not.toContain(secret);
    }
  });
});

const problemKeys = ['type', 'title', 'status', 'detail', 'code'];
