import type { Coverage, Explanation, FlowExplanation } from '@raftwall/admin-api/client';
import { flowLine } from './flow-line.ts';

type FlowClass = Coverage['classes'][number];

/** Rounded down, so that 100 % means every flow. @param isSafe the verdict, which the share must not contradict */
export function coverageText(
  { share, forwarded, replicated, hasStandby }: Coverage,
  isSafe = true,
): string {
  const percent = `${Math.floor(share * 1000 + 1e-9) / 10} % of flows would survive a failover`;
  const counts = `${replicated} of ${forwarded} forwarded flows are replicated`;
  if (hasStandby && !isSafe) return counts;
  return `${percent} (${hasStandby ? '' : 'no standby is ready; '}${counts})`;
}

export function classText({ flows, example }: FlowClass): string {
  const protocol = /^\d/.test(example.protocol) ? `protocol ${example.protocol}` : example.protocol;
  return `${flows} ${protocol} ${flows === 1 ? 'flow is' : 'flows are'} not replicated`;
}

/** The share, then each large class of unreplicated flows with its cause, an example and the remedy. */
export function coverageLines(coverage: Coverage): string[] {
  return [
    coverageText(coverage),
    ...coverage.classes.flatMap((it) => [
      `${classText(it)}. ${it.cause}`,
      `  example: ${flowLine(it.example)}`,
      `  remedy:  ${it.remedy}`,
    ]),
  ];
}

export function explanationText({ matched, flows, unanswered }: Explanation): string {
  const lines = [
    ...flows.flatMap(explanationLines),
    ...(matched === 0 ? ["No flow in the active node's kernel matches."] : []),
    ...(matched > flows.length
      ? [`${flows.length} of ${matched} matching flows are shown. Add filters, or raise --limit.`]
      : []),
    ...(unanswered.length > 0 ? [`No answer from ${unanswered.join(', ')}.`] : []),
  ];
  return `${lines.join('\n')}\n`;
}

function explanationLines(explanation: FlowExplanation): string[] {
  const { flow, survives, members, path, owner, bucket, cause, remedy } = explanation;
  return [
    flowLine(flow),
    `  survives:  ${survives ? 'yes' : `${explanation.reason === 'firewalls-differ' ? 'uncertain' : 'no'}. ${cause}`}`,
    `  in kernel: ${members.join(', ') || 'none'}`,
    ...(owner ? [`  owner:     ${owner} (bucket ${bucket})`] : []),
    ...(path ? [`  path:      ${pathText(path)}`] : []),
    ...(survives ? [] : [`  remedy:    ${remedy}`]),
  ];
}

function pathText({ original, reply, either }: NonNullable<FlowExplanation['path']>): string {
  const via = (ids: readonly string[]): string =>
    ids.length === 0 ? 'unknown' : `via ${ids.join(', ')}`;
  const parts = [
    ...(original.length + reply.length > 0
      ? [`original ${via(original)}`, `reply ${via(reply)}`]
      : []),
    ...(either.length > 0 ? [`${via(either)} (direction unknown)`] : []),
  ];
  return parts.join('; ') || 'unknown';
}
