import type { AdminPort } from '@raftwall/replicator';
import { Gauge, type Registry } from 'prom-client';

export function registerSharedStateMetrics(
  registry: Registry,
  node: Pick<AdminPort, 'status'>,
): void {
  new Gauge({
    name: 'raftwall_settings_revision',
    help: 'The revision of the cluster settings that this node runs; 0 before the first',
    registers: [registry],
    collect() {
      this.set(node.status().settings?.revision ?? 0);
    },
  });
  new Gauge({
    name: 'raftwall_set_elements',
    help: 'Elements of a replicated set in this kernel, as of its last poll',
    labelNames: ['set'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { name, elements } of node.status().sets ?? []) this.set({ set: name }, elements);
    },
  });
}
