import { readFile } from 'node:fs/promises';
import { kernelIncarnation } from '@raftwall/netlink';
import type { Host } from './host.ts';

/** A text that differs after each reboot. A witness has no host, and opens no netlink socket. */
export async function bootOf(host: Host | null): Promise<string> {
  if (host !== null) return kernelIncarnation();
  return (await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => '')).trim();
}
