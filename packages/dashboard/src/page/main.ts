import { AdminClient, FetchTransport, type NodeStatus } from '@raftwall/admin-api/client';
import { Charts } from './charts.ts';
import { clusterPicture, type PictureModel } from './cluster-picture.ts';
import { badge, byId, element, Place, sign } from './dom.ts';
import { failoverRows } from './event-view.ts';
import { factList, noteList } from './fact-view.ts';
import { factsOf } from './facts.ts';
import { FlowsPanel } from './flows-panel.ts';
import { clockText } from './format.ts';
import { kernelNotes } from './kernel-facts.ts';
import { trafficOf } from './member-state.ts';
import { groupTable, memberRows, trafficTable } from './member-view.ts';
import { Scrape } from './metrics-text.ts';
import { type FeedListener, type Link, NodeFeed } from './node-feed.ts';
import { GAP_MS, type Look, SampleWindow, sampleOf } from './samples.ts';
import { Shortcuts } from './shortcuts.ts';
import { stateNotes } from './state-notes.ts';
import { Theme } from './theme.ts';
import { TimedTransport } from './timed-transport.ts';
import { Timeline } from './timeline.ts';
import { TokenDialog } from './token-dialog.ts';
import { type Reason, type Verdict, verdictOf } from './verdict.ts';

const ANSWER_TIMEOUT_MS = 5000;
/** Ten minutes, at one look every two seconds. */
const SAMPLES = 300;

/** The page: takes what the feed brings to the places where it is shown. */
class Page implements FeedListener {
  readonly #verdict = new Place(byId('verdict', HTMLElement), verdictText);
  readonly #facts = new Place(byId('facts', HTMLElement), factList);
  readonly #picture = new Place(byId('picture', HTMLElement), clusterPicture);
  readonly #members = new Place(byId('members', HTMLElement), memberRows);
  readonly #traffic = new Place(byId('traffic', HTMLElement), trafficTable);
  readonly #groups = new Place(byId('groups', HTMLElement), groupTable);
  readonly #kernel = new Place(byId('kernel', HTMLElement), noteList);
  readonly #state = new Place(byId('state', HTMLElement), noteList);
  readonly #link = byId('link', HTMLElement);
  readonly #charts = new Charts(byId('charts', HTMLElement));
  readonly #samples = new SampleWindow(SAMPLES);
  readonly #timeline = new Timeline(byId('timeline', HTMLElement));
  readonly #failovers = new Place(byId('failovers', HTMLElement), failoverRows);
  readonly #tokens: TokenDialog;
  #status: NodeStatus | null = null;
  #look: Look | null = null;
  #headline = '';
  #lastAnswerMs = Date.now();

  constructor(tokens: TokenDialog) {
    this.#tokens = tokens;
  }

  onLink(link: Link): void {
    const [tone, text] = LINK_BADGES[link.kind];
    this.#link.className = `badge ${tone}`;
    this.#link.replaceChildren(sign(tone), text);
    this.#tokens.showWhetherKept();
    if (link.kind === 'token-wanted') this.#tokens.ask();
    if (link.kind === 'live') this.#lastAnswerMs = Date.now();
    if (link.kind === 'lost') {
      const headline = `No answer since ${clockText(this.#lastAnswerMs)}; the data below is stale`;
      this.#showVerdict({ tone: 'bad', headline, reasons: [{ text: link.reason }] });
    }
  }

  onStatus(status: NodeStatus): void {
    this.#status = status;
    const place = `${status.cluster} · ${status.node} · ${status.version}`;
    byId('place', HTMLElement).textContent = place;
    document.title = `${status.node} – raftwall`;
    this.#showVerdict(verdictOf(status));
    this.#facts.show(factsOf(status));
    this.#picture.show(pictureModel(status));
    this.#members.show(status);
    this.#traffic.show(status);
    this.#groups.show(status);
    this.#state.show(stateNotes(status));
    this.#kernel.show(kernelNotes(status));
  }

  onEvent(event: Parameters<FeedListener['onEvent']>[0]): void {
    this.#timeline.add(event);
  }

  onFailovers(failovers: Parameters<FeedListener['onFailovers']>[0]): void {
    this.#failovers.show(failovers);
  }

  onLook(look: Look): void {
    if (this.#status !== null) this.#addSample(this.#status, look);
    this.#charts.show(this.#samples);
  }

  onHistory(history: Parameters<FeedListener['onHistory']>[0]): void {
    for (const it of history) {
      const atMs = Date.now() - it.ageMs;
      if (atMs > (this.#look?.atMs ?? 0))
        this.#addSample(it, { atMs, scrape: new Scrape(it.metrics) });
    }
  }

  #addSample(status: Parameters<typeof sampleOf>[0], look: Look): void {
    const before = this.#look !== null && look.atMs - this.#look.atMs < GAP_MS ? this.#look : null;
    this.#samples.add(sampleOf(status, look, before));
    this.#look = look;
  }

  repaint(): void {
    this.#charts.repaint();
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

/** Text between backticks is a command. */
function withCode(text: string): (string | HTMLElement)[] {
  return text.split('`').map((it, at) => (at % 2 === 0 ? it : element('code', {}, it)));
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

function pictureModel(status: NodeStatus): PictureModel {
  // Without the ages and the packet rate, which would redraw the picture every second.
  const members = status.members.map(
    ({ lastContactMs: _, traffic: __, proof: ___, ...member }) => member,
  );
  return { members, leader: status.leader, ...trafficOf(status) };
}

function jumpTo(id: string): void {
  const target = byId(id, HTMLElement);
  target.focus({ preventScroll: true });
  target.scrollIntoView();
}

const tokens = new TokenDialog(() => {
  feed.restart();
  flows.start();
});
const transport = new FetchTransport({ url: location.origin, token: () => tokens.token });
const client = new AdminClient(new TimedTransport(transport, ANSWER_TIMEOUT_MS));
const page = new Page(tokens);
const feed = new NodeFeed(client, page);
const flows = new FlowsPanel(client, () => document.hidden || feed.isTokenWanted);
const theme = new Theme(byId('theme-button', HTMLButtonElement), () => page.repaint());
new Shortcuts([
  { key: '1', what: 'Cluster', run: () => jumpTo('cluster') },
  { key: '2', what: 'Rates', run: () => jumpTo('rates') },
  { key: '3', what: 'Events and failovers', run: () => jumpTo('events') },
  { key: '4', what: 'Flows', run: () => jumpTo('flows') },
  { key: '/', what: 'Filter flows', run: () => flows.focusFilter() },
  { key: 'l', what: 'Pause or resume the flows', run: () => flows.toggleLive() },
  { key: 'n', what: 'Next page of flows', run: () => flows.turnPage(1) },
  { key: 'p', what: 'Previous page of flows', run: () => flows.turnPage(-1) },
  { key: 't', what: 'Theme: system, light, dark', run: () => theme.turn() },
]);
// What scrolls must be reached by keys too, and not every browser sees to it.
for (const place of document.querySelectorAll<HTMLElement>('.scroll')) place.tabIndex = 0;
feed.start();
flows.start();
