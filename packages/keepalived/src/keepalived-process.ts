import { readdirSync, readFileSync, statSync } from 'node:fs';

/** The local port of a raw socket is its IP protocol: 0x70 is VRRP, and 0x33 is AH, which `auth_type AH` uses. */
const vrrpSocket =
  /^ *\d+: [\dA-F]+:00(?:70|33) \S+ \S+ \w+:(?<queued>\w+) (?:\S+ +){4}(?<inode>\d+) .* (?<drops>\d+) *$/gm;
/** keepalived reads each advert at once, also in the state FAULT. */
const unreadMsMax = 1_500;
const configFileDefault = '/etc/keepalived/keepalived.conf';
const configBytesMax = 1 << 20;

/** The adverts that wait in a socket. */
interface Backlog {
  /** Queued bytes plus dropped packets, so that it also grows when the queue is full. */
  readonly size: number;
  /** When it was first seen, and its size then. It has not shrunk since. */
  readonly first: { readonly atMs: number; readonly size: number };
}

/** What a process without privileges can see of the keepalived in its network namespace. */
export class KeepalivedProcess {
  readonly #proc: string;
  /** The inodes of the VRRP sockets at the last check. They change when keepalived restarts. */
  #sockets = '';
  /** Its arguments; empty if its files are not visible here. */
  #commandLine = '';
  /** By inode. */
  #backlogs = new Map<string, Backlog>();

  /** @param proc Where procfs is mounted. */
  constructor(proc = '/proc') {
    this.#proc = proc;
  }

  /** Whether a process has a VRRP socket; null if the kernel does not show its sockets. */
  isRunning(nowMs: number = performance.now()): boolean | null {
    const tables = ['raw', 'raw6'].map((name) => readText(`${this.#proc}/self/net/${name}`));
    if (tables[0] === null) return null;
    const found = Array.from(tables.join('').matchAll(vrrpSocket), ({ groups }) => groups!);
    this.#noteBacklogs(found, nowMs);
    const sockets = found.map(({ inode }) => inode).join();
    if (sockets !== this.#sockets)
      this.#commandLine = sockets === '' ? '' : this.#findCommandLine();
    this.#sockets = sockets;
    return sockets !== '';
  }

  /** As of the last `isRunning`; null if it is not known. */
  get configFile(): string | null {
    return configFileOf(this.#commandLine);
  }

  /** Its `--config-id`. */
  get configId(): string | undefined {
    return /\0(?:-[a-eh-oqs-zA-Z]*?i\0?|--config-id[\0=])([^\0]+)/.exec(this.#commandLine)?.[1];
  }

  /** Whether adverts keep arriving and are not read. Call it after `isRunning`. Without adverts it cannot tell, and gives false. */
  isHung(nowMs: number = performance.now()): boolean {
    return [...this.#backlogs.values()].some(
      ({ size, first }) => size > first.size && nowMs - first.atMs >= unreadMsMax,
    );
  }

  /**
   * Call it after `isRunning`.
   *
   * @returns keepalived's configuration file, if that surely does not track `trackFile`. A file that cannot be read, or that has
   * includes or variables, gives null: only a full parser could tell.
   */
  configWithout(trackFile: string): string | null {
    const file = this.configFile;
    const text = file === null ? null : readText(file)?.replace(/(^|\s)[#!].*/g, '');
    if (!text || /^\s*(?:@\S+\s+)?(?:include|\$|~)|\$\{/m.test(text)) return null;
    const words = text.replace(/["{}]/g, ' ').replace(/\s+/g, ' ');
    const isTracked = `${words} `.includes(` file ${trackFile} `) && /\btrack_file\s*\{/.test(text);
    return isTracked ? null : file;
  }

  #noteBacklogs(sockets: readonly Record<string, string>[], nowMs: number): void {
    const before = this.#backlogs;
    this.#backlogs = new Map();
    for (const { inode = '', queued = '', drops } of sockets) {
      const bytes = Number.parseInt(queued, 16);
      if (bytes === 0) continue;
      const [size, last] = [bytes + Number(drops), before.get(inode)];
      const first = last !== undefined && size >= last.size ? last.first : { atMs: nowMs, size };
      this.#backlogs.set(inode, { size, first });
    }
  }

  /** The files below `net` have one inode for each network namespace, and everybody may read them. */
  #findCommandLine(): string {
    const namespaceOf = (pid: string): number | undefined =>
      inodeOf(`${this.#proc}/${pid}/net/raw`);
    for (const pid of readdirSync(this.#proc).filter((name) => /^\d+$/.test(name))) {
      if (readText(`${this.#proc}/${pid}/comm`) !== 'keepalived\n') continue;
      if (namespaceOf(pid) !== namespaceOf('self')) continue;
      const commandLine = readText(`${this.#proc}/${pid}/cmdline`) ?? '';
      // A keepalived in a container has other files under the same names.
      const mountsOf = (of: string): string | undefined =>
        readText(`${this.#proc}/${of}/mountinfo`)?.match(/^\S+ \S+ (\S+ \S+) \/ /m)?.[1];
      return mountsOf(pid) === mountsOf('self') ? commandLine : '';
    }
    return '';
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
    return stats.isFile() && stats.size <= configBytesMax ? readFileSync(file, 'utf8') : null;
  } catch {
    return null;
  }
}
