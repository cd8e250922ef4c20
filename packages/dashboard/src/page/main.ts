import { AdminClient, FetchTransport } from '@raftwall/admin-api/client';
import { Banner } from './banner.ts';
import { byId } from './common/dom.ts';
import { ExplainDialog } from './flows/explain-dialog.ts';
import { FlowsPanel } from './flows/flows-panel.ts';
import { NodeFeed } from './node-feed.ts';
import { Overview } from './overview/overview.ts';
import { TimelinePanel } from './overview/timeline-panel.ts';
import { RaftView } from './raft/raft-view.ts';
import { Shortcuts } from './shortcuts.ts';
import { Theme } from './theme.ts';
import { TimedTransport } from './timed-transport.ts';
import { TokenDialog } from './token-dialog.ts';
import { Views } from './views.ts';

const ANSWER_TIMEOUT_MS = 5000;
/** A search and an explanation may walk millions of flows. */
const SEARCH_TIMEOUT_MS = 60_000;

function refresh(): void {
  feed.refresh();
  timeline.refresh();
  flows.refresh();
}

const tokens = new TokenDialog(() => {
  feed.restart();
  refresh();
});
const transport = new FetchTransport({ url: location.origin, token: () => tokens.token });
const client = new AdminClient(new TimedTransport(transport, ANSWER_TIMEOUT_MS));
const searchClient = new AdminClient(new TimedTransport(transport, SEARCH_TIMEOUT_MS));

const views = new Views(refresh);
const banner = new Banner();
const explanation = new ExplainDialog(searchClient);
const overview = new Overview((key) => void explanation.open({ key }));
const raft = new RaftView();
const feed = new NodeFeed(client, {
  onLink: (link) => {
    banner.showLink(link);
    tokens.showWhetherKept();
    if (link.kind === 'token-wanted') tokens.ask();
  },
  onStatus: (status) => {
    banner.showStatus(status);
    overview.show(status);
    raft.show(status);
  },
  onEvent: (event) => raft.events.add(event),
  wantsMetrics: () => views.isShown('raft'),
  onLook: (look) => raft.addLook(look),
  onHistory: (history) => raft.addHistory(history),
});
const timeline = new TimelinePanel(client, () => !views.isShown('overview') || feed.isTokenWanted);
const flows = new FlowsPanel(searchClient, {
  isPaused: () => !views.isShown('flows') || feed.isTokenWanted || explanation.isOpen,
  onSearch: () => views.open('flows'),
  explain: (query) => void explanation.open(query),
});
const theme = new Theme(byId('theme-button', HTMLButtonElement), () => raft.repaint());
new Shortcuts([
  { key: '1', what: 'Overview', run: () => views.enter('overview') },
  { key: '2', what: 'Flows', run: () => views.enter('flows') },
  { key: '3', what: 'Raft', run: () => views.enter('raft') },
  { key: '/', what: 'Search flows', run: () => flows.focusFilter() },
  { key: 'l', what: 'Pause or resume the flows', run: () => flows.toggleLive() },
  { key: 'n', what: 'Next page of flows', run: () => flows.turnPage(1) },
  { key: 'p', what: 'Previous page of flows', run: () => flows.turnPage(-1) },
  { key: 't', what: 'Theme: system, light, dark', run: () => theme.turn() },
]);
document.addEventListener('visibilitychange', refresh);
views.start();
