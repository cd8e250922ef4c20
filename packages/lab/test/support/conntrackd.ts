import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Firewall, firewallAddresses, waitFor } from '../../src/index.ts';
import { ManagedProcess } from '../../src/managed-process.ts';

/** The real conntrackd on a firewall, which injects what its one peer sends at once (`DisableExternalCache On`). */
export class Conntrackd {
  readonly #process: ManagedProcess;

  private constructor(process: ManagedProcess) {
    this.#process = process;
  }

  /** Returns when it answers. */
  static async start(firewall: Firewall, peer: Firewall): Promise<Conntrackd> {
    const directory = join(firewall.directory, 'conntrackd');
    mkdirSync(directory, { recursive: true });
    const file = join(directory, 'conntrackd.conf');
    writeFileSync(file, configuration(directory, firewall.index, peer.index));
    const stdio = ['ignore', 'pipe', 'pipe'] as ['ignore', 'pipe', 'pipe'];
    const child = firewall.namespace.spawn('conntrackd', ['-C', file], { stdio });
    const name = `conntrackd of ${firewall.id}`;
    const process = new ManagedProcess(child, { name, logFile: join(directory, 'output.log') });
    const answers = () => firewall.namespace.exec('conntrackd', ['-C', file, '-s']);
    await waitFor(`${name} answers`, answers);
    return new Conntrackd(process);
  }

  /** As `systemctl stop` does. The kernel keeps its flows. */
  async stop(): Promise<void> {
    await this.#process.end('SIGTERM');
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
