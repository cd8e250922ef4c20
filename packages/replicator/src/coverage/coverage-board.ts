import type { ClusterState } from '../log/cluster-state.ts';
import type { AliveCommand } from '../log/command.ts';
import type { ConsensusStatus } from '../ports.ts';
import type { Coverage } from '../views/coverage.ts';
import { adviceOn, unreplicatedReasons } from '../views/reasons.ts';
import { type FlowCounts, largest } from './census.ts';

/** The members that could take over from this active node now. */
export function standbysOf(
  active: string | null,
  { members }: ConsensusStatus,
  state: ClusterState,
): readonly string[] {
  const standbys = members.filter(({ id, reachable }) => reachable && id !== active);
  return standbys.map(({ id }) => id).filter((id) => state.member(id)?.ready);
}

/** Keeps the counts from the active nodes' heartbeats, on every member. */
export class CoverageBoard {
  readonly #state: ClusterState;
  /** By traffic group. */
  readonly #reports = new Map<string, { readonly epoch: number; readonly json: string }>();

  constructor(state: ClusterState) {
    this.#state = state;
  }

  /** A heartbeat was accepted. */
  note({ group, epoch, coverage = '' }: AliveCommand): void {
    if (coverage !== '') this.#reports.set(group, { epoch, json: coverage });
  }

  /** null until an active node has reported counts in its current epoch. */
  current(status: ConsensusStatus): Coverage | null {
    const groups = this.#state.groups().flatMap(({ name, node, epoch, released }) => {
      const report = this.#reports.get(name);
      if (released || report?.epoch !== epoch) return [];
      const hasStandby = status.quorum && standbysOf(node, status, this.#state).length > 0;
      return { ...(JSON.parse(report.json) as FlowCounts), hasStandby };
    });
    if (groups.length === 0) return null;
    const total = (count: (group: (typeof groups)[number]) => number): number =>
      groups.reduce((sum, group) => sum + count(group), 0);
    const replicated = total((it) => it.replicated);
    const forwarded =
      replicated + total((it) => Object.values(it.unreplicated).reduce((a, b) => a + b, 0));
    const hasStandby = groups.every((it) => it.hasStandby);
    const surviving = total((it) => (it.hasStandby ? it.replicated : 0));
    const byReason = unreplicatedReasons.map((reason) => [
      reason,
      total((it) => it.unreplicated[reason] ?? 0),
    ]);
    const classes = largest(groups.flatMap((it) => it.classes));
    return {
      share: forwarded === 0 ? Number(hasStandby) : surviving / forwarded,
      ...{ forwarded, replicated, hasStandby },
      unreplicated: Object.fromEntries(byReason),
      classes: classes.map((it) => ({ ...it, ...adviceOn(it.reason, it.example) })),
    };
  }
}
