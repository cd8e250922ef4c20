import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { firewallAddresses } from './address-plan.ts';
import type { Firewall } from './firewall.ts';
import { ManagedProcess } from './managed-process.ts';
import { waitFor } from './wait.ts';

/** The real conntrackd on a firewall, which injects what its one peer sends at once (`DisableExternalCache On`). */
export class Conntrackd {
  /** Runs `conntrackd` with one option, as a client of this daemon. */
  readonly command: (option: string) => Promise<string>;
  readonly #process: ManagedProcess;

  private constructor(process: ManagedProcess, command: Conntrackd['command']) {
    this.command = command;
    this.#process = process;
  }

  /** Returns when it answers. */
  static async start(
    firewall: Firewall,
    peer: Firewall,
    environment: Readonly<Record<string, string>> = {},
  ): Promise<Conntrackd> {
    const directory = join(firewall.directory, 'conntrackd');
    mkdirSync(directory, { recursive: true });
    // As its systemd unit does: a killed daemon leaves the lock behind.
    rmSync(join(directory, 'conntrackd.lock'), { force: true });
    const file = join(directory, 'conntrackd.conf');
    writeFileSync(file, configuration(directory, firewall.index, peer.index));
    const stdio = ['ignore', 'pipe', 'pipe'] as ['ignore', 'pipe', 'pipe'];
    const child = firewall.namespace.spawn('conntrackd', ['-C', file], {
      stdio,
      env: { ...process.env, ...environment },
    });
    const name = `conntrackd of ${firewall.id}`;
    const daemon = new ManagedProcess(child, { name, logFile: join(directory, 'output.log') });
    const command = (option: string): Promise<string> =>
      firewall.namespace.exec('conntrackd', ['-C', file, option]);
    await waitFor(`${name} answers`, () => command('-s'));
    return new Conntrackd(daemon, command);
  }

  get running(): boolean {
    return this.#process.running;
  }

  signal(name: 'SIGSTOP' | 'SIGCONT'): void {
    this.#process.signal(name);
  }

  /** By default as `systemctl stop` does. The kernel keeps its flows. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await this.#process.end(signal);
  }
}

/** @param hasCache The standby keeps the flows in the external cache, until `conntrackd -c`. */
export function configuration(
  directory: string,
  own: number,
  peer: number,
  hasCache = false,
): string {
  return `Sync {
  Mode FTFW { DisableExternalCache ${hasCache ? 'Off' : 'On'} }
  UDP {
    IPv4_address ${firewallAddresses(own).members}
    IPv4_Destination_Address ${firewallAddresses(peer).members}
    Port 3780
    Interface eth2
    Checksum on
  }
}
General {
  HashSize 8192
  HashLimit 65536
  LogFile ${directory}/conntrackd.log
  LockFile ${directory}/conntrackd.lock
  UNIX { Path ${directory}/conntrackd.ctl }
  NetlinkBufferSize 2097152
  NetlinkBufferSizeMaxGrowth 8388608
  Filter From Userspace {
    Protocol Accept { TCP }
    Address Ignore {
      IPv4_address 127.0.0.1
      IPv4_address 10.77.0.0/24
    }
  }
}
`;
}
