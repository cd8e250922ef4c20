import type { AdminPort } from '@raftwall/replicator';
import { Gauge, type Registry } from 'prom-client';

/** One series for each problem and piece of advice that the status lists, and the count of planned changes. */
export function registerProblemMetrics(registry: Registry, node: Pick<AdminPort, 'status'>): void {
  new Gauge({
    name: 'raftwall_problem',
    help: '1 for each problem that this node reports now, unless planned work explains it; member is empty for a problem of the whole cluster',
    labelNames: ['code', 'severity', 'member'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { code, severity, member, inProgress } of node.status().health.problems) {
        if (!inProgress) this.set({ code, severity, member: member ?? '' }, 1);
      }
    },
  });
  new Gauge({
    name: 'raftwall_planned_changes',
    help: 'Planned changes in progress that explain a problem, such as a restart, a transfer or a drain',
    registers: [registry],
    collect() {
      this.set(node.status().health.planned?.length ?? 0);
    },
  });
  new Gauge({
    name: 'raftwall_advice',
    help: '1 for each kind of setting to review on a member; a working site may have it on purpose',
    labelNames: ['code', 'member'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { code, member } of node.status().health.advice ?? []) {
        this.set({ code, member: member ?? '' }, 1);
      }
    },
  });
}
