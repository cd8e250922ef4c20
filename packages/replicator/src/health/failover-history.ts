import type { DecidedActivation, Takeover } from '../cluster/log/activation-log.ts';
import type { Failover, FailoverCause } from '../views/health.ts';

const descriptions: Readonly<Record<FailoverCause, (from: string) => string>> = {
  'first-start': () => 'The first node became active.',
  reboot: () => 'No running firewall had the flows.',
  transfer: () => 'The traffic was transferred.',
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

/**
 * The activations that changed the active node or followed a reboot of all firewalls, in their order.
 *
 * @param uncommitted by index: the records that only this node has
 */
export function failoversOf(
  decided: readonly DecidedActivation[],
  uncommitted?: ReadonlyMap<number, Takeover>,
): Failover[] {
  const completed = decided.map((it) => {
    const takeover = uncommitted?.get(it.index);
    return takeover ? { ...it, takeover } : it;
  });
  return takeoversOf(completed).filter(({ from, to, cause }) => from !== to || cause === 'reboot');
}

/** The fields of a failover that come from its record. */
export function viewTakeover(
  from: string | null,
  takeover: Takeover | undefined,
): Omit<Failover, 'index' | 'group' | 'epoch' | 'to'> {
  const { atMs = null, cause: recorded = '', text, detail = '', outageMs } = takeover ?? {};
  // A newer release may have recorded a cause that this one lacks.
  const cause = Object.hasOwn(descriptions, recorded) ? (recorded as FailoverCause) : 'unknown';
  const sentence = text ?? descriptions[cause](from ?? 'the active node');
  return {
    from,
    atMs,
    durationMs: takeover?.durationMs || null,
    outageMs: outageMs ?? null,
    cause,
    description: `${sentence} ${detail}`.trimEnd(),
  };
}

/** All accepted activations. */
export function takeoversOf(decided: readonly DecidedActivation[]): Failover[] {
  const actives = new Map<string, string>();
  return decided.flatMap(({ index, group, epoch, node: to, refusedReason, takeover }) => {
    if (refusedReason !== null) return [];
    const from = actives.get(group) ?? (takeover?.from || null);
    actives.set(group, to);
    return { index, group, epoch, to, ...viewTakeover(from, takeover) };
  });
}
