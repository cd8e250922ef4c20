import { type Finding, failed, ok } from '../host/finding.ts';
import { type Host, sysctl } from '../host/host.ts';

const check = 'kernel.ipvs';
/** A virtual server and its scheduler. */
const serviceLine = /^(?:TCP|UDP|SCTP|FWM) +\S+ (\S+)/gm;
/** With sloppy_tcp, another director picks the same server for a connection that it does not know. */
const hashSchedulers = ['sh', 'mh'];
/** A socket that is bound or connected to a multicast group, as those of the sync daemon are. Each word of an address is little-endian. */
const multicastSocket = / (?:\w{6}E\w|\w{6}FF\w{24}):\w{4} /;

/** IPVS has its own connection table. The kernel shows whether it is synchronized, whichever program has set it up. */
export async function ipvsChecks(host: Host): Promise<Finding[]> {
  const services = [...((await host.read('/proc/net/ip_vs')) ?? '').matchAll(serviceLine)];
  if (services.length === 0) return [];
  const isHashed = services.every(([, scheduler]) => hashSchedulers.includes(scheduler!));
  if (isHashed && (await sysctl(host, 'net.ipv4.vs.sloppy_tcp')) === 1)
    return [ok(check, 'IPVS hashes its connections, and picks up established ones')];
  const sockets = await Promise.all(['udp', 'udp6'].map((it) => host.read(`/proc/net/${it}`)));
  if (multicastSocket.test(sockets.join())) return [ok(check, 'the IPVS sync daemon is running')];
  return [
    failed('ipvs-not-synced', null, {
      found: 'IPVS has virtual servers, but its sync daemon is not running',
      meaning: 'a failover loses the balanced connections',
      remedy:
        'add lvs_sync_daemon INTERFACE to global_defs on all firewalls, with the interface of the member link, and accept 8848/udp there',
    }),
  ];
}

/** keepalived.conf gives only a hint. It counts while the kernel has no virtual server to check. */
export function withOneIpvsFinding(findings: readonly Finding[]): readonly Finding[] {
  const isChecked = findings.some((it) => it.check === check);
  return isChecked ? findings.filter((it) => it.check !== 'keepalived.ipvs') : findings;
}
