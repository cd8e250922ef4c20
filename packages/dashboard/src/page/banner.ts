import type { NodeStatus } from '@raftwall/admin-api/client';
import { badge, byId, element, sign, withCode } from './common/dom.ts';
import { clockText } from './common/format.ts';
import { Place } from './common/place.ts';
import type { Link } from './node-feed.ts';
import { type Reason, type Verdict, verdictOf } from './verdict.ts';

/** The top of every view: the node, the connection to it, and its verdict. */
export class Banner {
  readonly #verdict = new Place(byId('verdict', HTMLElement), verdictText);
  readonly #link = byId('link', HTMLElement);
  #headline = '';
  #lastAnswerMs = Date.now();

  showLink(link: Link): void {
    const [tone, text] = LINK_BADGES[link.kind];
    this.#link.className = `badge ${tone}`;
    this.#link.replaceChildren(sign(tone), text);
    document.body.dataset['link'] = link.kind;
    if (link.kind === 'live') this.#lastAnswerMs = Date.now();
    if (link.kind === 'lost') {
      const headline = `No answer since ${clockText(this.#lastAnswerMs)}; the data below is stale`;
      this.#showVerdict({ tone: 'bad', headline, reasons: [{ text: link.reason }] });
    }
  }

  showStatus(status: NodeStatus): void {
    byId('place', HTMLElement).textContent =
      `${status.cluster} · ${status.node} · ${status.version}`;
    document.title = `${status.node} – raftwall`;
    this.#showVerdict(verdictOf(status));
  }

  #showVerdict(verdict: Verdict): void {
    byId('verdict', HTMLElement).dataset['tone'] = verdict.tone;
    this.#verdict.show(verdict);
    // Heard once when it changes, not whenever a number does.
    if (verdict.headline === this.#headline) return;
    this.#headline = verdict.headline;
    byId('announcer', HTMLElement).textContent = [
      verdict.headline,
      ...verdict.reasons.map(({ text }) => text),
    ].join(' ');
  }
}

const LINK_BADGES = {
  connecting: ['plain', 'connecting'],
  live: ['good', 'live'],
  lost: ['bad', 'no answer'],
  'token-wanted': ['warning', 'token needed'],
} as const;

function verdictText({ tone, headline, reasons }: Verdict): HTMLElement[] {
  const text = element('p', {}, sign(tone), element('strong', {}, headline));
  if (reasons.length === 0) return [text];
  return [text, element('ul', {}, ...reasons.flatMap(reasonItems))];
}

function reasonItems(reason: Reason, at: number): HTMLElement[] {
  const effects = (reason.consequences ?? []).map((it) => reasonItem(it, 'effect'));
  const item = reasonItem(reason, at === 0 ? 'first' : 'later');
  if (effects.length === 0) return [item];
  return [item, element('li', { class: 'effects' }, element('ul', {}, ...effects))];
}

function reasonItem(
  { text, code, tone = 'bad', advice = '', isPlanned }: Reason,
  place: 'first' | 'later' | 'effect',
): HTMLElement {
  if (isPlanned) return element('li', {}, badge('plain', 'planned'), ' ', ...withCode(text));
  if (code === undefined) return element('li', {}, text);
  const message = element('span', { class: 'message' }, text);
  const isAdvice = tone === 'plain';
  const level = isAdvice ? 'advice' : tone === 'bad' ? 'error' : 'warning';
  const severity = place === 'effect' ? badge('plain', 'effect') : badge(tone, level);
  // Only the worst problem is open, so that the members stay in view on a phone.
  const details = element(
    'details',
    place === 'first' && !isAdvice ? { open: '' } : {},
    element('summary', {}, severity, ' ', message),
    element('small', {}, ...withCode(advice), ` [${code}]`),
  );
  return element('li', { [isAdvice ? 'data-advice' : 'data-problem']: code }, details);
}
