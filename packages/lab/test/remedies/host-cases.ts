import { configuration } from '../../src/conntrackd.ts';
import type { RemedyCase } from './operators.ts';

const typeOnFw3: RemedyCase['apply'] = ({ fw3 }, ...commands) => fw3.type(...commands);

function sysctlCase(check: string, wrong: string, remedy: RegExp): RemedyCase {
  return {
    name: check,
    cause: ({ fw3 }) => fw3.type(`sysctl -w ${wrong}`).then(() => fw3.finding(check)),
    remedy,
    apply: typeOnFw3,
  };
}

/** The services, sysctls and configuration of one firewall. */
const multipathLines = (ruleVerb: string, routeVerb: string): string[] => [
  `iptables -t nat ${ruleVerb} POSTROUTING -s 198.51.100.1 -o eth0 -j SNAT --to 192.168.1.100`,
  `iptables -t nat ${ruleVerb} POSTROUTING -s 198.51.100.1 -o eth1 -j SNAT --to 192.168.0.100`,
  `ip route ${routeVerb} 203.0.113.0/24 nexthop dev eth0 nexthop dev eth1`,
];

export const hostCases: readonly RemedyCase[] = [
  sysctlCase('kernel.events', 'net.netfilter.nf_conntrack_events=0', /(sysctl -w \S+_events=\d)/),
  {
    name: 'kernel-events-off',
    cause: ({ fw3 }) =>
      fw3
        .type('sysctl -w net.netfilter.nf_conntrack_events=0')
        .then(() => fw3.problem('kernel-events-off')),
    remedy: /Run `(sysctl -w \S+_events=\d)`/,
    apply: typeOnFw3,
  },
  sysctlCase(
    'kernel.tcp-loose',
    'net.netfilter.nf_conntrack_tcp_loose=1',
    /(sysctl -w \S+_loose=\d)/,
  ),
  sysctlCase(
    'kernel.tcp-be-liberal',
    'net.netfilter.nf_conntrack_tcp_be_liberal=0',
    /(sysctl -w \S+_liberal=\d)/,
  ),
  sysctlCase('kernel.forwarding', 'net.ipv4.ip_forward=0', /(sysctl -w (?:\S+_forward|0)=\d)/),
  {
    name: 'daemon.reachable',
    cause: ({ fw3 }) =>
      fw3.type('systemctl stop raftwalld').then(() => fw3.finding('daemon.reachable')),
    remedy: /(systemctl \w+ \w+)[,)] or give its socket/,
    apply: typeOnFw3,
  },
  {
    name: 'not-ready after a drain',
    cause: async ({ fw3 }) => {
      await fw3.type('raftwall drain');
      return await fw3.problem('not-ready');
    },
    remedy: /Run `(raftwall undrain)` on that firewall/,
    apply: typeOnFw3,
  },
  {
    name: 'config-changed',
    cause: ({ fw3 }) => {
      fw3.set('log.level: warn');
      return fw3.problem('config-changed');
    },
    remedy: /Check the file with `(.+?)`, then run `(.+?)`/,
    apply: typeOnFw3,
  },
  {
    name: 'keepalived-stopped',
    cause: ({ fw3 }) =>
      fw3.type('systemctl stop keepalived').then(() => fw3.problem('keepalived-stopped')),
    remedy: /Run `(systemctl \w+ keepalived)` there/,
    apply: typeOnFw3,
  },
  {
    name: 'keepalived-hung',
    cause: ({ fw3 }) => {
      process.kill(Number(fw3.read('run/vrrp.pid')), 'SIGSTOP');
      return fw3.problem('keepalived-hung');
    },
    remedy: /Run `(systemctl \w+ keepalived)` there/,
    apply: typeOnFw3,
  },
  {
    name: 'multipath-nat',
    cause: async ({ all, fw3 }) => {
      await Promise.all(all.map((it) => it.type(...multipathLines('-A', 'add'))));
      return await fw3.problem('multipath-nat');
    },
    remedy: /run `(sysctl -w \S+_seed=)NUMBER`/,
    apply: async (site, command) => {
      await Promise.all(site.all.map((it) => it.type(`${command}7`)));
      await site.expectHealthy();
      await Promise.all(site.all.map((it) => it.type(...multipathLines('-D', 'del'))));
    },
  },
  {
    name: 'conntrackd.running',
    cause: async ({ fw3 }) => {
      fw3.write('etc/conntrackd/conntrackd.conf', configuration(fw3.root, 3, 2, true));
      await fw3.type('systemctl start conntrackd');
      return await fw3.finding('conntrackd.running');
    },
    remedy: /run `(raftwall retire-\S+)`/,
    apply: typeOnFw3,
  },
];
