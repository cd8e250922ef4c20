import {
  type AdminClient,
  type ChartSample,
  type NodeEvent,
  type NodeStatus,
  RefusedError,
} from '@raftwall/admin-api/client';
import { errorText } from './common/format.ts';
import { Repeater } from './common/repeater.ts';
import { Scrape } from './raft/metrics-text.ts';
import { ENTRIES_MAX } from './raft/node-events.ts';
import type { Look } from './raft/samples.ts';
import { GAP_MS } from './raft/samples.ts';

/** How the page stands with its node. */
export type Link =
  | { readonly kind: 'connecting' | 'live' | 'token-wanted' }
  | { readonly kind: 'lost'; readonly reason: string };

/** Who is told what the feed brings. */
export interface FeedListener {
  onLink(link: Link): void;
  onStatus(status: NodeStatus): void;
  onEvent(event: NodeEvent): void;
  /** Whether the charts are in view. */
  wantsMetrics(): boolean;
  onLook(look: Look): void;
  onHistory(history: readonly ChartSample[]): void;
}

const STATUS_INTERVAL_MS = 1000;
const METRICS_INTERVAL_MS = 2000;
/** Until the stream of events is opened again; the daemon serves many pages. */
const REOPEN_MS = 1000;

/** Everything that the page shows beside the flows and the timeline, from the node that served it. */
export class NodeFeed {
  readonly #client: AdminClient;
  readonly #listener: FeedListener;
  readonly #status: Repeater;
  readonly #metrics: Repeater;
  readonly #events: Repeater;
  #scrapedAtMs = 0;
  #streaming = new AbortController();
  #link: Link = { kind: 'connecting' };

  constructor(client: AdminClient, listener: FeedListener) {
    this.#client = client;
    this.#listener = listener;
    const isHidden = () => document.hidden || this.isTokenWanted;
    this.#status = this.#repeat(STATUS_INTERVAL_MS, isHidden, () => this.#readStatus());
    this.#metrics = this.#repeat(
      METRICS_INTERVAL_MS,
      () => isHidden() || !listener.wantsMetrics(),
      () => this.#readMetrics(),
    );
    // Also while nobody looks: what happens meanwhile belongs in the node's events.
    this.#events = this.#repeat(
      REOPEN_MS,
      () => this.#link.kind !== 'live',
      () => this.#follow(),
    );
  }

  /** Whether the node answers nothing without a token. */
  get isTokenWanted(): boolean {
    return this.#link.kind === 'token-wanted';
  }

  /** Asks for everything anew. */
  refresh(): void {
    for (const repeater of [this.#status, this.#metrics]) repeater.trigger();
  }

  /** Begins anew, with another token or none. */
  restart(): void {
    this.#setLink({ kind: 'connecting' });
    this.#streaming.abort();
  }

  #repeat(intervalMs: number, isPaused: () => boolean, read: () => Promise<void>): Repeater {
    const task = () => read().catch((error: unknown) => this.#fail(error));
    return new Repeater({ intervalMs, isPaused }, task);
  }

  async #readStatus(): Promise<void> {
    const status = await this.#client.status();
    const isBack = this.#link.kind !== 'live';
    this.#setLink({ kind: 'live' });
    this.#listener.onStatus(status);
    if (isBack) this.#events.trigger();
  }

  async #readMetrics(): Promise<void> {
    if (Date.now() - this.#scrapedAtMs > GAP_MS)
      this.#listener.onHistory(await this.#client.charts());
    this.#scrapedAtMs = Date.now();
    const scrape = new Scrape(await this.#client.metrics());
    this.#listener.onLook({ atMs: Date.now(), scrape });
  }

  /** Returns when the stream has ended. */
  async #follow(): Promise<void> {
    this.#streaming = new AbortController();
    const { signal } = this.#streaming;
    try {
      for await (const event of this.#client.events(signal, { recent: ENTRIES_MAX }))
        this.#onEvent(event);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  #onEvent(event: NodeEvent): void {
    this.#listener.onEvent(event);
    this.#status.trigger();
  }

  #fail(error: unknown): void {
    if (error instanceof RefusedError && error.status === 401) {
      this.#setLink({ kind: 'token-wanted' });
      this.#streaming.abort();
      return;
    }
    // Refusals of one request leave the others alone.
    if (error instanceof RefusedError) return;
    this.#setLink({ kind: 'lost', reason: errorText(error) });
    this.#streaming.abort();
  }

  #setLink(link: Link): void {
    this.#link = link;
    this.#listener.onLink(link);
  }
}
