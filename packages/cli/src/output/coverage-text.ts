import {
  type Coverage,
  type Explanation,
  type FlowExplanation,
  pathText,
  sessionsText,
  survivalText,
} from '@raftwall/admin-api/client';
import { flowLine } from './flow-line.ts';

type FlowClass = Coverage['classes'][number];

/** @param isSafe the verdict, which the share must not contradict */
export function coverageText(
  { share, forwarded, replicated, hasStandby, sessions }: Coverage,
  isSafe = true,
): string {
  const percent = `${percentText(share)} of flows would survive a failover`;
  const counts = `${replicated} of ${forwarded} forwarded flows are replicated`;
  if (hasStandby && (!isSafe || forwarded === 0)) return counts;
  if (sessions?.unproven) return `${sessionsText(sessions)} (${counts})`;
  return `${percent} (${hasStandby ? '' : 'no standby can take over; '}${counts})`;
}

/** The answer of a trial. @param isSafe the verdict on the replicated flows */
export function forecastText(
  { forwarded, replicated }: Pick<Coverage, 'forwarded' | 'replicated'>,
  isSafe: boolean,
): string {
  if (forwarded === 0) return 'No forwarded sessions were counted.';
  const percent = `${isSafe ? '' : 'At most '}${percentText(replicated / forwarded)}`;
  return `${percent} of the sessions would survive a crash with raftwall: ${replicated} of ${forwarded} that are open now.`;
}

/** Rounded down, so that 100 % means every flow. */
function percentText(share: number): string {
  return `${Math.floor(share * 1000 + 1e-9) / 10} %`;
}

export function classText({ flows, example }: FlowClass): string {
  const protocol = /^\d/.test(example.protocol) ? `protocol ${example.protocol}` : example.protocol;
  return `${flows} ${protocol} ${flows === 1 ? 'flow is' : 'flows are'} not replicated`;
}

/** A large class of unreplicated flows with its cause, an example and the remedy. */
export function classLines(flows: FlowClass): string[] {
  return [
    `${classText(flows)}. ${flows.cause}`,
    `  example: ${flowLine(flows.example)}`,
    `  remedy:  ${flows.remedy}`,
  ];
}

export function explanationText({
  matched,
  flows,
  unanswered,
  trial = false,
}: Explanation): string {
  const lines = [
    ...flows.flatMap((it) => explanationLines(it, trial)),
    ...(matched === 0 ? ["No flow in the active node's kernel matches."] : []),
    ...(matched > flows.length
      ? [`${flows.length} of ${matched} matching flows are shown. Add filters, or raise --limit.`]
      : []),
    ...(unanswered.length > 0 ? [`No answer from ${unanswered.join(', ')}.`] : []),
  ];
  return `${lines.join('\n')}\n`;
}

function explanationLines(explanation: FlowExplanation, isTrial: boolean): string[] {
  const { flow, survives, members, path, owner, bucket, remedy, untested = [] } = explanation;
  return [
    flowLine(flow),
    `  survives:  ${survivalText(explanation, isTrial)}`,
    `  in kernel: ${members.join(', ') || 'none'}`,
    ...(owner ? [`  owner:     ${owner} (bucket ${bucket})`] : []),
    ...(path ? [`  path:      ${pathText(path)}`] : []),
    ...untested.map((it) => `  untested:  ${it}`),
    ...(survives ? [] : [`  remedy:    ${remedy}`]),
  ];
}
