import { parse, stringify } from 'yaml';
import { CommandError } from '../errors.ts';
import { configOf, type Follow } from '../setup/config-text.ts';
import { unitWith } from '../setup/keepalived-units.ts';
import { explained, keepalivedOfNewNode, readKeepalived } from '../setup/plan.ts';
import { vrrpSettings } from '../setup/vrrp-settings.ts';
import type { Site } from './site.ts';

/**
 * Without the section `vrrp`, raftwalld would take a MASTER for a standby, and delete the flows of its kernel.
 * @throws {CommandError} With the lines that `init` would write for this keepalived.conf.
 */
export function requireVrrpSection({ config, machine }: Site): void {
  const { cluster, node, vrrp, failover, routing } = config;
  if (node.witness || vrrp || failover || routing) return;
  const own = { id: node.id, isWitness: false, voters: [] };
  const source = readKeepalived(machine, node.id);
  if (source === null) {
    keepalivedOfNewNode({ sections: { cluster: {} }, isKeepalivedGenerated: false }, own, machine);
    return;
  }
  const { sections } = explained(() => vrrpSettings(source, machine));
  const follow: Follow = (group, vips) => unitWith(source.conf, group, vips).followed;
  const named = { ...sections, cluster: { name: cluster.name, ...sections.cluster } };
  const addresses = { address: '127.0.0.1:7650', apiListen: '127.0.0.1:7680' };
  const written = parse(configOf(named, { ...own, ...addresses }, machine, follow).text);
  const { name, members, ...shared } = written.cluster;
  const { fifo, trackFile, ...section } = written.vrrp;
  const lines = stringify({ cluster: shared, vrrp: section, replication: written.replication });
  throw new CommandError(
    `${machine.keepalivedFile} has VIPs, but ${machine.configFile} has no section vrrp`,
    `Add these keys to it on every firewall:\n${lines.trimEnd()}`,
  );
}
