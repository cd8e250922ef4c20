import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { run } from '../../src/command.ts';
import { type Namespace, waitFor } from '../../src/index.ts';

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const STEP_MS = 180_000;

/** A shell as root's at home, which stops at the first command that fails. */
export function login(script: string): string[] {
  const environment = [`PATH=${PATH}`, 'HOME=/root', 'DEBIAN_FRONTEND=noninteractive'];
  return ['env', '-i', ...environment, 'sh', '-euc', `cd /root\n${script}`];
}

export interface MachineOptions {
  readonly name: string;
  /** It has the machine's root as `name`, and the roots of the others. */
  readonly roots: string;
  /** An empty control group of version 2. */
  readonly cgroup: string;
  readonly namespace: Namespace;
}

/** A root that runs with systemd as PID 1, in a network namespace of the lab. It loses power with that namespace. */
export class Machine {
  readonly namespace: Namespace;
  /** Its root, as seen from outside. */
  readonly root: string;
  readonly #container: ChildProcess;
  readonly #ended: Promise<unknown>;
  #output = '';
  #init = '';

  private constructor({ name, roots, cgroup, namespace }: MachineOptions) {
    this.namespace = namespace;
    this.root = `${roots}/${name}`;
    // The private mounts make it independent of the host's init and of its version of control groups.
    const enter = `echo $$ >${cgroup}/cgroup.procs
      mount -t cgroup2 cgroup2 /sys/fs/cgroup
      mkdir -p /run/systemd && mount -t tmpfs tmpfs /run/systemd
      export SYSTEMD_NSPAWN_API_VFS_WRITABLE=network
      exec systemd-nspawn --quiet --boot --register=no --keep-unit --console=passive --link-journal=no --resolv-conf=off --timezone=off \\
        --machine=${name} --directory=${this.root} --bind=${roots}:/machines \\
        --capability=CAP_NET_ADMIN --network-namespace-path=/run/netns/${namespace.name}`;
    this.#container = spawn('unshare', ['--mount', 'sh', '-euc', enter], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#container.stderr!.on('data', (text) => (this.#output += text));
    this.#ended = once(this.#container, 'exit');
  }

  /** Resolves when all enabled services have started. */
  static async boot(options: MachineOptions): Promise<Machine> {
    const machine = new Machine(options);
    const hasBooted = async (): Promise<true | null> => {
      machine.#init = machine.#findInit();
      if (machine.#init === '') return null;
      const state = await machine.run('systemctl is-system-running || true').catch(() => '');
      return /^(running|degraded)/.test(state) || null;
    };
    await waitFor(`${options.name} boots`, hasBooted, { intervalMs: 300, timeoutMs: STEP_MS });
    return machine;
  }

  get pid(): string {
    return this.#init;
  }

  /** Runs a script as root, and answers its questions. @returns its standard output */
  run(script: string, answers: readonly string[] = ['y']): Promise<string> {
    return run('nsenter', ['--all', '--target', this.#init, ...login(script)], {
      timeoutMs: STEP_MS,
      input: `${answers.join('\n')}\n`,
    });
  }

  /** The answer of `raftwall status --json`. */
  async status(): Promise<Record<string, unknown>> {
    return JSON.parse(await this.run('raftwall status --json'));
  }

  /** Resolves when the machine is gone. */
  async ended(): Promise<void> {
    await this.#ended;
  }

  #findInit(): string {
    const { pid, exitCode } = this.#container;
    if (exitCode !== null) throw new Error(`systemd-nspawn exited: ${this.#output}`);
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ');
    return children.find(isSystemd) ?? '';
  }
}

function isSystemd(pid: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/comm`, 'utf8') === 'systemd\n';
  } catch {
    return false;
  }
}
