import { existsSync } from 'node:fs';

/** The conntrack helpers that are loaded as modules. Those built into the kernel are not listed. */
export function loadedHelpers(): string {
  return loaded('nf_conntrack_', 'amanda ftp h323 irc netbios_ns pptp sane sip snmp tftp');
}

/** The modules that rewrite the addresses in a helper's messages. A rule of iptables does not load them. */
export function loadedNatHelpers(): string {
  return loaded('nf_nat_', 'amanda ftp h323 irc pptp sip snmp_basic tftp');
}

function loaded(prefix: string, names: string): string {
  const modules = names.split(' ').map((it) => prefix + it);
  return modules.filter((it) => existsSync(`/sys/module/${it}/initstate`)).join(' ');
}
