import type { DaemonConfig } from '../../config/index.ts';
import { type Finding, failed, orOk } from '../host/finding.ts';
import type { Host } from '../host/host.ts';

const check = 'conntrackd.running';
const fileDefault = '/etc/conntrackd/conntrackd.conf';

/** The stock script is primary-backup.sh. */
const conntrackdUse = /conntrackd|primary-backup/;

/**
 * Reports a conntrackd that replicates flows in this network namespace. One that only logs or runs helpers is harmless.
 *
 * @param notifyCommands Of keepalived.conf. None until a second firewall has joined, because conntrackd needs them until then.
 */
export async function conntrackdChecks(
  host: Host,
  { kernel, node, peers }: DaemonConfig,
  notifyCommands: readonly string[],
): Promise<Finding[]> {
  if (!kernel.apply) return [];
  // `raftwall join` has stopped or blocked the other conntrackd of the pair.
  const isCutOff = Boolean(peers.tls?.caKey || node.blockConntrackdPorts?.length);
  const pids = await replicatingPids(host);
  const script = pids.size > 0 ? await conntrackdScript(notifyCommands, host) : undefined;
  const troubles = Array.from(pids, ([pid, isCertain]) => {
    const found = `conntrackd is running (pid ${pid})`;
    if (!isCertain) {
      return failed('check-skipped', 'conntrackd', {
        found,
        meaning: 'its configuration cannot be read, so it is not known whether it replicates flows',
        remedy: 'run doctor as root',
      });
    }
    if (isCutOff && script !== undefined) {
      return failed('conntrackd-running', 'notify', {
        found: `${found}, and keepalived calls it through ${script}`,
      });
    }
    return isCutOff
      ? failed('conntrackd-not-retired', null, {
          found,
          meaning: 'its notify scripts can commit a stale cache or flush the kernel at a failover',
          remedy: 'when a second firewall is ready, run `raftwall retire-conntrackd`',
        })
      : failed('conntrackd-running', null, {
          found,
          meaning: "conntrackd and raftwalld write each other's flows back, which breaks sessions",
          remedy: 'run `raftwall retire-conntrackd` on each firewall, or set kernel.apply to false',
        });
  });
  return orOk(check, troubles, 'found no conntrackd that replicates flows');
}

/** The first notify script that uses conntrackd. One that cannot be read may do so. */
async function conntrackdScript(
  commands: readonly string[],
  host: Host,
): Promise<string | undefined> {
  for (const command of commands) {
    const files = command.match(/(?<![^\s'"])\/[^\s'"]+/g) ?? [];
    const texts = await Promise.all(files.map((it) => host.read(it)));
    const scripts = texts.map((it) => it?.replace(/^\s*#.*/gm, '') ?? '');
    const isUnread = texts[0] === null;
    if (isUnread || [command, ...scripts].some((it) => conntrackdUse.test(it)))
      return files[0] ?? command.split(' ')[0];
  }
  return undefined;
}

/** By pid: whether that is certain. Only root can be sure to read conntrackd.conf. */
async function replicatingPids(host: Host): Promise<ReadonlyMap<number, boolean>> {
  const pids = new Map<number, boolean>();
  for (const { pid, file } of await conntrackdProcesses(host)) {
    const text = await host.read(file);
    if (text === null || /\bSync\s*\{/i.test(text.replace(/#.*/g, ''))) {
      pids.set(pid, text !== null || host.isRoot);
    }
  }
  return pids;
}

/** Those of this network namespace, each with its configuration file. */
export async function conntrackdProcesses(host: Host): Promise<{ pid: number; file: string }[]> {
  // The wrapper starts raftwalld under this name. conntrackd has no long options.
  const lines = (await host.processes('conntrackd')).filter((it) => !it.includes(' --config '));
  return lines.map((it) => ({
    pid: Number.parseInt(it, 10),
    file: / -C +(\S+)/.exec(it)?.[1] ?? fileDefault,
  }));
}
