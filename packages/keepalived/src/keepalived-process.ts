import { readdirSync, readFileSync, statSync } from 'node:fs';

/** The local port of a raw socket is its IP protocol: 0x70 is VRRP, and 0x33 is AH, which `auth_type AH` uses. */
const vrrpSocket = /^ *\d+: [\dA-F]+:00(?:70|33) (?:\S+ +){7}(\d+)/gm;
const configFileDefault = '/etc/keepalived/keepalived.conf';
const configBytesMax = 1 << 20;

/** What a process without privileges can see of the keepalived in its network namespace. */
export class KeepalivedProcess {
  readonly #proc: string;
  /** The inodes of the VRRP sockets at the last check. They change when keepalived restarts. */
  #sockets = '';
  #configFile: string | null = null;

  /** @param proc Where procfs is mounted. */
  constructor(proc = '/proc') {
    this.#proc = proc;
  }

  /** Whether a process has a VRRP socket; null if the kernel does not show its sockets. */
  isRunning(): boolean | null {
    const tables = ['raw', 'raw6'].map((name) => readText(`${this.#proc}/self/net/${name}`));
    if (tables[0] === null) return null;
    const sockets = Array.from(tables.join('').matchAll(vrrpSocket), ([, inode]) => inode).join();
    if (sockets !== this.#sockets)
      this.#configFile = sockets === '' ? null : this.#findConfigFile();
    this.#sockets = sockets;
    return sockets !== '';
  }

  /**
   * Call it after `isRunning`.
   *
   * @returns keepalived's configuration file, if that surely does not track `trackFile`. A file that cannot be read, or that has
   * includes or variables, gives null: only a full parser could tell.
   */
  configWithout(trackFile: string): string | null {
    const file = this.#configFile;
    const text = file === null ? null : readText(file)?.replace(/(^|\s)[#!].*/g, '');
    if (!text || /^\s*(?:@\S+\s+)?(?:include|\$|~)|\$\{/m.test(text)) return null;
    const words = text.replace(/["{}]/g, ' ').replace(/\s+/g, ' ');
    const isTracked = `${words} `.includes(` file ${trackFile} `) && /\btrack_file\s*\{/.test(text);
    return isTracked ? null : file;
  }

  /** The files below `net` have one inode for each network namespace, and everybody may read them. */
  #findConfigFile(): string | null {
    const namespaceOf = (pid: string): number | undefined =>
      inodeOf(`${this.#proc}/${pid}/net/raw`);
    for (const pid of readdirSync(this.#proc).filter((name) => /^\d+$/.test(name))) {
      if (readText(`${this.#proc}/${pid}/comm`) !== 'keepalived\n') continue;
      if (namespaceOf(pid) !== namespaceOf('self')) continue;
      const file = configFileOf(readText(`${this.#proc}/${pid}/cmdline`) ?? '');
      // A keepalived in a container has other files under the same names.
      const mountsOf = (of: string): string | undefined =>
        readText(`${this.#proc}/${of}/mountinfo`)?.match(/^\S+ \S+ (\S+ \S+) \/ /m)?.[1];
      return mountsOf(pid) === mountsOf('self') ? file : null;
    }
    return null;
  }
}

function configFileOf(commandLine: string): string | null {
  const named = /\0(?:-[a-zA-Z]*?f\0?|--use-file[\0=])([^\0]+)/.exec(commandLine)?.[1];
  if (named === undefined) return commandLine === '' ? null : configFileDefault;
  return named.startsWith('/') ? named : null;
}

function inodeOf(file: string): number | undefined {
  try {
    return statSync(file).ino;
  } catch {
    return undefined;
  }
}

function readText(file: string): string | null {
  try {
    const stats = statSync(file);
    return stats.isFile() && stats.size <= configBytesMax ? readFileSync(file, 'latin1') : null;
  } catch {
    return null;
  }
}
