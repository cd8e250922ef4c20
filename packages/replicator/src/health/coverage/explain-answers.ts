import type { FlowFields, FlowRecord } from '@raftwall/flow-table';
import { pack, unpack } from 'msgpackr';
import type { KernelView } from '../../base/ports.ts';
import type { Questions } from '../../cluster/calls/questions.ts';
import { sameReply } from '../../replication/flows/flow-place.ts';
import { copyOfFlow, packFlows, unpackFlows } from '../../replication/flows/packed-flows.ts';
import type { FlowQuery } from '../../views/admin-port.ts';
import { compileQuery } from '../../views/flow-view.ts';
import type { LossReason } from '../../views/reasons.ts';
import type { PathFinding } from '../path-checks/findings.ts';
import type { UntestedPlace } from '../protection.ts';
import { type CensusDependencies, uncoveredReason } from './census.ts';
import { isSession } from './local-programs.ts';

/** `match` asks an active node for the flows of its kernel that a query selects. `has` asks any firewall which of some flows it has: a byte for each, with bit 0 and above it the bits of `Seen`. `SentFindings` follow. */
export const ExplainTopic = { match: 'match', has: 'has' } as const;

/** The body of an answer to `match`. */
export interface Matches {
  /** How many flows match, listed or not. */
  readonly count: number;
  /** From `packFlows`. */
  readonly flows: Uint8Array;
  /** For each listed flow: why it is not replicated, or null. */
  readonly reasons: readonly (LossReason | null)[];
  /** For each listed flow, as the coverage counts it. Release 0.5.0 sends none. */
  readonly untested?: readonly (readonly UntestedPlace[])[];
  /** Release 0.5.0 refuses the filter `endpoints` without it. */
  readonly knowsEndpoints: true;
}

/** Those on the path of one flow; null if the firewall runs no path checks. */
export type FindingsOnPath = readonly PathFinding[] | null;

/** Each finding once, and for each flow the positions of its own. */
type SentFindings = [findings: PathFinding[], byFlow: (number[] | null)[]];

/** Of one flow. The failures come first. */
const findingsMax = 4;

export interface ExplainAnswersDependencies {
  readonly kernel: KernelView;
  readonly table: { find(flow: FlowFields): number };
  readonly questions: Questions;
  /** Of the groups in which this node is active. */
  readonly activeGroups: () => readonly CensusDependencies[];
  readonly seenIn: (entry: FlowFields) => number;
  readonly pathFindings: (flows: readonly FlowFields[]) => readonly FindingsOnPath[];
}

/** Makes a firewall answer the questions of `Explainer`. */
export function serveExplain(dependencies: ExplainAnswersDependencies): void {
  const { questions, kernel, seenIn, pathFindings } = dependencies;
  questions.serveRead(ExplainTopic.match, async (body) =>
    pack(await matchKernel(unpack(body), dependencies.activeGroups(), dependencies)),
  );
  questions.serveRead(ExplainTopic.has, async (body) => {
    const flows = unpackFlows(body);
    const has = new Uint8Array(flows.length);
    await kernel.lookup(flows, 'original', (position, entry) => {
      if (sameReply(flows[position]!, entry)) has[position] = 1 | (seenIn(entry) << 1);
    });
    return Buffer.concat([has, pack(sentFindings(pathFindings(flows)))]);
  });
}

function sentFindings(all: readonly FindingsOnPath[]): SentFindings {
  const byFlow = all.map((it) => it?.slice(0, findingsMax));
  const findings = [...new Set(byFlow.flatMap((it) => it ?? []))];
  return [findings, byFlow.map((own) => own?.map((it) => findings.indexOf(it)) ?? null)];
}

/** By flow, from an answer to `has`. */
export function findingsIn(answer: Uint8Array, flows: number): FindingsOnPath[] {
  const [findings, byFlow] = unpack(answer.subarray(flows)) as SentFindings;
  return byFlow.map((positions) => positions?.flatMap((at) => findings[at] ?? []) ?? null);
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
    knowsEndpoints: true,
  };
}

function rankOf(reason: Match['reason'], untested: Match['untested']): number {
  if (reason === null) return untested.length > 0 ? 1 : 2;
  return reason === 'unreplied' ? 3 : 0;
}
