import { byId } from './common/dom.ts';
import { Dashboard } from './dashboard.ts';
import { Sessions } from './sessions.ts';
import { Shortcuts } from './shortcuts.ts';
import { Theme } from './theme.ts';

/** null while the page asks for a token. */
let dashboard: Dashboard | null = null;

const theme = new Theme(byId('theme-button', HTMLButtonElement), () => dashboard?.raft.repaint());
new Shortcuts([
  { key: '1', what: 'Overview', run: () => dashboard?.views.enter('overview') },
  { key: '2', what: 'Flows', run: () => dashboard?.views.enter('flows') },
  { key: '3', what: 'Raft', run: () => dashboard?.views.enter('raft') },
  { key: '/', what: 'Search flows', run: () => dashboard?.flows.focusSearch() },
  { key: 'l', what: 'Pause or resume the flows', run: () => dashboard?.flows.toggleLive() },
  { key: 'n', what: 'Next page of flows', run: () => dashboard?.flows.turnPage(1) },
  { key: 'p', what: 'Previous page of flows', run: () => dashboard?.flows.turnPage(-1) },
  { key: 't', what: 'Theme: system, light, dark', run: () => theme.turn() },
]);
const sessions = new Sessions((session) => {
  dashboard = new Dashboard(session);
  session.signal.addEventListener('abort', () => {
    dashboard = null;
  });
});
sessions.resume();
