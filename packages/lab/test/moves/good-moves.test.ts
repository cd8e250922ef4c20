import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type Cluster, plan } from '../../src/index.ts';
import { dropFrames } from '../reach/gateway-site.ts';
import { withCluster } from '../support/with-cluster.ts';
import { guardedSite, judgedMoves, rolesOf, vipTimes } from './guarded-site.ts';

const movesPerSite = Number(process.env['RAFTWALL_MOVES'] ?? 4);

/** Runs a script on host A until the lab ends. */
function runOnClient({ hosts }: Cluster, script: string) {
  hosts.a.spawn('timeout', ['900', process.execPath, '-e', script], { stdio: 'ignore' });
}

const knock = (port: string, perTick: number) => `let n = 0; setInterval(() => {
  for (let i = 0; i < ${perTick}; i += 1) {
    const socket = net.connect({ host: '${plan.hostB}', port: ${port}, timeout: 1500 });
    for (const event of ['error', 'timeout', 'connect']) socket.on(event, () => socket.destroy());
  } }, 50)`;
const dropOnServer = ({ hosts }: Cluster, verb: string, match = '') =>
  hosts.b.exec('sh', ['-c', `iptables ${verb} INPUT ${match} -j DROP`]);

/** `begin` runs once. `atMove` runs when the VIPs move, and `afterMove` undoes it. */
const sites = {
  'idle sessions': { sessions: { intervalMs: 3_600_000 } },
  'busy sessions and new connections': { begin: (_, sessions) => sessions.visit(50) },
  'a one-way stream': {
    sessions: { intervalMs: 3_600_000 },
    rule: '-A FORWARD -p udp -j ACCEPT',
    begin: (cluster) =>
      runOnClient(
        cluster,
        `const s = dgram.createSocket('udp4'); setInterval(() => s.send('x', 5004, '${plan.hostB}'), 20)`,
      ),
  },
  'a port scan that gets no answers': {
    begin: async (cluster) => {
      await dropOnServer(cluster, '-A', '-p tcp --dport 20000:');
      runOnClient(cluster, knock('20000 + (n++ % 40000)', 10));
    },
  },
  'a flood of connections that the server drops from the move on': {
    begin: (cluster) => runOnClient(cluster, knock(`${plan.echoPort}`, 10)),
    atMove: (cluster) => dropOnServer(cluster, '-A', '-p tcp --syn'),
    afterMove: (cluster) => dropOnServer(cluster, '-D', '-p tcp --syn'),
  },
  '20 % loss': { begin: (cluster) => dropFrames(cluster, '"host-*"', 20) },
  'a server that dies during the move': {
    begin: (_, sessions) => sessions.visit(20),
    atMove: (cluster) => dropOnServer(cluster, '-A'),
    afterMove: (cluster) => dropOnServer(cluster, '-D'),
  },
};

it.for(Object.entries(sites))('no move is undone with %s', ([, site]) =>
  withCluster(guardedSite(site.rule && { rule: site.rule }), async (cluster) => {
    const sessions = await cluster.openSessions({ sessions: 10, ...site.sessions });
    await site.begin?.(cluster, sessions);
    const times = vipTimes(cluster.firewalls[0]);
    for (let move = 0; move < movesPerSite; move += 1) {
      const [master, target] = await rolesOf(cluster);
      const struck = new Promise((resolve) =>
        master.once('virtualAddress', () => resolve(site.atMove?.(cluster))),
      );
      await master.raftwall.command(move % 2 === 0 ? ['transfer', target.id] : ['drain']);
      await master.raftwall.command(['undrain']);
      await struck;
      await site.afterMove?.(cluster);
      if (site.atMove) await sessions.assertSurvival();
    }
    await sleep(1_000);
    const judged = await judgedMoves(cluster.holder);
    console.log(judged.map(({ message }) => message).join('\n'));
    expect(judged.filter(({ details }) => details.returned || details.result === 'failed')).toEqual(
      [],
    );
    expect(judged).toHaveLength(movesPerSite);
    expect(times).toHaveLength(movesPerSite);
  }),
);
