import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Explanation, NodeStatus, VerifyReport } from '@raftwall/admin-api/client';
import { expect, it } from 'vitest';
import { type Cluster, type Firewall, plan, type Traffic, waitFor } from '../../src/index.ts';
import { LineProcess } from '../support/line-process.ts';
import { metricOf } from '../support/metric.ts';
import type { ProtocolFlow } from '../support/protocol-flows.ts';
import { route } from '../support/routes.ts';
import { withCluster } from '../support/with-cluster.ts';

const [PORT, SILENT_PORT] = [7100, 7101];
const SESSIONS = 20;
const fromInside = ['-A FORWARD -i eth1 -j ACCEPT -m state --state NEW,ESTABLISHED ! -p tcp'];
const rules = { ipv6: true, extra: fromInside, extra6: fromInside };

type Three = [Firewall, Firewall, Firewall];

async function jsonOf<T>({ raftwall }: Firewall, ...command: string[]): Promise<T> {
  return JSON.parse(await raftwall.command([...command, '--json']));
}

const healthOf = async (firewall: Firewall) =>
  (await jsonOf<NodeStatus>(firewall, 'status')).health!;

function problemOf(asked: Firewall, code: string, { id }: Firewall): Promise<string> {
  const find = async () =>
    (await healthOf(asked)).problems.find((it) => it.code === code && it.member === id);
  return waitFor(`${code} on ${id}`, async () => (await find())?.message ?? null, {
    timeoutMs: 30_000,
    intervalMs: 500,
  });
}

/** Starts flows from host A, and does not wait for their replies. */
function attempt(cluster: Cluster, kind: ProtocolFlow['kind'], family: 4 | 6, port = PORT) {
  const [source, destination] =
    family === 4 ? [plan.hostA, plan.hostB] : [plan.hostA6, plan.hostB6];
  const flows = [{ label: kind, kind, source, destination, localPort: 0, port }];
  return new LineProcess(cluster.topology.hostA, 'protocol-client', [JSON.stringify(flows)]);
}

function openTraffic(cluster: Cluster): Promise<Traffic> {
  return cluster.openSessions({ sessions: SESSIONS });
}

/** The connections that each node carries, which `verify` counts again. */
async function carried(asked: Firewall): Promise<(number | undefined)[]> {
  const { nodes } = await jsonOf<VerifyReport>(asked, 'verify');
  return nodes.map(({ traffic }) => traffic?.tcpFlows);
}

async function pathOf(asked: Firewall) {
  const query = ['--dport', String(plan.echoPort), '--state', 'ESTABLISHED', '--limit', '1'];
  return (await jsonOf<Explanation>(asked, 'explain', ...query)).flows[0]?.path;
}

it('reports asymmetric paths without the key, and names the firewalls', () =>
  withCluster({ rules }, async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls as Three;
    expect(await cluster.waitActive()).toBe(fw1);
    const addresses = [String(PORT), plan.hostB, plan.hostB6];
    const server = new LineProcess(cluster.topology.hostB, 'protocol-server', addresses);
    await server.line();
    await route(cluster, fw1, fw2, 4);
    await route(cluster, fw1, fw3, 6);
    const clients = [attempt(cluster, 'tcp', 4), attempt(cluster, 'udp', 6)];
    const message = await problemOf(fw3, 'asymmetric-traffic', fw2);
    expect(message).toMatch(
      /requests pass fw1 and their replies reach fw2, but replication\.asymmetric is not set\. Example: tcp 192\.168\.0\.3:\d+ to 192\.168\.1\.3:7100\.$/,
    );
    expect(await problemOf(fw1, 'asymmetric-traffic', fw3)).toMatch(/pass fw1 .* udp \[fd00:a::3]/);
    for (const client of clients) client.close();

    await route(cluster, fw3, fw1, 4);
    const client = attempt(cluster, 'tcp', 4);
    expect(await problemOf(fw1, 'asymmetric-traffic', fw1)).toMatch(/pass fw3 .* reach fw1/);

    const run = join(fw1.directory, 'run');
    const files = [
      '--config',
      join(run, 'raftwall.yaml'),
      '--keepalived',
      join(run, 'keepalived.conf'),
    ];
    await expect(fw1.raftwall.command(['doctor', ...files])).rejects.toMatchObject({
      stdout: expect.stringContaining('their replies reach fw2'),
    });
    const series = 'raftwall_problem{code="asymmetric-traffic",severity="error",member="fw2"}';
    expect(await metricOf(fw1, series)).toBe(1);
    expect(readFileSync(join(run, 'raftwalld.log'), 'utf8')).toContain('replies reach fw2');
    for (const it of [client, server]) it.close();
  }));

it('shows the sessions that pass a standby, and has no problem until their directions part', () =>
  withCluster({ rules }, async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls as Three;
    expect(await cluster.waitActive()).toBe(fw1);
    await route(cluster, fw2, fw2, 4);
    const traffic = await openTraffic(cluster);
    // Requests that nobody answers pass the MASTER meanwhile, as in a port scan.
    const drop = `-A INPUT -p tcp --dport ${SILENT_PORT} -j DROP`;
    await cluster.topology.hostB.exec('ip6tables', drop.split(' '));
    const scan = attempt(cluster, 'tcp', 6, SILENT_PORT);
    await waitFor('fw2 watches the unanswered flow', async () => {
      const entries = await fw2.namespace.exec('conntrack', ['-L', '-f', 'ipv6']);
      return entries.includes(`dport=${SILENT_PORT}`) || null;
    });
    expect((await carried(fw3)).slice(1)).toEqual([SESSIONS, 0]);
    expect(await pathOf(fw3)).toEqual({ original: ['fw2'], reply: ['fw2'], either: [] });
    expect(await metricOf(fw2, 'raftwall_forwarded_packets_per_second')).toBeGreaterThan(SESSIONS);
    await traffic.visit(200);
    for (let round = 0; round < 3; round += 1) await carried(fw1);
    await traffic.leave();
    expect(await healthOf(fw3)).toMatchObject({ problems: [], carriers: ['fw1', 'fw2'] });

    await route(cluster, fw2, fw3, 4);
    for (let round = 0; round < 3; round += 1) {
      await sleep(3_200);
      await fw3.raftwall.command(['-R']);
    }
    expect(await problemOf(fw1, 'asymmetric-connections', fw3)).toMatch(/only the reply direction/);
    scan.close();
    await traffic.close();
  }));

it('shows each direction of the sessions on an asymmetric path', () =>
  withCluster({ rules, replicationModes: { asymmetric: true } }, async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls as Three;
    expect(await cluster.waitActive()).toBe(fw1);
    await route(cluster, fw1, fw2);
    const traffic = await openTraffic(cluster);
    await sleep(5_000);
    expect(await carried(fw3)).toEqual([SESSIONS, SESSIONS, 0]);
    expect(await pathOf(fw3)).toEqual({ original: ['fw1'], reply: ['fw2'], either: [] });
    const text = await fw3.raftwall.command(['status']);
    expect(text).toMatch(/^fw1 and fw2 carry the traffic\. fw1 is the active node\./);
    expect(text).toMatch(/^fw2 +yes +[1-9]\d+ +20\nfw3 +no +0 +0$/m);
    expect((await healthOf(fw3)).problems).toEqual([]);
    await traffic.close();
  }));
