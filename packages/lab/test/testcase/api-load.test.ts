import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { ClusterAuthority } from '../../src/cluster-authority.ts';
import { reniceThreads, unitEnvironment } from '../../src/index.ts';
import { type ApiLoad, expectStableUnderLoad, requestOf } from '../support/api-load.ts';
import { seedCluster } from '../support/flows.ts';
import { sharedCluster } from '../support/with-cluster.ts';

const SECONDS = bySize({ long: 5, nightly: 15 });
const TOKEN = 'operator-of-the-lab';

const directory = mkdtempSync(join(tmpdir(), 'raftwall-api-'));
afterAll(() => rmSync(directory, { recursive: true }));
const { ca, cert, key } = ClusterAuthority.create(directory).issue('api');
const tokensFile = join(directory, 'tokens');
writeFileSync(
  tokensFile,
  `lab operator sha256:${createHash('sha256').update(TOKEN).digest('hex')}\n`,
);
const tls = { host: '127.0.0.1', port: 7680, servername: 'api', ca: readFileSync(ca, 'utf8') };

const get = (...paths: string[]): string[] => paths.map((it) => requestOf(`GET ${it}`, TOKEN));
const listings = get('/v1/flows', '/v1/flows?cursor=start&limit=10000', '/v1/flows?dport=1');
const refused = ['GET /metrics', 'POST /v1/drain', 'GET /nothing', 'GET /%'].map((it) =>
  requestOf(it),
);

const resync = `${requestOf('POST /v1/reconcile').trimEnd()}\r\ncontent-type: application/json\r\ncontent-length: 2\r\n\r\n{}`;

const LOADS: Readonly<Record<string, Omit<ApiLoad, 'seconds'>>> = {
  metrics: { connections: 32, requests: get('/metrics') },
  'pipelined probes': { connections: 200, requests: get('/healthz', '/readyz'), pipelined: 2000 },
  listings: { connections: 32, requests: listings },
  'table scans': { connections: 200, requests: [requestOf('DELETE /v1/flows?dport=1')] },
  'requests to all members': {
    connections: 32,
    requests: [...get('/v1/survey', '/v1/verify'), resync],
  },
  snapshots: {
    connections: 16,
    requests: [requestOf('POST /v1/snapshot'), ...get('/v1/snapshot')],
  },
  '1,000 connections': { connections: 1000, requests: get('/metrics', '/openapi.json') },
  'TLS handshakes': { tls, connections: 200, requests: get('/healthz'), closes: true },
  'refused requests over TLS': { tls, connections: 200, requests: refused, pipelined: 500 },
  'streams and files over TLS': {
    tls,
    connections: 200,
    requests: [...listings, ...get('/v1/events', '/v1/flows/events', '/docs/swagger-ui-bundle.js')],
  },
};

// In `strict`, a stall of 240 ms already moves the VIPs.
const step = sharedCluster({
  mode: 'strict',
  environment: unitEnvironment,
  api: { listen: `${tls.host}:${tls.port}`, tls: { cert, key }, tokensFile },
});

step('the table has 20,000 flows', (cluster) => {
  cluster.firewalls.forEach(reniceThreads);
  return seedCluster(cluster, 20_000);
});

for (const [name, load] of Object.entries(LOADS)) {
  step(`${name}: leadership and the VIPs stay, and probes answer`, (cluster) =>
    expectStableUnderLoad(cluster, { ...load, seconds: SECONDS }),
  );
}
