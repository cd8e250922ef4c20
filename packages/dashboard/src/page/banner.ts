import type { NodeStatus } from '@raftwall/admin-api/client';
import { badge, byId, element, sign, withCode } from './common/dom.ts';
import { clockText } from './common/format.ts';
import { Place } from './common/place.ts';
import type { Link } from './live/freshness.ts';
import { type Reason, type Verdict, verdictOf } from './verdict.ts';

/** The top of every view: the node, the connection to it, and its verdict. */
export class Banner {
  readonly #section = byId('verdict', HTMLElement);
  readonly #verdict = new Place(this.#section, verdictText);
  readonly #link = new Place(byId('link', HTMLElement), linkBadge);
  readonly #place = byId('place', HTMLElement);
  readonly #announcer = byId('announcer', HTMLElement);
  #headline = '';

  /** @param signal clears the header, which outlasts a session */
  constructor(signal: AbortSignal) {
    this.#showKind('connecting');
    signal.addEventListener('abort', () => {
      this.#showKind('token-wanted');
      this.#place.textContent = '';
      this.#announcer.textContent = '';
      document.title = 'raftwall';
    });
  }

  showLink(link: Link): void {
    this.#showKind(link.kind);
    if (link.kind !== 'live') this.#showVerdict(linkVerdict(link));
  }

  showStatus(status: NodeStatus): void {
    this.#place.textContent = `${status.cluster} · ${status.node} · ${status.version}`;
    document.title = `${status.node} – raftwall`;
    this.#showVerdict(verdictOf(status));
  }

  #showKind(kind: keyof typeof LINK_BADGES): void {
    document.body.dataset['link'] = kind;
    this.#link.show(kind);
  }

  #showVerdict(verdict: Verdict): void {
    this.#section.dataset['tone'] = verdict.tone;
    this.#verdict.show(verdict);
    // Heard once when it changes, not whenever a number does.
    if (verdict.headline === this.#headline) return;
    this.#headline = verdict.headline;
    this.#announcer.textContent = [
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

function linkBadge(kind: keyof typeof LINK_BADGES): HTMLElement[] {
  const [tone, text] = LINK_BADGES[kind];
  return [badge(tone, text)];
}

/** It takes the place of the node's verdict while that is not current. */
function linkVerdict(link: Exclude<Link, { kind: 'live' }>): Verdict {
  const time = link.answeredAtMs === null ? null : clockText(link.answeredAtMs);
  if (link.kind === 'connecting') {
    const age = time === null ? '' : ` The data below is from ${time}.`;
    return { tone: 'plain', headline: `Loading the status.${age}`, reasons: [] };
  }
  return {
    tone: 'bad',
    headline: time === null ? 'No answer yet' : `No answer since ${time}; the data below is stale`,
    reasons: link.reason === null ? [] : [{ text: link.reason }],
  };
}

function verdictText({ tone, headline, reasons }: Verdict): HTMLElement[] {
  const text = element('p', {}, sign(tone), element('strong', {}, headline));
  if (reasons.length === 0) return [text];
  return [text, element('ul', {}, ...reasons.flatMap(reasonItems))];
}

function reasonItems(reason: Reason, at: number): HTMLElement[] {
  const effects = (reason.consequences ?? []).map((it) => reasonItem(it, 'effect'));
  const item = reasonItem(reason, at === 0 ? 'first' : 'later');
  if (effects.length === 0) return [item];
  return [
    item,
    element(
      'li',
      { class: 'effects', 'data-id': `effects of ${reason.code}` },
      element('ul', {}, ...effects),
    ),
  ];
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
  return element(
    'li',
    { 'data-id': code, [isAdvice ? 'data-advice' : 'data-problem']: code },
    details,
  );
}
