import type { FlowFields, FlowRecord } from '@raftwall/flow-table';
import type { KernelView } from '../../base/ports.ts';
import { until } from '../../base/tasks.ts';
import type { PeerCalls } from '../../cluster/calls/peer-calls.ts';
import { formats, topic } from '../../cluster/calls/topic.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { sameReply } from '../../replication/flows/flow-place.ts';
import { copyOfFlow, packFlows, unpackFlows } from '../../replication/flows/packed-flows.ts';
import type { FlowQuery } from '../../views/admin-port.ts';
import { compileQuery } from '../../views/flow-view.ts';
import type { LossReason } from '../../views/reasons.ts';
import type { PathFinding } from '../path-checks/findings.ts';
import type { UntestedPlace } from '../protection.ts';
import { type CensusDependencies, uncoveredReason } from './census.ts';
import { isSession } from './local-programs.ts';

/** The flows of an active node's kernel that a query selects. */
export interface Matches {
  /** How many flows match, listed or not. */
  readonly count: number;
  /** From `packFlows`. */
  readonly flows: Uint8Array;
  /** For each listed flow: why it is not replicated, or null. */
  readonly reasons: readonly (LossReason | null)[];
  /** For each listed flow, as the coverage counts it. */
  readonly untested: readonly (readonly UntestedPlace[])[];
}

/** Those on the path of one flow; null if the firewall runs no path checks. */
export type FindingsOnPath = readonly PathFinding[] | null;

/** What one firewall knows of one flow. */
interface FlowAnswer {
  /** The bits of `Seen`; null if its kernel lacks the flow. */
  readonly seen: number | null;
  readonly findings: FindingsOnPath;
}

/** `index` is the last log entry that the active node had applied. */
export const explainMatch = topic(
  'explain-match',
  formats.json<FlowQuery & { readonly limit: number }>(),
  formats.packed<Matches & { readonly index: number }>(),
);

/** `flows` are from `packFlows`. The firewall first waits for the log entry `index`, because a flow may reach its kernel only with that. */
export const explainFlows = topic(
  'explain-flows',
  formats.packed<{ readonly flows: Uint8Array; readonly index: number }>(),
  formats.packed<readonly FlowAnswer[]>(),
);

const catchUpMs = 1_000;
/** Of one flow. The failures come first. */
const findingsMax = 4;

export interface ExplainAnswersDependencies extends Pick<NodeContext, 'appliedIndex' | 'clock'> {
  readonly kernel: KernelView;
  readonly table: { find(flow: FlowFields): number };
  readonly calls: PeerCalls;
  /** Of the groups in which this node is active. */
  readonly activeGroups: () => readonly CensusDependencies[];
  readonly seenIn: (entry: FlowFields) => number;
  readonly pathFindings: (flows: readonly FlowFields[]) => readonly FindingsOnPath[];
}

/** Makes a firewall answer the calls of `Explainer`. */
export function serveExplain(dependencies: ExplainAnswersDependencies): void {
  const { calls, kernel, clock, appliedIndex, seenIn, pathFindings } = dependencies;
  calls.serve(explainMatch, async (query) => {
    const matches = await matchKernel(query, dependencies.activeGroups(), dependencies);
    return { ...matches, index: appliedIndex() };
  });
  calls.serve(explainFlows, async (request) => {
    await until(clock, () => appliedIndex() >= request.index, { timeoutMs: catchUpMs });
    const flows = unpackFlows(request.flows);
    const seen = new Map<number, number>();
    await kernel.lookup(flows, 'original', (at, entry) => {
      if (sameReply(flows[at]!, entry)) seen.set(at, seenIn(entry));
    });
    return pathFindings(flows).map((findings, at) => ({
      seen: seen.get(at) ?? null,
      findings: findings?.slice(0, findingsMax) ?? null,
    }));
  });
}

interface Match {
  readonly flow: FlowRecord;
  readonly reason: LossReason | null;
  readonly untested: readonly UntestedPlace[];
}

const ownRank = 4;

/** The order is: forwarded flows that are not replicated, those on untested paths, other replicated ones, unreplied ones, the firewall's own flows. */
export async function matchKernel(
  query: FlowQuery & { readonly limit: number },
  groups: readonly CensusDependencies[],
  { kernel, table }: Pick<ExplainAnswersDependencies, 'kernel' | 'table'>,
): Promise<Matches> {
  const isSelected = compileQuery(query);
  const ranks: Match[][] = [[], [], [], [], []];
  const judges = groups.map((group) => ({ group, untestedOnPath: group.untestedOnPath() }));
  let count = 0;
  const take = (entry: FlowFields): void => {
    const judge = judges.find(({ group }) => group.groupOf(entry) !== 'other');
    if (judge === undefined) return;
    const { group, untestedOnPath } = judge;
    count += 1;
    const isInTable = group.domain.contains(entry) && table.find(entry) >= 0;
    const reason = uncoveredReason(entry, isInTable, group);
    const untested = reason === null ? untestedOnPath(entry) : [];
    const rank = ranks[isSession(entry, group) ? rankOf(reason, untested) : ownRank]!;
    if (rank.length < query.limit) rank.push({ flow: copyOfFlow(entry), reason, untested });
  };
  await groups[0]?.proxySockets?.refresh();
  await kernel.dump((page) => {
    while (page.next()) if (isSelected(page.entry)) take(page.entry);
  });
  const listed = ranks.flat().slice(0, query.limit);
  const flows = packFlows(listed.map(({ flow }) => flow));
  return {
    count,
    flows,
    reasons: listed.map((it) => it.reason),
    untested: listed.map((it) => it.untested),
  };
}

function rankOf(reason: Match['reason'], untested: Match['untested']): number {
  if (reason === null) return untested.length > 0 ? 1 : 2;
  return reason === 'unreplied' ? 3 : 0;
}
