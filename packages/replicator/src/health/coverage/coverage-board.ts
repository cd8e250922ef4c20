import type { ConsensusStatus } from '../../base/ports.ts';
import type { ClusterState } from '../../cluster/log/cluster-state.ts';
import type { AliveCommand } from '../../cluster/log/command.ts';
import type { Coverage } from '../../views/coverage.ts';
import { adviceOn, unreplicatedReasons } from '../../views/reasons.ts';
import { countSessions, type SessionFacts, untestedPlacesOf } from '../protection.ts';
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

  /**
   * null until an active node has reported counts in its current epoch.
   *
   * @param isAtRisk The verdict has found a risk for all sessions.
   */
  current(status: ConsensusStatus, isAtRisk = false): Coverage | null {
    const groups = this.#state.groups().flatMap(({ name, node, epoch, released }) => {
      const report = this.#reports.get(name);
      if (released || report?.epoch !== epoch) return [];
      const standbys = status.quorum ? standbysOf(node, status, this.#state) : [];
      return { ...(JSON.parse(report.json) as FlowCounts), standbys };
    });
    if (groups.length === 0) return null;
    const all = groups.flatMap((it) => sessionClasses(it, it.standbys));
    const forwarded = sumOf(all.map((it) => it.flows));
    const hasStandby = groups.every((it) => it.standbys.length > 0);
    const counts = countSessions(all);
    const byReason = unreplicatedReasons.map((reason) => [
      reason,
      sumOf(groups.map((it) => it.unreplicated[reason] ?? 0)),
    ]);
    const classes = largest(groups.flatMap((it) => it.classes));
    return {
      share: forwarded === 0 ? Number(hasStandby) : counts.protected / forwarded,
      forwarded,
      replicated: sumOf(groups.map((it) => it.replicated)),
      hasStandby,
      sessions: isAtRisk ? countSessions(all.map((it) => ({ ...it, isAtRisk }))) : counts,
      untested: all.flatMap(untestedPlacesOf),
      unreplicated: Object.fromEntries(byReason),
      classes: classes.map((it) => ({ ...it, ...adviceOn(it.reason, it.example) })),
    };
  }
}

function sessionClasses(
  { replicated, unreplicated, onUntestedPaths = [] }: FlowCounts,
  standbys: readonly string[],
): (SessionFacts & { readonly flows: number })[] {
  const plain = { isAtRisk: standbys.length === 0, untested: [], standbys };
  return [
    { ...plain, flows: replicated - sumOf(onUntestedPaths.map((it) => it.flows)) },
    ...onUntestedPaths.map((it) => ({ ...plain, ...it })),
    { ...plain, flows: sumOf(Object.values(unreplicated)), isAtRisk: true },
  ];
}

function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}
