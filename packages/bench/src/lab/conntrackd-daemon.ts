import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type Firewall,
  firewallAddresses,
  ManagedProcess,
  type Namespace,
  waitFor,
} from '@raftwall/lab';
import { type ConntrackdSetting, conntrackdConfig, controlSocket } from './conntrackd-config.ts';

/** It lists or commits a million flows in that time. */
const commandMsMax = 120_000;

/** The real conntrackd, in the foreground inside a firewall. */
export class ConntrackdDaemon {
  readonly controlSocket: string;
  readonly #namespace: Namespace;
  readonly #configFile: string;
  readonly #process: ManagedProcess;

  constructor(namespace: Namespace, setting: ConntrackdSetting) {
    mkdirSync(setting.directory, { recursive: true });
    this.controlSocket = controlSocket(setting.directory);
    this.#namespace = namespace;
    this.#configFile = join(setting.directory, 'conntrackd.conf');
    writeFileSync(this.#configFile, conntrackdConfig(setting));
    const stdio = ['ignore', 'pipe', 'pipe'] as ['ignore', 'pipe', 'pipe'];
    const child = namespace.spawn('conntrackd', ['-C', this.#configFile], { stdio });
    this.#process = new ManagedProcess(child, {
      name: `conntrackd in ${namespace.name}`,
      logFile: join(setting.directory, 'output.log'),
    });
  }

  /** Starts it on one of two firewalls, and waits until it answers. */
  static async ofPair(
    { namespace, directory, index }: Firewall,
    disableExternalCache: boolean,
  ): Promise<ConntrackdDaemon> {
    const daemon = new ConntrackdDaemon(namespace, {
      disableExternalCache,
      directory: join(directory, 'conntrackd'),
      address: firewallAddresses(index).members,
      peer: firewallAddresses(3 - index).members,
    });
    await daemon.waitReady();
    return daemon;
  }

  get pid(): number {
    return this.#process.pid;
  }

  /** Until it answers. @throws {ProcessEndedError} If it has ended. */
  async waitReady(): Promise<void> {
    await waitFor('conntrackd answers', () => this.command(['-s']), { timeoutMs: 10_000 });
    this.#process.assertRunning();
  }

  /** Runs `conntrackd` as a client of this one. @returns its standard output */
  command(args: readonly string[]): Promise<string> {
    return this.#namespace.exec('conntrackd', ['-C', this.#configFile, ...args], {
      timeoutMs: commandMsMax,
    });
  }
}
