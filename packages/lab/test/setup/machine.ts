import type { ChildProcess } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { slowdown } from '../../../daemon/test/support/slowdown.ts';
import { type Cluster, firewallAddresses, type Namespace, waitFor } from '../../src/index.ts';
import type { StatusView } from '../../src/raftwall-daemon.ts';

const SYSTEMCTL = join(import.meta.dirname, 'systemctl');

/** A machine of the lab as an operator uses it: with `raftwall`, `systemctl` and files below its own root. */
export class Machine {
  readonly id: string;
  readonly address: string;
  readonly root: string;
  readonly namespace: Namespace;
  /** The built checkout whose programs it runs. */
  tree: string = join(import.meta.dirname, '../../../..');
  /** More environment of its programs, as `NAME=VALUE`. */
  environment: readonly string[] = [];

  constructor(
    cluster: Cluster,
    index: number,
    namespace = cluster.firewall(`fw${index}`).namespace,
  ) {
    this.id = `fw${index}`;
    this.address = firewallAddresses(index).members;
    this.root = join(cluster.directory, this.id);
    this.namespace = namespace;
  }

  path(name: string): string {
    return join(this.root, name);
  }

  read(name: string): string {
    return readFileSync(this.path(name), 'utf8');
  }

  write(name: string, text: string, mode = 0o644): void {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(name), text, { mode });
  }

  /** The arguments that `init` and `join` have in common. */
  get own(): readonly string[] {
    return ['--id', this.id, '--address', this.address, '--root', this.root, '--yes'];
  }

  raftwall(...args: readonly string[]): Promise<string> {
    return this.raftwallWithInput('', ...args);
  }

  raftwallWithInput(input: string, ...args: readonly string[]): Promise<string> {
    return this.namespace.exec('env', [...this.#variables, this.#cli, ...args], {
      timeoutMs: 90_000 * slowdown,
      input,
    });
  }

  spawnRaftwall(...args: readonly string[]): ChildProcess {
    return this.namespace.spawn('env', [...this.#variables, this.#cli, ...args]);
  }

  systemctl(command: string, unit: string): Promise<string> {
    return this.namespace.exec('env', [...this.#variables, SYSTEMCTL, command, unit], {
      timeoutMs: 90_000 * slowdown,
    });
  }

  isActive(unit: string): Promise<boolean> {
    return this.systemctl('is-active', unit).then(
      () => true,
      () => false,
    );
  }

  async token(): Promise<string> {
    return JSON.parse(await this.raftwall('token', 'create', '--json')).token;
  }

  async status(): Promise<StatusView> {
    return JSON.parse(await this.raftwall('status', '--json'));
  }

  waitForVoters(ids: readonly string[]): Promise<true> {
    return waitFor(`the voters are ${ids}`, async () => {
      const voters = (await this.status()).members.filter((it) => it.role !== 'learner');
      return (
        voters
          .map(({ id }) => id)
          .toSorted()
          .join() === ids.join() || null
      );
    });
  }

  get #cli(): string {
    return join(this.tree, 'packages/cli/bin/raftwall');
  }

  get #variables(): readonly string[] {
    return [
      ...this.environment,
      `LAB_ROOT=${this.root}`,
      `LAB_RAFTWALLD=${join(this.tree, 'packages/daemon/bin/raftwalld')}`,
      `RAFTWALL_SYSTEMCTL=${SYSTEMCTL}`,
      `RAFTWALL_SOCKET=${this.path('run/raftwall/raftwall.sock')}`,
    ];
  }
}

/** Records each arrival and loss of the VIP from now on. */
export function vipChanges({ firewalls }: Cluster): readonly string[] {
  const changes: string[] = [];
  for (const it of firewalls) it.on('virtualAddress', (has) => changes.push(`${it.id} ${has}`));
  return changes;
}
