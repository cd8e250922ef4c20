import type { KeepalivedConf } from '@raftwall/keepalived/conf';
import { type Finding, failed } from '../host/finding.ts';
import type { Host } from '../host/host.ts';

const CAP_SYS_RESOURCE = 1n << 24n;

/**
 * At a reload, a keepalived that runs in real time sets its hard RLIMIT_RTTIME to 0, and then raises it. If it may not, the kernel
 * kills its VRRP process at the next timer tick that finds it running.
 */
export async function keepalivedRealtimeChecks(
  { isRealtime }: KeepalivedConf,
  host: Host,
): Promise<Finding[]> {
  for (const process of isRealtime ? await host.processes('keepalived') : []) {
    if (!(await cannotRaiseLimit(`/proc/${Number.parseInt(process, 10)}`, host))) continue;
    return [
      failed('keepalived-settings', 'realtime', {
        found: 'keepalived has vrrp_rt_priority, but lacks the capability CAP_SYS_RESOURCE',
        meaning: 'after a reload, the kernel kills its VRRP process, which causes a failover',
        remedy:
          'give keepalived or its container that capability. Without it, drain this firewall and restart keepalived instead of reloading it',
      }),
    ];
  }
  return [];
}

/** A capability in a user namespace does not count. */
async function cannotRaiseLimit(directory: string, host: Host): Promise<boolean> {
  const read = async (name: string): Promise<string> =>
    (await host.read(`${directory}/${name}`)) ?? '';
  if (!/^Max realtime timeout +\d+ +\d/m.test(await read('limits'))) return false;
  const effective = /^CapEff:\s*([\da-f]+)/m.exec(await read('status'))?.[1];
  if (effective === undefined) return false;
  const isInitialNamespace = /^(?:\s*0 +0 +4294967295\s*)?$/.test(await read('uid_map'));
  return !isInitialNamespace || (BigInt(`0x${effective}`) & CAP_SYS_RESOURCE) === 0n;
}
