import type { AdminPort, Coverage } from '@raftwall/replicator';
import { Gauge, type Registry } from 'prom-client';

/** How many flows would survive a failover. The gauges have no value until an active node has reported its counts. */
export function registerCoverageMetrics(registry: Registry, node: Pick<AdminPort, 'status'>): void {
  const add = (
    described: { name: string; help: string; labelNames?: readonly string[] },
    show: (gauge: Gauge, coverage: Coverage) => void,
  ): Gauge =>
    new Gauge({
      ...described,
      registers: [registry],
      collect() {
        const { coverage } = node.status();
        this.reset();
        this.remove({});
        if (coverage) show(this, coverage);
      },
    });
  add(
    {
      name: 'raftwall_coverage_ratio',
      help: 'Share of the forwarded flows that are replicated and use no untested path; 0 while no standby can take over',
    },
    (gauge, { share }) => gauge.set(share),
  );
  add(
    {
      name: 'raftwall_forwarded_flows',
      help: "Open, forwarded flows in the active nodes' kernels, replicated or not",
    },
    (gauge, { forwarded }) => gauge.set(forwarded),
  );
  add(
    {
      name: 'raftwall_sessions',
      help: 'Forwarded flows that are protected, unproven or unprotected',
      labelNames: ['protection'],
    },
    (gauge, { sessions }) => {
      for (const [protection, flows] of Object.entries(sessions ?? {}))
        gauge.set({ protection }, flows);
    },
  );
  add(
    {
      name: 'raftwall_unreplicated_flows',
      help: 'Forwarded flows that are not replicated, by reason',
      labelNames: ['reason'],
    },
    (gauge, { unreplicated }) => {
      for (const [reason, flows] of Object.entries(unreplicated)) gauge.set({ reason }, flows);
    },
  );
}
