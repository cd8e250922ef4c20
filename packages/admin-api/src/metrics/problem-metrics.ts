import { type AdminPort, rootProblemsOf } from '@raftwall/replicator';
import { Gauge, type Registry } from 'prom-client';

/** One series for each problem and piece of advice that the status lists, and the planned work. */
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
    name: 'raftwall_root_problem',
    help: 'A series for each problem that no other problem and no maintenance explains; 1 if it or one of its consequences puts sessions at risk, otherwise 0',
    labelNames: ['code', 'severity', 'member'],
    registers: [registry],
    collect() {
      this.reset();
      const roots = rootProblemsOf(node.status());
      // Several problems may have the same labels, and the last value counts.
      roots.sort((a, b) => Number(a.risksSessions) - Number(b.risksSessions));
      for (const { problem, risksSessions } of roots) {
        const { code, severity, member } = problem;
        this.set({ code, severity, member: member ?? '' }, Number(risksSessions));
      }
    },
  });
  new Gauge({
    name: 'raftwall_maintenance_remaining_seconds',
    help: 'Time until the deadline of `raftwall drain --for` on that member; the other members report it while it is down',
    labelNames: ['member'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { kind, member, remainingMs } of node.status().health.planned ?? []) {
        if (kind === 'maintenance') this.set({ member: member ?? '' }, (remainingMs ?? 0) / 1000);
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
