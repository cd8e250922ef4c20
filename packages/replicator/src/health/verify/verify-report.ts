import { KeyRanges } from '../../replication/flows/key-ranges.ts';
import {
  type Difference,
  DifferenceKind,
  DifferingPart,
  decodeDifferences,
} from '../../replication/resync/difference-list.ts';
import type {
  DifferenceView,
  SetVerification,
  VerifyNodeReport,
  VerifyReport,
} from '../../views/admin-port.ts';
import { viewFlow } from '../../views/flow-view.ts';
import type { NodeStatus } from '../../views/status.ts';
import type { Differences, KernelResult } from './topics.ts';

/** The results of one round. */
export interface Finding {
  readonly members: readonly string[];
  readonly active: string | null;
  /** With whose table the others were compared. */
  readonly reference: string;
  readonly verified: ReadonlyMap<string, KernelResult>;
  readonly compared: ReadonlyMap<string, Differences>;
  /** Key ranges that were compared flow by flow. */
  readonly rangesCompared: KeyRanges;
}

const kindNames = {
  [DifferenceKind.missing]: 'missing',
  [DifferenceKind.extra]: 'extra',
  [DifferenceKind.different]: 'different',
} as const;

export function reportOf(finding: Finding): VerifyReport {
  const { members, reference, rangesCompared } = finding;
  const nodes = members.map((node) => nodeReport(node, finding));
  return { equal: isEqual(nodes, []), reference, rangesCompared: rangesCompared.size, nodes };
}

/** Adds the sets, and what the status knows of the members and the verdict. */
export function completeReport(
  report: VerifyReport,
  sets: readonly SetVerification[],
  status: NodeStatus,
): VerifyReport {
  const { coverage, health } = status;
  const nodes = report.nodes.map((it) => withMemberStatus(it, status));
  return {
    ...report,
    equal: isEqual(nodes, sets),
    nodes,
    coverage,
    replicatedFlowsSafe: health.replicatedFlowsSafe,
    ...(health.trial && { trial: true }),
    ...(sets.length > 0 && { sets }),
  };
}

function withMemberStatus(
  report: VerifyNodeReport,
  { members, groups, routed, health, version: ownVersion }: NodeStatus,
): VerifyNodeReport {
  const {
    reachable,
    version,
    connectionError,
    traffic = null,
    trial,
  } = members.find(({ id }) => id === report.node) ?? {};
  const isStandby = groups.some(({ active }) => active !== report.node);
  const isOfOtherRelease = reachable && version && version !== ownVersion;
  return {
    ...report,
    ...(!report.answered && isOfOtherRelease && { skippedVersion: version }),
    ...(routed && { traffic }),
    ...(!report.answered && connectionError && { connectionError }),
    ...(health.trial && trial && isStandby && { kernelIgnored: true }),
  };
}

function isEqual(nodes: readonly VerifyNodeReport[], sets: readonly SetVerification[]): boolean {
  const ignored = nodes.filter(({ kernelIgnored }) => kernelIgnored).map(({ node }) => node);
  const inKernels = [...nodes, ...sets].filter(({ node }) => !ignored.includes(node));
  return (
    nodes.every((it) => it.skippedVersion || (it.answered && it.tableRanges === 0)) &&
    sets.every(({ error }) => error === null) &&
    inKernels.every(({ missing, extra, different }) => missing + extra + different === 0)
  );
}

function nodeReport(node: string, finding: Finding): VerifyNodeReport {
  const { active, reference, verified, compared } = finding;
  const answer = verified.get(node);
  if (answer === undefined) return unanswered(node);
  const { missing, extra, different, ranges } = answer;
  const expected = verified.get(reference)?.ranges ?? ranges;
  const table = compared.get(node);
  return {
    node,
    answered: true,
    ...{ missing, extra, different },
    tableRanges: KeyRanges.inWhichDiffer(ranges, expected).size,
    table: {
      missing: table?.missing ?? 0,
      extra: table?.extra ?? 0,
      different: table?.different ?? 0,
    },
    differences: [
      ...viewsOf('kernel', answer.differences, active),
      ...(table === undefined ? [] : viewsOf('table', table.differences, active)),
    ],
  };
}

function unanswered(node: string): VerifyNodeReport {
  const none = { missing: 0, extra: 0, different: 0 };
  return { node, answered: false, ...none, tableRanges: 0, table: none, differences: [] };
}

function viewsOf(
  place: DifferenceView['place'],
  bytes: Uint8Array,
  active: string | null,
): readonly DifferenceView[] {
  return decodeDifferences(bytes).map((difference) => viewOf(place, difference, active));
}

function viewOf(
  place: DifferenceView['place'],
  { kind, attributes, flow }: Difference,
  active: string | null,
): DifferenceView {
  const names = Object.entries(DifferingPart).filter(([, bit]) => attributes & bit);
  return {
    place,
    kind: kindNames[kind],
    attributes: names.map(([name]) => name),
    flow: viewFlow(flow, active),
  };
}
