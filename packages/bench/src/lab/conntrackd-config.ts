/** One conntrackd of the lab. */
export interface ConntrackdSetting {
  /** on: what a peer sends goes into the kernel at once; off: into a cache, until `conntrackd -c`. */
  readonly disableExternalCache: boolean;
  /** Own address on the members' wire. */
  readonly address: string;
  readonly peer: string;
  /** For lock and control socket. */
  readonly directory: string;
}

/** Entries that its caches take: beyond what any load has open. */
const hashLimit = 4_000_000;
const hashSize = 262_144;
const port = 3780;
/** The kernel's own limit (net.core.rmem_max) of many machines. */
const socketBufferBytes = 4_194_304;

/** Its configuration file (conntrackd.conf(5)): Debian's example with buffers for a high load. */
export function conntrackdConfig(setting: ConntrackdSetting): string {
  const { directory, disableExternalCache } = setting;
  const external = `DisableExternalCache ${disableExternalCache ? 'on' : 'off'}`;
  return lines([
    'Sync {',
    '  Mode FTFW {',
    '    ResendQueueSize 131072',
    `    ${external}`,
    '  }',
    ...channel(setting).map((line) => `  ${line}`),
    '}',
    'General {',
    `  HashSize ${hashSize}`,
    `  HashLimit ${hashLimit}`,
    `  LogFile ${directory}/conntrackd.log`,
    '  Syslog off',
    `  LockFile ${directory}/conntrackd.lock`,
    '  UNIX {',
    `    Path ${controlSocket(directory)}`,
    '  }',
    '  NetlinkBufferSize 67108864',
    '  NetlinkBufferSizeMaxGrowth 134217728',
    '  NetlinkEventsReliable off',
    '  Filter From Kernelspace {',
    '    Protocol Accept {',
    '      TCP',
    '      UDP',
    '    }',
    '    Address Ignore {',
    '      IPv4_address 127.0.0.1',
    '      IPv4_address 10.77.0.0/24',
    '    }',
    '  }',
    '}',
  ]);
}

export function controlSocket(directory: string): string {
  return `${directory}/conntrackd.ctl`;
}

function channel({ address, peer }: ConntrackdSetting): readonly string[] {
  return [
    'UDP {',
    `  IPv4_address ${address}`,
    `  IPv4_Destination_Address ${peer}`,
    `  Port ${port}`,
    '  Interface eth2',
    `  SndSocketBuffer ${socketBufferBytes}`,
    `  RcvSocketBuffer ${socketBufferBytes}`,
    '  Checksum on',
    '}',
  ];
}

function lines(all: readonly string[]): string {
  return `${all.join('\n')}\n`;
}
