import type { Cluster } from '../../../src/index.ts';
import { apiNames } from './api-names.ts';
import { outputNames } from './output-names.ts';
import { commandNames, configNames, metricNames } from './program-names.ts';

/**
 * The names that outside programs may use, sorted. Each is a line that begins with its kind.
 * @param tree a built checkout
 * @param cluster three firewalls that run its programs
 */
export async function publicNames(tree: string, cluster: Cluster): Promise<string[]> {
  const { raftwall } = await cluster.waitActive();
  const names = [
    ...apiNames(JSON.parse(await raftwall.read('/openapi.json'))),
    ...(await metricNames(tree, await raftwall.metrics())),
    ...(await outputNames(cluster)),
    ...(await commandNames(tree)),
    ...(await configNames(tree)),
  ];
  return [...new Set(names)].sort();
}
