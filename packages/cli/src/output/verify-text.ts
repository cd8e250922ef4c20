import { pluralText, type VerifyReport } from '@raftwall/admin-api/client';
import { classLines, coverageText, forecastText } from './coverage-text.ts';
import { flowLine } from './flow-line.ts';
import { table } from './table.ts';

type NodeReport = VerifyReport['nodes'][number];
type Difference = NodeReport['differences'][number];

const ignoredText = 'not written in a trial';

/** The counts of each member, then its differences flow by flow, then the coverage, then the verdict. */
export function verifyText(whole: VerifyReport): string {
  const report = { ...whole, nodes: whole.nodes.map(withoutIgnoredKernel) };
  const isRouted = report.nodes.some(({ traffic }) => traffic);
  const rows = report.nodes.map((it) => [
    it.node,
    ...(it.answered
      ? [it.kernelIgnored ? ignoredText : countsText(it), tableText(it)]
      : [it.skippedVersion ? 'skipped' : 'did not answer', '-']),
    ...(isRouted ? [String(it.traffic?.tcpFlows ?? '-')] : []),
  ]);
  const heading = ['NODE', 'KERNEL', 'TABLE', ...(isRouted ? ['TCP FLOWS CARRIED'] : [])];
  const lines = [
    ...report.nodes.flatMap(differenceLines),
    ...setLines(report),
    ...coverageLines(report),
  ];
  return `${[table(heading, rows).trimEnd(), ...lines, verdict(report)].join('\n')}\n`;
}

function withoutIgnoredKernel(report: NodeReport): NodeReport {
  if (!report.kernelIgnored) return report;
  const differences = report.differences.filter(({ place }) => place !== 'kernel');
  return { ...report, missing: 0, extra: 0, different: 0, differences };
}

function setLines({ sets = [], nodes }: VerifyReport): string[] {
  return sets.map((it) => {
    const isIgnored = nodes.some(({ node, kernelIgnored }) => node === it.node && kernelIgnored);
    const counts = isIgnored ? ignoredText : `${countsText(it)} (elements: ${it.elements})`;
    return `${it.node} set ${it.name}: ${it.error ?? counts}`;
  });
}

/** The verdict rests on a sample, so it may not know of the differences above. */
function coverageLines(report: VerifyReport): string[] {
  const { coverage, equal, trial } = report;
  if (!coverage) return [];
  const isSafe = equal && report.replicatedFlowsSafe === true;
  return [
    trial ? forecastText(coverage, isSafe) : coverageText(coverage, isSafe),
    ...coverage.classes.flatMap(classLines),
  ];
}

/** `ok`, or `1 missing, 3 different`. */
function countsText(counts: NodeReport['table']): string {
  const kinds = (['missing', 'extra', 'different'] as const).filter((kind) => counts[kind] > 0);
  return kinds.map((kind) => `${counts[kind]} ${kind}`).join(', ') || 'ok';
}

/** The flows of a key range that differs are not always compared. */
function tableText({ tableRanges, table: counts }: NodeReport): string {
  if (tableRanges === 0) return 'ok';
  const ranges = `differs in ${pluralText(tableRanges, 'key range')}`;
  const flows = countsText(counts);
  return flows === 'ok' ? ranges : `${ranges}: ${flows}`;
}

function differenceLines(report: NodeReport): string[] {
  const { node, differences, missing, extra, different, table: other } = report;
  const all = missing + extra + different + other.missing + other.extra + other.different;
  const lines = differences.map((it) => `${node} ${differenceText(it)}`);
  const unnamed = all - differences.length;
  return unnamed > 0 ? [...lines, `${node} and ${unnamed} more`] : lines;
}

function differenceText({ place, kind, attributes, flow }: Difference): string {
  const what = attributes.length > 0 ? ` (${attributes.join(', ')})` : '';
  return `${place} ${kind}${what}: ${flowLine(flow)}`;
}

function verdict({ equal, nodes, reference, rangesCompared }: VerifyReport): string {
  const skipped = nodes.flatMap(({ node, skippedVersion }) =>
    skippedVersion ? `${node} was skipped, because it runs ${skippedVersion}` : [],
  );
  if (equal) return ['equal', ...skipped].join('; ');
  const silent = nodes
    .filter(({ answered, skippedVersion }) => !answered && !skippedVersion)
    .map(
      ({ node, connectionError }) =>
        `${node} did not answer${connectionError ? ` (${connectionError})` : ''}`,
    );
  const differs = nodes.some((it) => it.missing + it.extra + it.different + it.tableRanges > 0);
  if (!differs && silent.length === 0) return 'not equal: see the sets above';
  if (!differs) return `incomplete: ${silent.join('; ')}. The members that answered are equal.`;
  const tables = nodes.some(({ tableRanges }) => tableRanges > 0)
    ? [
        `tables compared with that of ${reference}, flow by flow in ${rangesCompared} of the 256 key ranges`,
      ]
    : [];
  return ['not equal', ...tables, ...silent].join('; ');
}
