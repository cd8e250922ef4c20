import { expect, it } from 'vitest';
import { type Cluster, plan } from '../../src/index.ts';
import { dropFrames, notifying, remote } from '../reach/gateway-site.ts';
import { waitNoRisk } from '../support/verdict.ts';
import { expectGoodMoves, timeout } from './healthy-moves.ts';

/** Runs a script on host A until the lab ends. */
function runOnClient({ hosts }: Cluster, script: string) {
  hosts.a.spawn('timeout', [`${timeout / 1_000}`, process.execPath, '-e', script], {
    stdio: 'ignore',
  });
}

const knock = (port: string, perTick: number) => `let n = 0; setInterval(() => {
  for (let i = 0; i < ${perTick}; i += 1) {
    const socket = net.connect({ host: '${plan.hostB}', port: ${port}, timeout: 1500 });
    for (const event of ['error', 'timeout', 'connect']) socket.on(event, () => socket.destroy());
  } }, 50)`;
const dropOnServer = ({ hosts }: Cluster, verb: string, match: string) =>
  hosts.b.exec('sh', ['-c', `iptables ${verb} INPUT ${match} -j DROP`]);

const sites = {
  'idle sessions': { sessions: { intervalMs: 3_600_000 } },
  'busy sessions and new connections': { begin: (_, sessions) => sessions.visit(50) },
  'a one-way stream': {
    sessions: { intervalMs: 3_600_000 },
    options: { rule: '-A FORWARD -p udp -j ACCEPT' },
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
    mayTryAgain: true,
    begin: (cluster) => runOnClient(cluster, knock(`${plan.echoPort}`, 10)),
    atMove: (cluster) => dropOnServer(cluster, '-A', '-p tcp --syn'),
    afterMove: (cluster, sessions) =>
      dropOnServer(cluster, '-D', '-p tcp --syn').then(() => sessions.assertSurvival()),
  },
  '20 % loss': { mayTryAgain: true, begin: (cluster) => dropFrames(cluster, '"host-*"', 20) },
  'a WAN lease that takes 12 s': {
    options: {
      lines: [],
      edit: notifying(
        `(sleep 12; ip route replace default via ${plan.hostB}) >/dev/null 2>&1 &`,
        'ip route del default',
      ),
    },
    sessions: { host: remote.plain },
    waitVerdict: waitNoRisk,
    movesMax: 8,
    // From then on, each firewall knows how long its lease takes.
    firstFlags: ['--wait', '30s'],
    before: ({ holder }) =>
      expect
        .poll(() => holder.namespace.exec('ip', ['route']), { timeout: 20_000 })
        .toContain('default'),
    begin: (_, sessions) => sessions.visit(5),
    afterMove: (_, sessions) => sessions.assertSurvival(60_000),
  },
};

it.for(Object.entries(sites))('each move ends on the target with %s', { timeout }, ([, site]) =>
  expectGoodMoves(site),
);
