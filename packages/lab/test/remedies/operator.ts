import { join } from 'node:path';
import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import type { Finding } from '@raftwall/daemon/host-checks';
import { type Document, parseDocument } from 'yaml';
import { CommandFailedError, waitFor } from '../../src/index.ts';
import { Machine } from '../setup/machine.ts';

export const CONFIG = 'etc/raftwall/raftwall.yaml';
export const KEEPALIVED = 'etc/keepalived/keepalived.conf';
export const DATA = 'var/lib/raftwall';
const RAFTWALLD = join(import.meta.dirname, '../../../daemon/bin/raftwalld');

/** For a command whose exit status 1 is an answer. */
export function outputOf(error: unknown): string {
  if (error instanceof CommandFailedError && error.exitCode === 1) return error.stdout;
  throw error;
}

/** An operator at one machine, who reads remedies and types them in. */
export class Operator extends Machine {
  get client(): AdminClient {
    return new AdminClient(
      new NodeTransport({ socketPath: this.path('run/raftwall/raftwall.sock') }),
    );
  }

  /** Runs command lines as printed. Only the lab's paths are added, and the answer to a question. @returns the last output */
  async type(...lines: readonly string[]): Promise<string> {
    let output = '';
    for (const line of lines) output = await this.#run(line.split(' '));
    return output;
  }

  /** Types a line with `raftwall join`, and pastes the token at its question. */
  join(line: string, token: string): Promise<string> {
    const [, ...args] = line.split(' ');
    return this.raftwallWithInput(`${token}\n`, ...args, ...this.#pathsFor('join'));
  }

  editConfig(edit: (config: Document) => unknown): void {
    const config = parseDocument(this.read(CONFIG));
    edit(config);
    this.write(CONFIG, config.toString());
  }

  /** @param line Such as `replication.asymmetric: true`. */
  set(line: string): void {
    const [key = '', value = ''] = line.split(': ');
    this.editConfig((it) => it.setIn(key.split('.'), parseDocument(value).contents));
  }

  /** Waits until `status` has the problem. @returns its remedy */
  async problem(code: string): Promise<string> {
    return (await this.reported(code)).remedy;
  }

  reported(code: string): Promise<{ readonly message: string; readonly remedy: string }> {
    const probe = async () => {
      const { problems } = (await this.client.status()).health!;
      const found = problems.find((it) => it.code === code);
      if (found === undefined) throw new Error(problems.map((it) => it.message).join(' '));
      return found;
    };
    return waitFor(`${this.id} reports ${code}`, probe, { intervalMs: 200 });
  }

  /** The warnings and errors of `doctor`, without those about the host that runs the lab. */
  async troubles(): Promise<readonly Finding[]> {
    const text = await this.type('raftwall doctor --json').catch(outputOf);
    const findings: readonly Finding[] = JSON.parse(text).findings;
    return findings.filter(
      (it) =>
        ['warning', 'error'].includes(it.severity) && !/^kernel\.(clock|buckets)$/.test(it.check),
    );
  }

  /** Waits until `doctor` has findings of this check. @returns their remedies, one a line */
  finding(check: string): Promise<string> {
    const probe = async (): Promise<string> => {
      const all = await this.troubles();
      const found = all.filter((it) => it.check === check);
      if (found.length === 0) throw new Error(all.map((it) => it.found).join('; '));
      return found.map(({ remedy }) => remedy).join('\n');
    };
    return waitFor(`doctor on ${this.id} finds ${check}`, probe, { timeoutMs: 20_000 });
  }

  async #run([program = '', ...args]: readonly string[]): Promise<string> {
    const [verb = '', unit = ''] = args;
    if (program === 'raftwall')
      return await this.raftwall(...args, ...this.#pathsFor(args.join(' ')));
    if (program === 'raftwalld')
      return await this.namespace.exec(RAFTWALLD, [...args, '--config', this.path(CONFIG)]);
    if (program !== 'systemctl') return await this.namespace.exec(program, args);
    await this.systemctl(verb, unit);
    // systemd waits for the daemon's notification.
    if (unit === 'raftwalld' && verb.endsWith('start')) {
      await waitFor(`raftwalld of ${this.id} answers`, () => this.client.status());
    }
    return '';
  }

  #pathsFor(command: string): readonly string[] {
    const config = ['--config', this.path(CONFIG)];
    if (/^(join|retire-conntrackd|keepalived-update)/.test(command))
      return ['--root', this.root, '--yes'];
    if (/^doctor/.test(command)) return [...config, '--keepalived', this.path(KEEPALIVED)];
    return /^(reset|recover|snapshot restore)/.test(command) ? config : [];
  }
}
