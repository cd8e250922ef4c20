import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { toolEnvironment } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import type { Undo } from './undo.ts';

const programTimeoutMs = 150_000;
const errorBytesMax = 1 << 20;

/** Runs a program in its own session, so that Ctrl-C does not end it halfway. @returns its errors, or null if it succeeds */
export function failureOf(program: string, args: readonly string[]): Promise<string | null> {
  const options = { env: toolEnvironment(), detached: true, timeout: programTimeoutMs };
  const child = spawn(program, args, { ...options, stdio: ['ignore', 'ignore', 'pipe'] });
  let errors = '';
  child.stderr.on('data', (chunk) => {
    errors = `${errors}${chunk}`.slice(-errorBytesMax);
  });
  return new Promise((resolve) => {
    child.on('error', ({ message }) => resolve(message));
    child.on('close', (code) => resolve(code === 0 ? null : errors.trim() || `status ${code}`));
  });
}

/** systemd, or the program that `RAFTWALL_SYSTEMCTL` names. */
export class Services {
  readonly #program: string;

  private constructor(program: string) {
    this.#program = program;
  }

  /** Null if systemd does not run, has no unit for raftwalld, or would not use the files below `root`. */
  static async find(root: string): Promise<Services | null> {
    const named = process.env['RAFTWALL_SYSTEMCTL'];
    if (named) return new Services(named);
    if (root !== '/' || !existsSync('/run/systemd/system')) return null;
    const systemd = new Services('systemctl');
    return (await systemd.#holds('cat', 'raftwalld')) ? systemd : null;
  }

  isActive(unit: string): Promise<boolean> {
    return this.#holds('is-active', unit);
  }

  isEnabled(unit: string): Promise<boolean> {
    return this.#holds('is-enabled', unit);
  }

  /** Runs a command that outlives this one: as a transient unit, unless one of that name runs. Without systemd it is only detached. */
  async runInBackground(
    unit: string,
    [program, ...args]: readonly [string, ...string[]],
  ): Promise<void> {
    if (this.#program !== 'systemctl') {
      spawn(program, args, { detached: true, stdio: 'ignore' }).unref();
      return;
    }
    if (await this.isActive(unit)) return;
    const options = ['--unit', unit, '--collect', '--same-dir', '--quiet'];
    const failure = await failureOf('systemd-run', [...options, program, ...args]);
    if (failure !== null)
      throw new CommandError(`systemd-run failed: ${failure}`, 'Run the command again.');
  }

  /** @throws {CommandError} With the output of systemctl. */
  async run(command: string, unit: string): Promise<void> {
    const failure = await failureOf(this.#program, [command, unit]);
    if (failure !== null)
      throw new CommandError(
        `systemctl ${command} ${unit} failed: ${failure}`,
        `See journalctl -u ${unit}.`,
      );
  }

  /** Starts or stops a unit unless it is in that state. A start that fails is undone too, because systemd would try again. */
  async setActive(unit: string, isWanted: boolean, undo: Undo): Promise<void> {
    if ((await this.isActive(unit)) === isWanted) return;
    const [command, back] = isWanted ? ['start', 'stop'] : ['stop', 'start'];
    undo.add(`systemctl ${back} ${unit}`, () => this.run(back, unit));
    await this.run(command, unit);
  }

  async setEnabled(unit: string, isWanted: boolean, undo: Undo): Promise<void> {
    if ((await this.isEnabled(unit)) === isWanted) return;
    const [command, back] = isWanted ? ['enable', 'disable'] : ['disable', 'enable'];
    await this.run(command, unit);
    undo.add(`systemctl ${back} ${unit}`, () => this.run(back, unit));
  }

  async #holds(command: string, unit: string): Promise<boolean> {
    return (await failureOf(this.#program, [command, unit])) === null;
  }
}
