import type { DaemonConfig } from '@raftwall/daemon/config';
import { error, type Finding, orOk, warning } from './finding.ts';
import type { Host } from './host.ts';

const check = 'conntrackd.running';
const fileDefault = '/etc/conntrackd/conntrackd.conf';

/** Reports a conntrackd that replicates flows in this network namespace. One that only logs or runs helpers is harmless. */
export async function conntrackdChecks(
  host: Host,
  { kernel, node, peers }: DaemonConfig,
): Promise<Finding[]> {
  if (!kernel.apply) return [];
  // `raftwall join` has stopped or blocked the other conntrackd of the pair.
  const isCutOff = Boolean(peers.tls?.caKey || node.blockConntrackdPorts?.length);
  const troubles = (await replicatingPids(host)).map((pid) => {
    const found = `conntrackd is running (pid ${pid})`;
    return isCutOff
      ? warning(check, {
          found,
          meaning: 'its notify scripts can commit a stale cache or flush the kernel at a failover',
          remedy: 'when a second firewall is ready, run raftwall retire-conntrackd',
        })
      : error(check, {
          found,
          meaning: "conntrackd and raftwalld write each other's flows back, which breaks sessions",
          remedy: 'run raftwall retire-conntrackd on each firewall, or set kernel.apply to false',
        });
  });
  return orOk(check, troubles, 'found no conntrackd that replicates flows');
}

async function replicatingPids(host: Host): Promise<readonly string[]> {
  const here = ['--ns', String(process.pid), '--nslist', 'net'];
  const list = await host.output('pgrep', [...here, '--list-full', '--exact', 'conntrackd']);
  const pids: string[] = [];
  for (const [line, pid = ''] of list?.matchAll(/^(\d+) .*/gm) ?? []) {
    // The wrapper starts raftwalld under this name. conntrackd has no long options.
    if (line.includes(' --config ')) continue;
    const text = await host.read(/ -C +(\S+)/.exec(line)?.[1] ?? fileDefault);
    if (text === null || /\bSync\s*\{/i.test(text.replace(/#.*/g, ''))) pids.push(pid);
  }
  return pids;
}
