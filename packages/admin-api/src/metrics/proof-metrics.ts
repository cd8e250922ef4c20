import type { AdminPort } from '@raftwall/replicator';
import { Gauge, type Registry } from 'prom-client';

const times = [
  [
    'ageMs',
    'raftwall_proof_age_seconds',
    "Age of the last proof that this standby's kernel has the flows; absent before the first",
  ],
  [
    'delayMs',
    'raftwall_proof_delay_seconds',
    'In that proof, the time from the event of the newest flow until this standby had confirmed it',
  ],
] as const;

/** The verdict, and the proofs that it rests on. */
export function registerProofMetrics(registry: Registry, node: Pick<AdminPort, 'status'>): void {
  new Gauge({
    name: 'raftwall_sessions_safe',
    help: '1 if every standby that can take over has a fresh proof, no problem puts sessions at risk, and no session is unproven',
    registers: [registry],
    collect() {
      this.set(Number(node.status().health.sessionsSafe));
    },
  });
  new Gauge({
    name: 'raftwall_sessions_unproven',
    help: '1 if raftwall_sessions_safe is 0 only because some sessions are unproven',
    registers: [registry],
    collect() {
      this.set(Number(node.status().health.protection === 'unproven'));
    },
  });
  for (const [field, name, help] of times) {
    new Gauge({
      ...{ name, help, labelNames: ['member'], registers: [registry] },
      collect() {
        this.reset();
        for (const { id, proof } of node.status().members) {
          const ms = proof?.[field] ?? null;
          if (ms !== null) this.set({ member: id }, ms / 1000);
        }
      },
    });
  }
}
