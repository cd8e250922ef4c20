import { existsSync } from 'node:fs';

const modules = 'amanda ftp h323 irc netbios_ns pptp sane sip snmp tftp'
  .split(' ')
  .map((it) => `nf_conntrack_${it}`);

/** The conntrack helpers that are loaded as modules. Those built into the kernel are not listed. */
export function loadedHelpers(): string {
  return modules.filter((it) => existsSync(`/sys/module/${it}/initstate`)).join(' ');
}
