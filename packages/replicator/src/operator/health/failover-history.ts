import type { DecidedActivation } from '../../log/activation-log.ts';
import type { Failover, FailoverCause } from '../views/health.ts';

const descriptions: Readonly<Record<FailoverCause, (from: string) => string>> = {
  'first-start': () => 'The first node became active.',
  reboot: () => 'No running firewall had the flows.',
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

/** The activations that changed the active node or followed a reboot of all firewalls, in their order. */
export function failoversOf(decided: readonly DecidedActivation[]): Failover[] {
  return takeoversOf(decided).filter(({ from, to, cause }) => from !== to || cause === 'reboot');
}

export function describe(cause: FailoverCause, from: string | null, detail = ''): string {
  return `${descriptions[cause](from ?? 'the active node')} ${detail}`.trimEnd();
}

/** All accepted activations. */
export function takeoversOf(decided: readonly DecidedActivation[]): Failover[] {
  const actives = new Map<string, string>();
  return decided.flatMap(({ index, group, epoch, node: to, refusedReason, takeover }) => {
    if (refusedReason !== null) return [];
    const from = actives.get(group) ?? (takeover?.from || null);
    actives.set(group, to);
    const { atMs = null, cause: recorded = '' } = takeover ?? {};
    const durationMs = takeover?.durationMs || null;
    // A newer release may have recorded a cause that this one lacks.
    const cause = Object.hasOwn(descriptions, recorded) ? (recorded as FailoverCause) : 'unknown';
    const description = describe(cause, from, takeover?.detail);
    return { index, group, epoch, from, to, atMs, durationMs, cause, description };
  });
}
