import type { Host } from '../host/host.ts';
import { unitsThatLoadRules } from './boot-scripts.ts';

/** What decides which services a member needs. */
export interface MemberSetup {
  readonly isWitness: boolean;
  readonly isTrial: boolean;
  readonly hasVrrp: boolean;
  readonly hasRouting: boolean;
}

/** One job on a firewall, and the services that can do it. */
export interface ServiceRole {
  readonly name: 'rules' | 'keepalived' | 'routing' | 'raftwalld' | 'guard' | 'other';
  /** Names or patterns, without `.service`. */
  readonly services: readonly string[];
  /** Completes "No known service ...". Absent if the member works without the role. */
  readonly job?: string;
}

const ruleLoaders = [
  'nftables',
  'netfilter-persistent',
  'iptables',
  'ip6tables',
  'firewalld',
  'shorewall',
  'shorewall6',
  'shorewall-lite',
  'shorewall6-lite',
  'ferm',
  'firehol',
  'foomuuri',
];
const raftwalld: ServiceRole = {
  name: 'raftwalld',
  services: ['raftwalld'],
  job: 'starts raftwalld',
};
const keepalived: ServiceRole = {
  name: 'keepalived',
  services: ['keepalived', 'keepalived@*'],
  job: 'starts keepalived',
};
const routing: ServiceRole = {
  name: 'routing',
  services: ['bird', 'bird6', 'bird@*', 'frr'],
  job: 'starts the routing daemon',
};
const guard: ServiceRole = { name: 'guard', services: ['raftwall-boot', 'raftwall-shutdown'] };

export async function serviceRolesOf(setup: MemberSetup, host: Host): Promise<ServiceRole[]> {
  if (setup.isWitness) return [raftwalld];
  // A site may start these by hand or at a failover, on purpose.
  const others = [
    'pacemaker',
    ...(setup.hasVrrp ? [] : keepalived.services),
    ...(setup.hasRouting ? [] : routing.services),
    ...(setup.isTrial ? ['conntrackd'] : []),
  ];
  return [
    { name: 'rules', services: await ruleServices(host), job: 'loads the rules' },
    ...(setup.hasVrrp ? [keepalived] : []),
    ...(setup.hasRouting ? [routing] : []),
    raftwalld,
    ...(setup.isTrial ? [] : [guard]),
    { name: 'other', services: others },
  ];
}

async function ruleServices(host: Host): Promise<string[]> {
  // The unit of ufw is enabled and active even while ufw is turned off.
  const usesUfw = /^ENABLED="?yes/im.test((await host.read('/etc/ufw/ufw.conf')) ?? '');
  return [...ruleLoaders, ...(usesUfw ? ['ufw'] : []), ...(await unitsThatLoadRules(host))];
}
