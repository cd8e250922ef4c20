import { spawnSync } from 'node:child_process';
import { lstat } from 'node:fs/promises';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { dirname } from 'node:path';
import { runTool, toolEnvironment } from '../runtime/tool-output.ts';
import type { Interfaces } from './address-placement.ts';

/** The user that the package creates and its systemd unit runs as. */
const packageUser = 'raftwall';

/**
 * The user to name after `vrrp_notify_fifo`: the owner of the FIFO or of its directory, else the package's user if it exists.
 * Null: raftwalld runs as root, whose FIFO keepalived always accepts.
 */
export function fifoUser(fifo: string): string | null {
  const owners = [fifo, dirname(fifo)].map((path) => output('stat', ['-c', '%u', '--', path]));
  for (const key of [...owners, packageUser]) {
    const entry = key === null || key === '0' ? null : output('getent', ['passwd', key]);
    if (entry !== null) return entry.replace(/:.*/s, '');
  }
  return null;
}

/** Whether `enable_script_security` makes the installed keepalived disable a program: from 2.3 on, its directory must be no link. */
export async function isRefusedProgram(program: string): Promise<boolean> {
  if (!(await lstat(dirname(program)).catch(() => null))?.isSymbolicLink()) return false;
  const { text, stderr = '' } = await runTool('keepalived', ['--version']);
  const version = /^Keepalived v([\d.]+)/m.exec(text + stderr)?.[1] ?? '0';
  return version.localeCompare('2.3', 'en', { numeric: true }) >= 0;
}

interface IpLink {
  readonly ifname: string;
  readonly addr_info?: readonly { readonly local?: string; readonly label?: string }[];
}

/** The addresses of each device. Node.js lists an address under its label, which can be any text; `ip` knows the device. */
export function deviceInterfaces(): Interfaces {
  const links: readonly IpLink[] = JSON.parse(output('ip', ['-json', 'address']) ?? '[]');
  const devices = new Map<string, NetworkInterfaceInfo[]>();
  for (const [label, infos = []] of Object.entries(networkInterfaces())) {
    for (const info of infos) {
      const link = links.find(({ addr_info }) =>
        addr_info?.some((it) => it.label === label && it.local === info.address),
      );
      const device = link?.ifname ?? label;
      devices.set(device, [...(devices.get(device) ?? []), info]);
    }
  }
  return Object.fromEntries(devices);
}

/** Null if the program is missing or fails. */
function output(program: string, args: readonly string[]): string | null {
  const limits = { timeout: 15_000, maxBuffer: 64 * 1024 * 1024 };
  const { status, stdout } = spawnSync(program, args, {
    ...limits,
    encoding: 'utf8',
    env: toolEnvironment(),
  });
  return status === 0 ? stdout.trim() : null;
}
