import type { NodeStatus } from '@raftwall/admin-api/client';
import { Banner } from './banner.ts';
import { ExplainDialog } from './flows/explain-dialog.ts';
import { FlowsPanel } from './flows/flows-panel.ts';
import { Feed } from './live/feed.ts';
import { Freshness } from './live/freshness.ts';
import type { Session } from './live/session.ts';
import { Overview } from './overview/overview.ts';
import { TimelinePanel } from './overview/timeline-panel.ts';
import { RaftView } from './raft/raft-view.ts';
import { Views } from './views.ts';

const STATUS_INTERVAL_MS = 1000;
/** A request that hangs delays the next one. */
const STATUS_TIMEOUT_MS = 5000;
/** Until the stream of events is opened again; the daemon serves many pages. */
const REOPEN_MS = 1000;

/** All parts of the page that show data. They last for one session. */
export class Dashboard {
  readonly views: Views;
  readonly flows: FlowsPanel;
  readonly raft: RaftView;
  readonly #banner: Banner;
  readonly #overview: Overview;
  readonly #status: Feed<NodeStatus>;

  constructor(session: Session) {
    const { client, signal } = session;
    const views = new Views(signal);
    this.views = views;
    this.#banner = new Banner(signal);
    this.#status = new Feed<NodeStatus>(
      {
        intervalMs: STATUS_INTERVAL_MS,
        isPaused: () => document.hidden,
        read: () => client.status(AbortSignal.timeout(STATUS_TIMEOUT_MS)),
        show: (status) => status && this.#show(status),
      },
      signal,
    );
    const freshness = new Freshness(this.#status, (link) => this.#banner.showLink(link), signal);
    const context = { client, signal, freshness };
    const explanation = new ExplainDialog(context, () => this.#status.answer?.value.health);
    this.#overview = new Overview((key) => explanation.open(key));
    this.raft = new RaftView(context, () => !views.isShown('raft'));
    new TimelinePanel(context, () => !views.isShown('overview'));
    this.flows = new FlowsPanel(context, {
      isPaused: () => !views.isShown('flows') || explanation.isOpen,
      onSearch: () => views.open('flows'),
      explain: (key) => explanation.open(key),
    });
    this.#followEvents(session);
    this.#status.refresh();
  }

  #show(status: NodeStatus): void {
    this.#banner.showStatus(status);
    this.#overview.show(status);
    this.raft.show(status);
  }

  /** An event shows a failover before the next poll would. A revocation closes the stream, so a hidden tab notices it too. */
  #followEvents({ client, signal }: Session): void {
    const read = async (): Promise<void> => {
      for await (const _event of client.events(signal)) this.#status.refresh();
    };
    const isPaused = (): boolean => this.#status.answer === null || this.#status.failure !== null;
    new Feed({ intervalMs: REOPEN_MS, isPaused, read, show: () => undefined }, signal);
  }
}
