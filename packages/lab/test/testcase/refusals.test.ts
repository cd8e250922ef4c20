import { expect, it } from 'vitest';
import { type Firewall, plan } from '../../src/index.ts';
import { LineProcess } from '../support/line-process.ts';
import { route } from '../support/routes.ts';
import { withCluster } from '../support/with-cluster.ts';

const CLOSED_PORT = 7_109;
const extra = ['-A FORWARD -i eth1 -j ACCEPT'];
const reject = (command: string, answer: string): [string, string[]] => [
  command,
  `-A INPUT -p tcp --dport ${CLOSED_PORT + 1} -j REJECT --reject-with ${answer}`.split(' '),
];

it('on asymmetric paths, the RST or ICMP error of a closed port reaches the client', () =>
  withCluster(
    { rules: { ipv6: true, extra, extra6: extra }, replicationModes: { asymmetric: true } },
    async (cluster) => {
      const [fw1, fw2, fw3] = cluster.firewalls as [Firewall, Firewall, Firewall];
      const { hostA, hostB } = cluster.topology;
      await hostB.exec(...reject('iptables', 'icmp-port-unreachable'));
      await hostB.exec(...reject('ip6tables', 'icmp6-port-unreachable'));
      await hostB.sysctl({ 'net.ipv4.icmp_ratelimit': 0, 'net.ipv6.icmp.ratelimit': 0 });
      const client = new LineProcess(hostA, 'first-packet-client', []);
      const attempts = [plan.hostB, plan.hostB6].flatMap((host) => [
        `tcp ${host} ${CLOSED_PORT}`,
        `udp ${host} ${CLOSED_PORT}`,
        `tcp ${host} ${CLOSED_PORT + 1}`,
      ]);
      for (const [out, back] of [
        [fw1, fw2],
        [fw2, fw1],
        [fw3, fw3],
      ] as const) {
        await route(cluster, out, back);
        for (const attempt of attempts) {
          expect(await client.ask(attempt), `${attempt} through ${out.id}`).toBe('ECONNREFUSED');
        }
      }
      client.close();
      expect(await cluster.invalidPackets()).toBe(0);
    },
  ));
