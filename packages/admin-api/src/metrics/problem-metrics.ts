import type { AdminPort } from '@raftwall/replicator';
import { Gauge, type Registry } from 'prom-client';

/** One series for each problem and piece of advice that the status lists. */
export function registerProblemMetrics(registry: Registry, node: Pick<AdminPort, 'status'>): void {
  new Gauge({
    name: 'raftwall_problem',
    help: '1 for each problem that this node reports now; member is empty for a problem of the whole cluster',
    labelNames: ['code', 'severity', 'member'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { code, severity, member } of node.status().health?.problems ?? []) {
        this.set({ code, severity, member: member ?? '' }, 1);
      }
    },
  });
  new Gauge({
    name: 'raftwall_advice',
    help: '1 for each kind of setting to review on a member; a working site may have it on purpose',
    labelNames: ['code', 'member'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { code, member } of node.status().health?.advice ?? []) {
        this.set({ code, member: member ?? '' }, 1);
      }
    },
  });
}
