import {
  type Explanation,
  type FlowExplanation,
  isUncertain,
  listText,
  pathText,
  survivalText,
} from '@raftwall/admin-api/client';
import { element, sign, withCode, wrappable } from '../common/dom.ts';
import { countText, endText, remainingText } from '../common/format.ts';
import { translationText } from './translation.ts';

/** The answer of `raftwall explain`. */
export function explanationView({
  matched,
  flows,
  unanswered,
  trial = false,
}: Explanation): HTMLElement[] {
  const notes: string[] = [];
  if (matched === 0) notes.push('The active firewall has no such connection. It may have ended.');
  if (matched > flows.length)
    notes.push(`${flows.length} of ${countText(matched)} matching connections are shown.`);
  if (unanswered.length > 0) notes.push(`No answer from ${listText(unanswered)}.`);
  return [...flows.map((it) => flowArticle(it, trial)), ...notes.map((it) => element('p', {}, it))];
}

function flowArticle(explanation: FlowExplanation, isTrial: boolean): HTMLElement {
  const { flow, survives, reason } = explanation;
  const { src, sport, dst, dport } = flow.original;
  const lossTone = isUncertain(reason) ? 'warning' : 'bad';
  const details = Object.entries(detailsOf(explanation)).flatMap(([name, text]) =>
    text ? [element('dt', {}, name), element('dd', {}, ...withCode(text))] : [],
  );
  return element(
    'article',
    {},
    element(
      'h3',
      { class: 'mono' },
      ...wrappable(`${flow.protocol} ${endText(src, sport)} → ${endText(dst, dport)}`),
    ),
    element(
      'dl',
      {},
      element('dt', {}, 'Survives'),
      element(
        'dd',
        { class: 'answer' },
        sign(survives ? 'good' : lossTone),
        ' ',
        ...withCode(survivalText(explanation, isTrial)),
      ),
      ...details,
    ),
  );
}

/** By label. Empty ones are not shown. */
function detailsOf(explanation: FlowExplanation): Record<string, string | null | undefined> {
  const { flow, members, remedy, untested, path, owner, bucket } = explanation;
  return {
    Remedy: remedy,
    'In kernel': listText(members) || 'none',
    Untested: untested?.join(' '),
    Path: path && pathText(path),
    Owner: owner && `${owner} (bucket ${bucket})`,
    NAT: translationText(flow),
    State: flow.state,
    Timeout: remainingText(flow.timeoutSeconds),
    Zone: flow.zone === 0 ? null : String(flow.zone),
    Mark: flow.mark === 0 ? null : `0x${flow.mark.toString(16)}`,
    Helper: flow.helper,
  };
}
