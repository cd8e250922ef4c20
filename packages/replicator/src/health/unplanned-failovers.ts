import type { Takeover } from '../cluster/log/activation-log.ts';
import type { NodeStatus } from '../views/status.ts';
import type { Report } from './report.ts';

/** A takeover by this node that neither an operator nor a failback has begun. */
export interface UnplannedFailover {
  readonly group: string;
  readonly epoch: number;
  readonly from: string;
  readonly cause: string;
  readonly ageMs: number;
}

export interface Arrival {
  readonly group: string;
  readonly epoch: number;
  /** Monotonic. */
  readonly masterAtMs: number;
  readonly takeover: Takeover;
  /** The newest report of the firewall that had the traffic. */
  readonly report: Report | undefined;
}

/** Long enough for any scrape interval. */
const keepMs = 600_000;
const failoversMax = 16;

/** The recent takeovers by this node that an operator should be alerted to. It needs no quorum. */
export class UnplannedFailovers {
  /** By group. A takeover without a quorum is judged again when its activation is committed. */
  readonly #lastMasterAtMs = new Map<string, number>();
  #recent: readonly (Omit<UnplannedFailover, 'ageMs'> & { readonly atMs: number })[] = [];

  note(arrival: Arrival, status: NodeStatus, nowMs: number): void {
    const { group, epoch, masterAtMs, takeover } = arrival;
    if (this.#lastMasterAtMs.get(group) === masterAtMs) return;
    this.#lastMasterAtMs.set(group, masterAtMs);
    const { from, cause } = takeover;
    if (from === '' || from === status.node || isPlanned(arrival, status)) return;
    this.#recent = [...this.#recent, { group, epoch, from, cause, atMs: nowMs }].slice(
      -failoversMax,
    );
  }

  /** Oldest first. */
  list(nowMs: number): UnplannedFailover[] {
    return this.#recent
      .map(({ atMs, ...failover }) => ({ ...failover, ageMs: nowMs - atMs }))
      .filter(({ ageMs }) => ageMs < keepMs);
  }
}

function isPlanned({ group, takeover, report }: Arrival, { node, members }: NodeStatus): boolean {
  const { cause, text } = takeover;
  if (cause === 'transfer' || cause === 'drain') return true;
  if (!['vrrp-priority', 'not-ready', 'leader-change'].includes(cause)) return false;
  if (report?.notReady?.reason === 'drained') return true;
  // Every former MASTER is not ready for a moment. A fault has a text that names it.
  if (text !== undefined || cause === 'leader-change') return false;
  // Only a higher priority makes a failback. Otherwise something, such as a track script, has lowered that of the MASTER.
  const own = members.find(({ id }) => id === node)?.vrrpPriorities?.[group];
  const other = report?.priorities?.[group];
  return own === undefined || other === undefined
    ? cause === 'vrrp-priority'
    : own.ready > other.ready;
}
