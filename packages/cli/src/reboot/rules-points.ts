import { bootFilesOf, includesCopy } from '@raftwall/daemon/config';
import type { Host } from '@raftwall/daemon/host-checks';
import { type Point, point } from './report.ts';

const files = bootFilesOf('/etc/raftwall/raftwall.yaml', '/var/lib/raftwall');

/** Whether the cluster's rules would load at a boot. raftwalld itself reports an nftables.conf that does not include them. */
export async function rulesPoints(host: Host | null): Promise<Point[]> {
  if (host === null || !host.isRoot || (await host.read(files.notInForce)) !== null) return [];
  for (const conf of files.confs) {
    if (includesCopy((await host.read(conf)) ?? '', files))
      return [...(await loadPoints(conf, host)), ...(await blockPoints(host))];
  }
  return [];
}

async function loadPoints(conf: string, host: Host): Promise<Point[]> {
  if ((await host.output('nft', ['--check', '-f', conf])) !== null) return [];
  const text = `The rules do not load now, and may not load at boot. Run \`nft --check -f ${conf}\` for the cause.`;
  return [point('stop', text)];
}

async function blockPoints(host: Host): Promise<Point[]> {
  const property = ['--value', '--property=LoadState'];
  const state = await host.output('systemctl', ['show', ...property, 'raftwall-rules.service']);
  if (state?.trim() !== 'masked') return [];
  const text =
    'raftwall-rules is masked, so a boot without the rules would forward everything. Run `systemctl unmask raftwall-rules`.';
  return [point('stop', text)];
}
