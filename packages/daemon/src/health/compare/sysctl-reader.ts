import { closeSync, existsSync, openSync, readdirSync, readSync } from 'node:fs';

const root = '/proc/sys';
const interfacesMax = 256;
/** New interfaces and modules are found after so many reads. */
const readsPerScan = 15;

/** Settings outside of connection tracking that a firewall's flows depend on. */
const otherPaths = [
  'net/ipv4/ip_forward',
  'net/ipv6/conf/all/forwarding',
  'net/ipv4/conf/all/rp_filter',
  'net/ipv4/conf/all/arp_ignore',
  'net/ipv4/conf/all/arp_announce',
  'net/bridge/bridge-nf-call-iptables',
  'net/bridge/bridge-nf-call-ip6tables',
];

/** Reads the sysctls that firewalls compare. The files stay open, because opening costs ten times as much as reading. */
export class SysctlReader {
  readonly #buffer = Buffer.alloc(64);
  /** By names such as `sysctl net.ipv4.ip_forward`. */
  readonly #files = new Map<string, number>();
  #reads = 0;

  read(scans: boolean): Map<string, string> {
    if (scans || this.#reads % readsPerScan === 0) this.#scan();
    this.#reads += 1;
    const values = new Map<string, string>();
    for (const [name, fd] of this.#files) {
      try {
        const length = readSync(fd, this.#buffer, 0, this.#buffer.length, 0);
        values.set(name, this.#buffer.toString('latin1', 0, length - 1));
      } catch {
        // The interface is gone, and may have been created again.
        closeSync(fd);
        this.#files.delete(name);
        this.#reads = 0;
      }
    }
    return values;
  }

  close(): void {
    for (const fd of this.#files.values()) closeSync(fd);
    this.#files.clear();
  }

  #scan(): void {
    const conntrack = namesIn('net/netfilter').filter((it) => /^nf_conntrack_(?!count$)/.test(it));
    const interfaces = namesIn('net/ipv4/conf').filter(
      (it) => !['all', 'default', 'lo'].includes(it),
    );
    for (const path of [
      ...otherPaths,
      ...conntrack.map((it) => `net/netfilter/${it}`),
      ...interfaces
        .slice(0, interfacesMax)
        .flatMap((it) => [
          `net/ipv4/conf/${it}/forwarding`,
          `net/ipv4/conf/${it}/rp_filter`,
          `net/ipv6/conf/${it}/forwarding`,
        ]),
    ]) {
      const name = sysctlName(path);
      try {
        if (!this.#files.has(name)) this.#files.set(name, openSync(`${root}/${path}`, 'r'));
      } catch {
        // This kernel lacks it, so it is not compared.
      }
    }
  }
}

/** As sysctl(8) writes it: the dot of a VLAN interface becomes a slash. */
export function sysctlName(path: string): string {
  return `sysctl ${path.replace(/[./]/g, (it) => (it === '/' ? '.' : '/'))}`;
}

function namesIn(path: string): string[] {
  return existsSync(`${root}/${path}`) ? readdirSync(`${root}/${path}`) : [];
}
