import { once } from 'node:events';
import { get } from 'node:http';
import { expect } from 'vitest';
import { type Cluster, plan } from '../../src/index.ts';
import { sharedCluster } from '../support/with-cluster.ts';

const CONNECTIONS = 30;
const scenario = sharedCluster({ firewalls: 2, witness: true });

/** Opens a connection from host A, and closes it at once. */
function connect({ hosts }: Cluster, port: number): Promise<string> {
  return hosts.a.exec('bash', ['--norc', '-c', `exec 3<>/dev/tcp/${plan.hostB}/${port}`]);
}

scenario('a listing has every connection that was open at the request', async (cluster) => {
  const server = await cluster.openSessions({ sessions: 1 });
  const script = `while read; do exec {fd}<>/dev/tcp/${plan.hostB}/${plan.echoPort}; echo; done`;
  const client = cluster.hosts.a.spawn('bash', ['--norc', '-c', script], { stdio: 'pipe' });
  const members = [...cluster.firewalls, cluster.witness!];
  for (let opened = 1; opened <= CONNECTIONS; opened += 1) {
    client.stdin!.write('\n');
    await once(client.stdout!, 'data');
    const { raftwall } = members[opened % members.length]!;
    const flows = JSON.parse(await raftwall.read(`/v1/flows?dport=${plan.echoPort}`));
    expect(flows).toHaveLength(server.sessions + opened);
  }
  client.stdin!.end();
});

scenario('the stream of ESTABLISHED flows has every short connection', async (cluster) => {
  const echoPort = 7_101;
  await cluster.openSessions({ sessions: 0, echoPort });
  const path = `/v1/flows/events?state=ESTABLISHED&dport=${echoPort}`;
  for (const { raftwall } of cluster.firewalls) {
    const [stream] = await once(get({ socketPath: raftwall.socket, path }), 'response');
    let text = '';
    stream.on('data', (chunk: Buffer) => {
      text += chunk;
    });
    for (let opened = 0; opened < CONNECTIONS; opened += 1) await connect(cluster, echoPort);
    const flows = (): number => new Set(text.match(/"key":"\w+"/g)).size;
    await expect.poll(flows, { timeout: 5_000 }).toBe(CONNECTIONS);
    stream.destroy();
  }
});
