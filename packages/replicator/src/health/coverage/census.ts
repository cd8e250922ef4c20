import type { FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import type { Capture } from '../../replication/capture/capture.ts';
import type { FlowView } from '../../replication/flows/flow-views.ts';
import { isClosedTcp } from '../../replication/flows/tcp-tracking.ts';
import type { FlowClass } from '../../views/coverage.ts';
import { viewFlow } from '../../views/flow-view.ts';
import { isUncounted, type UncountedReason, type UnreplicatedReason } from '../../views/reasons.ts';
import type { UntestedPlace } from '../protection.ts';
import {
  isSession,
  type LocalPrograms,
  operatorConnectionsMax,
  programReason,
} from './local-programs.ts';
import type { UntestedOnPath } from './untested-paths.ts';

/** The open sessions of one traffic group in its active node's kernel. */
export interface FlowCounts {
  readonly replicated: number;
  readonly unreplicated: Readonly<Partial<Record<UnreplicatedReason, number>>>;
  /** The largest first. */
  readonly classes: readonly FlowClass[];
  /** The replicated flows that use an untested path. Absent if there are none. */
  readonly onUntestedPaths?: readonly UntestedFlows[];
}

/** Flows whose paths are untested on the same standbys. The places are those of the first flow. */
export interface UntestedFlows {
  readonly flows: number;
  readonly untested: readonly UntestedPlace[];
}

/** The classes that a heartbeat and the status name. */
const classesMax = 8;

const { seenReply } = ConntrackStatus;

export interface CensusDependencies extends LocalPrograms {
  readonly node: string;
  readonly capture: Pick<Capture, 'admission' | 'isFull' | 'isDue'>;
  /** Whose flow it is. Of several groups that are active on a node, one also counts the flows of no group. */
  readonly groupOf: (flow: FlowFields) => 'own' | 'none' | 'other';
  readonly untestedOnPath: () => UntestedOnPath;
  /** The kernel attaches a timeout policy only to an entry that a packet creates, so no copy has it. */
  readonly hasLongerPolicy: (entry: FlowFields) => boolean;
}

/** Why an entry of the active node's kernel is not covered; null if it is. */
export function uncoveredReason(
  entry: FlowFields,
  isInTable: boolean,
  dependencies: CensusDependencies,
): UnreplicatedReason | UncountedReason | null {
  const { domain, capture } = dependencies;
  const program = programReason(entry, dependencies);
  if (program !== null)
    return capture.admission.rules.of(entry).mode === 'none' ? 'mode-none' : program;
  const reason = isInTable ? null : reasonAgainst(entry, dependencies);
  if (reason !== null) return reason;
  // A program on the firewall has opened it from a VIP.
  if (!domain.isForwarded(entry)) return 'ends-on-vip';
  if (domain.hasNatToPartialVip(entry)) return 'vip-missing';
  return dependencies.hasLongerPolicy(entry) ? 'timeout-policy' : null;
}

/** Why the active node does not replicate an entry of its kernel that the table lacks; null if it is on its way into the table. */
function reasonAgainst(
  entry: FlowFields,
  { domain, capture, groupOf }: CensusDependencies,
): UnreplicatedReason | UncountedReason | null {
  const filtered = domain.reasonAgainst(entry);
  if (filtered !== null) return filtered;
  if (groupOf(entry) === 'none') return 'no-group';
  if (capture.admission.rules.of(entry).mode === 'none') return 'mode-none';
  if (!capture.admission.isAdmitted(entry)) {
    return entry.status & seenReply ? 'not-admitted' : 'unreplied';
  }
  if (!capture.isDue(entry)) return 'mode-delayed';
  return capture.isFull ? 'table-full' : null;
}

/** Counts the entries of one dump. Unreplied flows count only if they are replicated, so a scan or a flood does not change the share. */
export class Census {
  readonly #dependencies: CensusDependencies;
  readonly #untestedOnPath: UntestedOnPath;
  #replicated = 0;
  /** By the standbys. */
  readonly #onUntestedPaths = new Map<string, { flows: number } & Omit<UntestedFlows, 'flows'>>();
  /** By reason, then by protocol. */
  readonly #classes = new Map<UnreplicatedReason, { flows: number; example: FlowView }[]>();

  constructor(dependencies: CensusDependencies) {
    this.#dependencies = dependencies;
    this.#untestedOnPath = dependencies.untestedOnPath();
  }

  count(entry: FlowFields, isInTable: boolean): void {
    const { groupOf, node } = this.#dependencies;
    if (!isInTable && ((entry.status & seenReply) === 0 || groupOf(entry) === 'other')) return;
    if (isClosedTcp(entry) || !isSession(entry, this.#dependencies)) return;
    const reason = uncoveredReason(entry, isInTable, this.#dependencies);
    if (reason === null) this.#countReplicated(entry);
    if (reason === null || isUncounted(reason)) return;
    const byProtocol = this.#classes.get(reason) ?? [];
    this.#classes.set(reason, byProtocol);
    byProtocol[entry.protocol] ??= { flows: 0, example: viewFlow(entry, node) };
    byProtocol[entry.protocol]!.flows += 1;
  }

  counts(): FlowCounts {
    const all = [...this.#classes]
      .flatMap(([reason, byProtocol]) => byProtocol.flatMap((it) => ({ reason, ...it })))
      .filter(({ reason, flows }) => reason !== 'ends-on-vip' || flows > operatorConnectionsMax);
    const unreplicated: Partial<Record<UnreplicatedReason, number>> = {};
    for (const { reason, flows } of all) unreplicated[reason] = (unreplicated[reason] ?? 0) + flows;
    const onUntestedPaths = [...this.#onUntestedPaths.values()];
    return {
      replicated: this.#replicated,
      unreplicated,
      classes: largest(all),
      ...(onUntestedPaths.length > 0 && { onUntestedPaths }),
    };
  }

  #countReplicated(entry: FlowFields): void {
    this.#replicated += 1;
    const untested = this.#untestedOnPath(entry);
    if (untested.length === 0) return;
    const standbys = untested.map(({ member }) => member).join();
    const alike = this.#onUntestedPaths.get(standbys) ?? { flows: 0, untested };
    alike.flows += 1;
    this.#onUntestedPaths.set(standbys, alike);
  }
}

export function largest(classes: readonly FlowClass[]): readonly FlowClass[] {
  return classes.toSorted((left, right) => right.flows - left.flows).slice(0, classesMax);
}
