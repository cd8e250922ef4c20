import type { AdminClient, ChartSample, NodeEvent, NodeStatus } from '@raftwall/admin-api/client';
import { byId } from '../common/dom.ts';
import { Place } from '../common/place.ts';
import { Feed } from '../live/feed.ts';
import type { PanelContext } from '../live/session.ts';
import { Charts } from './charts.ts';
import { eventItems } from './event-view.ts';
import { factList, noteList } from './fact-view.ts';
import { factsOf } from './facts.ts';
import { kernelNotes } from './kernel-facts.ts';
import { groupTable, memberRows } from './member-view.ts';
import { Scrape } from './metrics-text.ts';
import { GAP_MS, type Look, SampleWindow, sampleOf } from './samples.ts';
import { stateNotes } from './state-notes.ts';

/** Ten minutes, at one sample every two seconds. */
const SAMPLES = 300;
const INTERVAL_MS = 2000;
const AGE_MS_MAX = 6000;
const EVENTS_MAX = 200;

interface Metrics {
  /** Only after a gap. */
  readonly history: readonly ChartSample[];
  readonly look: Look;
}

/** The numbers of Raft and of this node. */
export class RaftView {
  readonly #chartsHolder = byId('charts', HTMLElement);
  readonly #facts = new Place(byId('facts', HTMLElement), factList);
  readonly #members = new Place(byId('members', HTMLElement), memberRows);
  readonly #groups = new Place(byId('groups', HTMLElement), groupTable);
  readonly #notes = new Place(byId('notes', HTMLElement), noteList);
  readonly #samples = new SampleWindow(SAMPLES);
  /** Made when the view is first shown, because they need its width. */
  #charts: Charts | null = null;
  #status: NodeStatus | null = null;
  #look: Look | null = null;

  constructor(context: PanelContext, isPaused: () => boolean) {
    this.#followMetrics(context, isPaused);
    followEvents(context, isPaused);
  }

  show(status: NodeStatus): void {
    this.#status = status;
    this.#facts.show(factsOf(status));
    this.#members.show(status);
    this.#groups.show(status);
    this.#notes.show([...stateNotes(status), ...kernelNotes(status)]);
  }

  repaint(): void {
    this.#charts?.repaint();
  }

  #followMetrics({ client, signal, freshness }: PanelContext, isPaused: () => boolean): void {
    const feed = new Feed<Metrics>(
      {
        intervalMs: INTERVAL_MS,
        // A sample has numbers of the status too.
        isPaused: () => isPaused() || !freshness.isLive,
        read: () => this.#readMetrics(client),
        show: (metrics) => metrics && this.#showMetrics(metrics),
      },
      signal,
    );
    freshness.watch(feed, {
      holder: this.#chartsHolder,
      note: byId('charts-note', HTMLElement),
      action: 'read the metrics',
      ageMsMax: AGE_MS_MAX,
    });
    signal.addEventListener('abort', () => this.#charts?.destroy());
  }

  async #readMetrics(client: AdminClient): Promise<Metrics> {
    const hasGap = Date.now() - (this.#look?.atMs ?? 0) > GAP_MS;
    const history = hasGap ? await client.charts() : [];
    const scrape = new Scrape(await client.metrics());
    return { history, look: { atMs: Date.now(), scrape } };
  }

  #showMetrics({ history, look }: Metrics): void {
    for (const it of history) {
      const atMs = look.atMs - it.ageMs;
      if (atMs > (this.#look?.atMs ?? 0))
        this.#addSample(it, { atMs, scrape: new Scrape(it.metrics) });
    }
    if (this.#status !== null) this.#addSample(this.#status, look);
    this.#charts ??= new Charts(this.#chartsHolder);
    this.#charts.show(this.#samples);
  }

  #addSample(status: Parameters<typeof sampleOf>[0], look: Look): void {
    const before = this.#look !== null && look.atMs - this.#look.atMs < GAP_MS ? this.#look : null;
    this.#samples.add(sampleOf(status, look, before));
    this.#look = look;
  }
}

function followEvents({ client, signal, freshness }: PanelContext, isPaused: () => boolean): void {
  const holder = byId('node-events', HTMLElement);
  const items = new Place(holder, eventItems);
  const feed = new Feed<readonly NodeEvent[]>(
    {
      intervalMs: INTERVAL_MS,
      isPaused,
      read: () => client.recentEvents(),
      show: (events) => events && items.show(events.slice(-EVENTS_MAX).toReversed()),
    },
    signal,
  );
  freshness.watch(feed, {
    holder,
    note: byId('node-events-note', HTMLElement),
    action: 'read the events',
    ageMsMax: AGE_MS_MAX,
  });
}
