import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Cluster, CommandFailedError } from '../../../src/index.ts';
import { SEEDED_SOURCE, seedCluster } from '../../support/flows.ts';

const CONNTRACKD_CONF = join(
  import.meta.dirname,
  '../../../../cli/test/fixtures/conntrackd-full.conf',
);

/** The fields that commands print with `--json`, from a run of each. */
export async function outputNames(cluster: Cluster): Promise<string[]> {
  await seedCluster(cluster, 1);
  const active = await cluster.waitActive();
  const standby = cluster.firewalls.find((firewall) => firewall !== active)!;
  const inCluster = (name: string) => join(cluster.directory, name);
  const ofActive = (name: string) => join(active.directory, 'run', name);
  writeFileSync(inCluster('settings.yaml'), 'replication: { afterMs: 4000 }');
  const runs: [command: string, ...rest: string[]][] = [
    ['status'],
    ['version'],
    ['members'],
    ['activations'],
    ['verify'],
    ['flows'],
    ['explain', '--src', SEEDED_SOURCE],
    ['-R'],
    ['doctor', '--config', ofActive('raftwall.yaml'), '--keepalived', ofActive('keepalived.conf')],
    ['import', CONNTRACKD_CONF],
    ['pki create', inCluster('pki'), 'edge'],
    ['pki issue', inCluster('pki'), 'fw1'],
    ['snapshot create'],
    ['snapshot save', inCluster('backup')],
    ['flows limit', '5000'],
    ['flows mark', '7', '--src', SEEDED_SOURCE],
    ['flows delete', '--src', SEEDED_SOURCE],
    ['config diff', inCluster('settings.yaml')],
    ['config apply', inCluster('settings.yaml')],
    ['config history'],
    ['config rollback'],
    ['transfer', standby.id],
    ['failovers'],
    ['drain'],
    ['undrain'],
  ];
  const names: string[] = [];
  for (const [command, ...rest] of runs) {
    const text = await active.raftwall
      .command([...command.split(' '), ...rest, '--json'])
      .catch(findings);
    names.push(...fields(JSON.parse(text), `output raftwall ${command} `));
  }
  return names;
}

/** `doctor` exits 1 on a machine that it has findings about, and prints them all the same. */
function findings(error: unknown): string {
  if (error instanceof CommandFailedError && error.stdout !== '') return error.stdout;
  throw error;
}

/** Parts of the output that are there in every run. The others come from the API, whose schema has their fields. */
const ALWAYS_PRESENT = new Set(['findings', 'notes', 'original', 'reply']);

function fields(value: unknown, path: string): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fields(item, `${path}[]`));
  return Object.entries(value as object).flatMap(([name, field]) => [
    `${path}.${name}`,
    ...(ALWAYS_PRESENT.has(name) ? fields(field, `${path}.${name}`) : []),
  ]);
}
