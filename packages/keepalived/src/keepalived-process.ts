import { readdirSync, readFileSync, statSync } from 'node:fs';

/** The local port of a raw socket is its IP protocol: 0x70 is VRRP, and 0x33 is AH, which `auth_type AH` uses. */
const vrrpSocket =
  /^ *\d+: [\dA-F]+:00(?:70|33) \S+ \S+ \w+:(?<queued>\w+) (?:\S+ +){4}(?<inode>\d+) .* (?<drops>\d+) *$/gm;
/** keepalived reads each advert at once, also in the state FAULT. */
const unreadMsMax = 1_500;
const configFileDefault = '/etc/keepalived/keepalived.conf';
const configBytesMax = 1 << 20;
/** In /proc/PID/stat, after the name. */
const statFields = { parent: 1, childFaults: 8 } as const;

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
  /** The inodes of the VRRP sockets at the last check. They change when keepalived restarts or reloads. */
  #sockets = '';
  #bootId: string | undefined;
  /** Its arguments; empty if its files are not visible here. */
  #commandLine = '';
  /** Its processes and their children. */
  #pids: readonly string[] = [];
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
    if (sockets !== this.#sockets) this.#findProcesses(sockets === '' ? [] : this.#neighbors());
    this.#sockets = sockets;
    return sockets !== '';
  }

  /** As of the last `isRunning`; null if it is not known. */
  get configFile(): string | null {
    return configFileOf(this.#commandLine);
  }

  /** As of the last `isRunning`; null if the process is not visible. A reload keeps it. */
  get pid(): number | null {
    return this.#pids.length === 0 ? null : Number(this.#pids[0]);
  }

  /** As of the last `isRunning`: a text that changes at each start and reload, and is equal for all observers. */
  get loadId(): string {
    this.#bootId ??= readText(`${this.#proc}/sys/kernel/random/boot_id`)?.trim() ?? '';
    return `${this.#bootId} ${this.#sockets}`;
  }

  /** A number that changes whenever one of its scripts has ended: their page faults. Null if the process is not visible. */
  scriptActivity(): number | null {
    const counts = this.#pids.flatMap((pid) => this.#stat(pid)[statFields.childFaults] ?? []);
    return counts.length === 0 ? null : counts.reduce((sum, it) => sum + Number(it), 0);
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

  /** The processes of this network namespace. The files below `net` have one inode for each, and everybody may read them. */
  #neighbors(): readonly string[] {
    const namespaceOf = (pid: string): number | undefined =>
      inodeOf(`${this.#proc}/${pid}/net/raw`);
    const own = namespaceOf('self');
    return readdirSync(this.#proc).filter(
      (name) => /^\d+$/.test(name) && namespaceOf(name) === own,
    );
  }

  #findProcesses(pids: readonly string[]): void {
    const read = (pid: string, name: string): string =>
      readText(`${this.#proc}/${pid}/${name}`) ?? '';
    const named = pids.filter((pid) => read(pid, 'comm') === 'keepalived\n');
    // `process_names` gives the VRRP process another name.
    const children = pids.filter((pid) => named.includes(this.#stat(pid)[statFields.parent] ?? ''));
    this.#pids = [...named.filter((pid) => !children.includes(pid)), ...children];
    // A keepalived in a container has other files under the same names.
    const mountsOf = (pid: string): string | undefined =>
      read(pid, 'mountinfo').match(/^\S+ \S+ (\S+ \S+) \/ /m)?.[1];
    const [main] = this.#pids;
    this.#commandLine = main && mountsOf(main) === mountsOf('self') ? read(main, 'cmdline') : '';
  }

  #stat(pid: string): readonly string[] {
    return (
      readText(`${this.#proc}/${pid}/stat`)
        ?.replace(/^.*\) /s, '')
        .split(' ') ?? []
    );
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
