import type { Cluster } from '../../src/index.ts';
import { applyRuleset } from '../../src/ruleset.ts';
import { Operator } from './operator.ts';

/** Copies the disk of a running firewall to a new machine with the addresses of the n-th firewall. Nothing runs there yet. */
export async function cloneOf(
  cluster: Cluster,
  original: Operator,
  index: number,
): Promise<Operator> {
  const clone = new Operator(cluster, index, await cluster.topology.addFirewall(index));
  await applyRuleset(clone.namespace, {});
  const script = `mkdir -p "$2/run/raftwall"
    kill -STOP "$3"; cp -a "$1/etc" "$1/var" "$2"; kill -CONT "$3"
    grep -rlI -D skip "$1" "$2" | xargs sed -i "s,$1,$2,g"`;
  const pid = original.read('run/raftwalld.main').trim();
  await clone.namespace.exec('sh', ['-ec', script, 'sh', original.root, clone.root, pid]);
  return clone;
}
