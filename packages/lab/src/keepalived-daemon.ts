import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  fastFailover,
  keepalivedConfig,
  livenessScript,
  type PlacedAddress,
} from '@raftwall/keepalived';
import { plan, virtualAddresses } from './address-plan.ts';
import { ManagedProcess } from './managed-process.ts';
import { killNow, type Namespace } from './namespace.ts';
import { hasOneUser } from './owner.ts';
import type { VrrpMode } from './raftwall-daemon.ts';
import { waitFor } from './wait.ts';

/** How one firewall's keepalived is set up. */
export interface KeepalivedOptions {
  /** Of the firewall, from 1. */
  readonly index: number;
  readonly runDirectory: string;
  /** Where raftwalld finds the FIFO and writes the track file. */
  readonly stateDirectory: string;
  readonly ipv6: boolean;
  readonly mode: VrrpMode;
  readonly fastFailover?: boolean;
  /** A second pair of virtual addresses in an instance of its own, with this base priority. null: one pair. */
  readonly secondPriority: number | null;
  /** The sync group has `nopreempt`, which `strict` has anyway. */
  readonly firstPairStays: boolean;
  /** Whether it tells what it does; otherwise the addresses alone show it. */
  readonly notifies: boolean;
  /** Whether it looks for raftwalld's sign of life (rule V3). */
  readonly checksLiveness: boolean;
  /** Gives the text of keepalived.conf. Default: that of the test case. */
  readonly config?: () => string;
}

const ADVERT_INTERVAL_MS = 300;
/** The instance with the second pair of addresses. */
const SECOND = 'VI_red';
/**
 * The firewalls share the host's /run, so none may use a default PID file.
 * keepalived 2.3 locks the one for BFD while it starts, even if it has no BFD instance.
 */
const PID_FILES = { '--pid': 'keepalived.pid', '--vrrp_pid': 'vrrp.pid', '--bfd_pid': 'bfd.pid' };

type VrrpWord = 'MASTER' | 'BACKUP' | 'FAULT';

/** The real keepalived, in the foreground inside a firewall. */
export class KeepalivedDaemon {
  readonly #options: KeepalivedOptions;
  #process: ManagedProcess | null = null;
  #states = new Map<string, VrrpWord>();
  #reloads = 0;
  /** Instances in its sync group. */
  #instances = 0;

  constructor(options: KeepalivedOptions) {
    this.#options = options;
  }

  get running(): boolean {
    return this.#process?.running ?? false;
  }

  /** Writes the configuration and starts. `priority` is for this start alone. */
  start(namespace: Namespace, priority?: number): void {
    const { runDirectory, stateDirectory } = this.#options;
    mkdirSync(runDirectory, { recursive: true });
    mkdirSync(stateDirectory, { recursive: true });
    const configFile = this.configure(priority);
    this.#states = new Map();
    // A machine that was without power has an empty /run; the numbers in old files may be anybody's by now.
    for (const name of Object.values(PID_FILES)) rmSync(join(runDirectory, name), { force: true });
    const child = namespace.spawn(
      'keepalived',
      [
        '--dont-fork',
        '--vrrp',
        '--log-console',
        '--no-syslog',
        '--log-detail',
        '--use-file',
        configFile,
        ...Object.entries(PID_FILES).flatMap(([flag, name]) => [flag, join(runDirectory, name)]),
      ],
      { stdio: ['ignore', 'pipe', 'pipe'] },
    );
    this.#process = new ManagedProcess(child, {
      name: `keepalived in ${namespace.name}`,
      logFile: join(runDirectory, 'keepalived.log'),
      onLine: (line) => this.#takeLine(line),
    });
  }

  /** Writes the configuration, for the next start or reload. @returns the file */
  configure(priority?: number): string {
    const { runDirectory, config, secondPriority } = this.#options;
    const file = join(runDirectory, 'keepalived.conf');
    const text = config?.() ?? configOf(this.#options, priority);
    // In an unprivileged user's namespace, root does not own the system's programs, so keepalived would refuse to run them.
    writeFileSync(file, hasOneUser() ? text.replace('enable_script_security', '') : text);
    this.#instances = text.split(/^vrrp_instance /m).length - (secondPriority === null ? 1 : 2);
    return file;
  }

  /** What the instance with the second pair has said last. */
  get secondState(): VrrpWord | null {
    return this.#states.get(SECOND) ?? null;
  }

  /** Waits until all instances of its sync group have said that they are in `state`. */
  async waitForState(state: VrrpWord): Promise<void> {
    const count = this.#instances;
    await waitFor(
      `keepalived in ${this.#options.runDirectory} becomes ${state}`,
      () => {
        this.#process?.assertRunning();
        const group = [...this.#states].filter(([name]) => name !== SECOND);
        const states = group.map(([, word]) => word);
        return states.length === count && states.every((s) => s === state) ? true : null;
      },
      { intervalMs: 20 },
    );
  }

  /** SIGHUP; resolves when it has read its configuration again. */
  async reload(): Promise<void> {
    const before = this.#reloads;
    this.#process?.signal('SIGHUP');
    await waitFor(
      `keepalived in ${this.#options.runDirectory} has reloaded`,
      () => (this.#reloads > before ? true : null),
      { intervalMs: 20 },
    );
  }

  get pids(): number[] {
    return ['vrrp.pid', 'keepalived.pid'].map((file) =>
      Number(readFileSync(join(this.#options.runDirectory, file), 'utf8')),
    );
  }

  /** Sends the signal to all its processes. */
  signal(name: 'SIGSTOP' | 'SIGCONT' | 'SIGKILL'): void {
    killNow(this.pids, name);
  }

  /** SIGKILL to all its processes, as a crash: the addresses stay. */
  async kill(): Promise<void> {
    // Frozen first: a parent that sees its child die starts another, which outlives it and clears up behind both.
    this.signal('SIGSTOP');
    this.signal('SIGKILL');
    await this.#process?.end('SIGKILL');
    this.#process = null;
  }

  /** A clean stop: it gives the addresses up. */
  async stop(): Promise<void> {
    await this.#process?.end('SIGTERM');
    this.#process = null;
  }

  #takeLine(line: string): void {
    if (line.includes('Reload complete')) this.#reloads += 1;
    const match = /\((\w+)\) Entering (MASTER|BACKUP|FAULT) STATE/i.exec(line);
    if (match !== null) this.#states.set(match[1]!, match[2] as VrrpWord);
    // A BACKUP that its sync group takes into FAULT has no line of its own.
    if (!line.includes('Syncing instances to FAULT')) return;
    for (const name of this.#states.keys()) if (name !== SECOND) this.#states.set(name, 'FAULT');
  }
}

/** As `raftwall keepalived-config` prints it, and with two pairs the second one behind it, as in deploy/keepalived/two-groups.conf. */
function configOf(options: KeepalivedOptions, priority: number | undefined): string {
  const { index, stateDirectory, mode, ipv6, secondPriority } = options;
  const { notifies, checksLiveness, firstPairStays } = options;
  const text = keepalivedConfig({
    ...{ mode, index, advertIntervalMs: ADVERT_INTERVAL_MS, firstRouterId: 51, checksLiveness },
    ...(options.fastFailover && { isFast: true, advertIntervalMs: fastFailover.advertIntervalMs }),
    fifo: notifies ? join(stateDirectory, 'fifo') : null,
    groups: [
      {
        ...{ kind: 'GROUP', name: 'G1', trackFile: join(stateDirectory, 'ready') },
        addresses: virtualAddresses(ipv6).map(placed),
        ...(priority === undefined ? {} : { priority }),
        ...(firstPairStays ? { preempts: false } : {}),
      },
    ],
  });
  return secondPriority === null ? text : text + secondPairConfig(stateDirectory, secondPriority);
}

function placed(address: string): PlacedAddress {
  const isLeft = address === plan.virtualLeft || address === plan.virtualLeft6;
  return {
    address,
    prefixLength: address.includes(':') ? 64 : 24,
    device: isLeft ? 'eth1' : 'eth0',
  };
}

/** Both addresses in one instance: they move together without a sync group. */
function secondPairConfig(stateDirectory: string, priority: number): string {
  return `track_file ready_red {
  file "${join(stateDirectory, 'ready-red')}"
  weight 20
}
vrrp_script alive_red {
  ${livenessScript(join(stateDirectory, 'ready-red')).join('\n  ')}
  weight 20
}
vrrp_instance ${SECOND} {
  state BACKUP
  interface eth1
  virtual_router_id 61
  priority ${priority}
  advert_int ${ADVERT_INTERVAL_MS / 1000}
  virtual_ipaddress {
    ${plan.virtualLeft2}/24 dev eth1
    ${plan.virtualRight2}/24 dev eth0
  }
  track_file {
    ready_red
  }
  track_script {
    alive_red
  }
}
`;
}
