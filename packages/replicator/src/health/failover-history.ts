import type { DecidedActivation } from '../log/activation-log.ts';
import type { Failover, FailoverCause } from '../views/health.ts';

export const descriptions: Readonly<Record<FailoverCause, (from: string) => string>> = {
  'first-start': () => 'The first node became active.',
  transfer: () => 'An operator transferred the traffic.',
  drain: (from) => `${from} was drained or shut down.`,
  'node-lost': (from) => `${from} became unreachable.`,
  'keepalived-stopped': (from) => `keepalived stopped on ${from}.`,
  'vrrp-fault': (from) => `VRRP went to FAULT on ${from}.`,
  'not-ready': (from) => `${from} was not ready.`,
  'split-brain': (from) => `Split brain: ${from} was still MASTER.`,
  'vrrp-priority': () => 'VRRP preferred the new node.',
  'leader-change': () => 'The leader changed.',
  unknown: () => 'The cause was not recorded.',
};

/** The activations that changed the active node, in their order. */
export function failoversOf(decided: readonly DecidedActivation[]): Failover[] {
  const actives = new Map<string, string>();
  return decided.flatMap(({ index, group, epoch, node: to, refusedReason, takeover }) => {
    if (refusedReason !== null) return [];
    const from = actives.get(group) ?? (takeover?.from || null);
    actives.set(group, to);
    if (from === to) return [];
    const { atMs = null, durationMs = null, cause: recorded = '' } = takeover ?? {};
    // A newer release may have recorded a cause that this one lacks.
    const cause = Object.hasOwn(descriptions, recorded) ? (recorded as FailoverCause) : 'unknown';
    const description = descriptions[cause](from ?? 'the active node');
    return { index, group, epoch, from, to, atMs, durationMs, cause, description };
  });
}
