import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inject } from 'vitest';
import type { Namespace } from '../../src/index.ts';
import { login, Machine } from './machine.ts';

export const REPOSITORY = fileURLToPath(new URL('../../../..', import.meta.url));

const run = (file: string, ...args: string[]): string =>
  execFileSync(file, args, { encoding: 'utf8', stdio: 'pipe', cwd: REPOSITORY });

const SUITE = process.env['RAFTWALL_WALK_SUITE'] ?? 'bookworm';

/** A fresh Debian with raftwall's packages in /root, and machines that are copies of it. It needs root and Debian's archive. */
export class DebianRoots {
  readonly #directory = mkdtempSync(join(tmpdir(), 'raftwall-walk-'));
  readonly #cgroup = join(this.#directory, 'cgroups', basename(this.#directory));
  readonly #roots = join(this.#directory, 'machines');
  readonly #image = join(this.#directory, 'image');
  readonly #booted: Machine[] = [];
  readonly #mounts: string[] = [];

  /** Call {@link remove} also if it fails. */
  install(): void {
    // In memory: overlays do not stack on every file system.
    run('mount', '-t', 'tmpfs', 'tmpfs', this.#directory);
    chmodSync(this.#directory, 0o755);
    run('mount', '--mkdir', '-t', 'cgroup2', 'cgroup2', join(this.#directory, 'cgroups'));
    mkdirSync(this.#cgroup);
    run('cp', '-a', run('scripts/platforms/debian-root.sh', SUITE).trim(), this.#image);
    run('chroot', this.#image, ...login('apt-get update'));
    run('cp', '-rT', inject('packages'), join(this.#image, 'root'));
  }

  /** Downloads what a line of `apt-get install` needs, and installs nothing: the machines cannot reach the archive. Call it before {@link add}. */
  download(line: string): void {
    run('chroot', this.#image, ...login(`${line.trim()} --download-only`));
  }

  /** Makes the disk of a machine. */
  add(name: string): void {
    const root = join(this.#roots, name);
    const [upper, work] = [0, 1].map(() => mkdtempSync(join(this.#directory, 'layer-')));
    chmodSync(upper!, 0o755);
    const layers = `lowerdir=${this.#image},upperdir=${upper},workdir=${work}`;
    run('mount', '--mkdir', '-t', 'overlay', 'overlay', '-o', layers, root);
    this.#mounts.push(root);
    copyFileSync(fileURLToPath(new URL('scp', import.meta.url)), join(root, 'usr/local/bin/scp'));
  }

  async boot(name: string, namespace: Namespace): Promise<Machine> {
    const cgroup = mkdtempSync(join(this.#cgroup, `${name}-`));
    const machine = await Machine.boot({ name, roots: this.#roots, cgroup, namespace });
    this.#booted.push(machine);
    return machine;
  }

  /** The last log lines of raftwalld, keepalived and conntrackd on every disk. */
  logs(): string {
    const options = [
      '--no-pager',
      '--lines=40',
      '--unit=raftwall*',
      '--unit=keepalived',
      '--unit=conntrackd',
    ];
    return this.#mounts
      .map((root) => run('journalctl', `--directory=${root}/var/log/journal`, ...options))
      .join('\n');
  }

  /** Removes the disks. The machines' namespaces must be gone. */
  async removeMachines(): Promise<void> {
    await Promise.all(this.#booted.splice(0).map((machine) => machine.ended()));
    for (const mount of this.#mounts.splice(0)) run('umount', '--lazy', mount);
  }

  remove(): void {
    try {
      run('find', this.#cgroup, '-depth', '-type', 'd', '-exec', 'rmdir', '{}', '+');
    } finally {
      run('umount', '--lazy', this.#directory);
      rmSync(this.#directory, { recursive: true });
    }
  }
}
