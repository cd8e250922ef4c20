import { execFile } from 'node:child_process';
import {
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, inject, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { type DebianRoots, REPOSITORY } from './debian-roots.ts';
import { DebianSite } from './debian-site.ts';
import type { Machine } from './machine.ts';
import { stepsOf } from './readme.ts';

const EXAMPLE = join(REPOSITORY, 'deploy/ansible');
/** What a machine needs to be managed by Ansible, and to be a firewall. */
export const BASE = 'apt-get install -y python3-apt nftables xz-utils';

export function packageIn(directory: string): string {
  return join(directory, readdirSync(directory).find((it) => it.endsWith('.deb'))!);
}

export async function makeFirewall(machine: Machine): Promise<void> {
  copyFileSync(join(REPOSITORY, 'deploy/firewall/testcase.nft'), join(machine.root, 'root/rules'));
  await machine.run(`${BASE}\ncp rules /etc/nftables.conf\nsystemctl enable --now nftables`);
}

/** Firewalls with their addresses and rules, and without keepalived or raftwall. */
export async function blankSite(roots: DebianRoots, count: number): Promise<DebianSite> {
  for (const line of [stepsOf('README.md')[0].script, BASE]) roots.download(line);
  const site = await DebianSite.create(roots, count);
  await Promise.all([...site.machines.values()].map(makeFirewall));
  return site;
}

/** The shipped playbook, with a copy of the example's inventory that a test can edit. */
export class Playbook {
  readonly hosts: Record<string, Record<string, unknown>>;
  readonly vars: Record<string, unknown>;
  readonly #site: DebianSite;
  readonly #directory = mkdtempSync(join(tmpdir(), 'raftwall-playbook-'));

  constructor(site: DebianSite) {
    onTestFinished(() => rmSync(this.#directory, { recursive: true }));
    const { hosts, vars } = parse(readFileSync(join(EXAMPLE, 'inventory.yml'), 'utf8')).firewalls;
    this.#site = site;
    this.hosts = hosts;
    this.vars = {
      ...vars,
      raftwall_package: packageIn(inject('packages')),
      raftwall_secret: crypto.randomUUID() + crypto.randomUUID(),
      ansible_ssh_executable: join(import.meta.dirname, 'ssh'),
      ansible_ssh_transfer_method: 'piped',
      ansible_pipelining: true,
      ansible_python_interpreter: '/usr/bin/python3',
      ansible_user: 'root',
    };
  }

  addHost(name: string, priority: number): void {
    this.hosts[name] = { raftwall_address: `10.77.0.${name.slice(2)}`, vrrp_priority: priority };
  }

  /** `changed` has the hosts on which a task has changed something. */
  async run(
    ...flags: readonly string[]
  ): Promise<{ code: number; output: string; changed: string[] }> {
    const hosts = Object.fromEntries(
      Object.entries(this.hosts).map(([name, vars]) => {
        return [name, { ...vars, ansible_host: this.#site.machines.get(name)?.pid ?? 'dead' }];
      }),
    );
    const inventory = join(this.#directory, 'inventory.json');
    writeFileSync(inventory, JSON.stringify({ firewalls: { hosts, vars: this.vars } }));
    const args = ['-i', inventory, join(EXAMPLE, 'raftwall.yml'), ...flags];
    // Ansible refuses the non-blocking pipes of Node.js.
    const command = [
      '-c',
      'set -o pipefail; ansible-playbook "$@" </dev/null 2>&1 | cat',
      '-',
      ...args,
    ];
    const env = { ...process.env, LC_ALL: 'C.UTF-8', ANSIBLE_NOCOLOR: '1' };
    const { code, output } = await new Promise<{ code: number; output: string }>((resolve) => {
      execFile('bash', command, { env, timeout: 400_000 }, (error, output) =>
        resolve({ code: error === null ? 0 : Number(error.code ?? -1), output }),
      );
    });
    expect(output).not.toContain(this.vars['raftwall_secret']);
    const changed = [...output.matchAll(/^(\w+) +: ok=\d+ +changed=[1-9]/gm)].map((it) => it[1]!);
    return { code, output, changed };
  }

  /** @returns The hosts with a change. */
  async expectSuccess(...flags: readonly string[]): Promise<string[]> {
    const { code, output, changed } = await this.run(...flags);
    expect(code, output).toBe(0);
    expect(output).not.toContain('WARNING');
    return changed;
  }

  async expectNoChange(...flags: readonly string[]): Promise<void> {
    const { code, output, changed } = await this.run('--verbose', ...flags);
    expect({ code, changed }, output.match(/^(?:changed|fatal):.*/gm)?.join('\n')).toEqual({
      code: 0,
      changed: [],
    });
  }
}
