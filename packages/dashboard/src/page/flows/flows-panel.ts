import type { AdminClient, Explanation } from '@raftwall/admin-api/client';
import { byId } from '../common/dom.ts';
import { Feed } from '../live/feed.ts';
import type { PanelContext } from '../live/session.ts';
import { type FlowPage, FlowPages } from './flow-pages.ts';
import { FlowTable } from './flow-table.ts';
import { SearchField } from './search-field.ts';
import { TalkersPanel } from './talkers-panel.ts';
import { EXPLAINED_MAX } from './unreplicated.ts';

const LIST_INTERVAL_MS = 2000;
const LIST_AGE_MS_MAX = 6000;
/** Each request dumps the active kernel's table, as a resync does about as often. */
const KERNEL_INTERVAL_MS = 15_000;
const KERNEL_AGE_MS_MAX = 25_000;

interface FlowsPanelOptions {
  /** While the list is out of view. */
  readonly isPaused: () => boolean;
  readonly onSearch: () => void;
  readonly explain: (key: string) => void;
}

/** Requests the flows that match the search: a page of the replicated table, and the unreplicated ones from the active kernel. */
export class FlowsPanel {
  readonly #client: AdminClient;
  readonly #isPaused: () => boolean;
  readonly #search: SearchField;
  readonly #table: FlowTable;
  readonly #talkers: TalkersPanel;
  readonly #listing: Feed<FlowPage>;
  readonly #kernel: Feed<Explanation>;
  readonly #before = byId('page-before', HTMLButtonElement);
  readonly #next = byId('page-next', HTMLButtonElement);
  readonly #live = byId('live-button', HTMLButtonElement);
  #pages: FlowPages;
  /** Of the page that is shown or wanted. */
  #index = 0;

  constructor(context: PanelContext, { isPaused, onSearch, explain }: FlowsPanelOptions) {
    this.#client = context.client;
    this.#isPaused = isPaused;
    const listener = { onInput: onSearch, onChange: () => this.#restart() };
    this.#search = new SearchField(listener, context.signal);
    this.#pages = new FlowPages(this.#client, this.#search.query ?? {});
    this.#table = new FlowTable(explain);
    this.#listing = this.#followListing(context);
    this.#kernel = this.#followKernel(context);
    this.#talkers = new TalkersPanel(context, {
      query: () => this.#search.query,
      isPaused: () => this.#isHeld(this.#talkers.feed),
    });
    this.#next.addEventListener('click', () => this.turnPage(1));
    this.#before.addEventListener('click', () => this.turnPage(-1));
    this.#live.addEventListener('click', () => this.toggleLive());
  }

  focusSearch(): void {
    this.#search.focus();
  }

  toggleLive(): void {
    this.#live.setAttribute('aria-pressed', String(!this.#isLive));
  }

  turnPage(direction: 1 | -1): void {
    if ((direction === 1 ? this.#next : this.#before).disabled) return;
    this.#index += direction;
    this.#before.disabled = this.#index === 0;
    this.#next.disabled = false;
    this.#listing.reset();
  }

  get #isLive(): boolean {
    return this.#live.getAttribute('aria-pressed') === 'true';
  }

  /** A list that is not live still gets one answer to each new search. */
  #isHeld<T>({ answer }: Feed<T>): boolean {
    if (this.#isPaused() || this.#search.query === null) return true;
    return !this.#isLive && answer !== null;
  }

  #followListing({ signal, freshness }: PanelContext): Feed<FlowPage> {
    const feed: Feed<FlowPage> = new Feed<FlowPage>(
      {
        intervalMs: LIST_INTERVAL_MS,
        isPaused: () => this.#isHeld(feed),
        read: () => this.#pages.read(this.#index),
        show: (page) => this.#showPage(page),
      },
      signal,
    );
    freshness.watch(feed, {
      holder: this.#table.replicatedBody,
      note: byId('flow-note', HTMLElement),
      action: 'list the flows',
      ageMsMax: LIST_AGE_MS_MAX,
    });
    return feed;
  }

  /** It waits for the first page, which shows that the node accepts the search. */
  #followKernel({ client, signal, freshness }: PanelContext): Feed<Explanation> {
    const isUsed = (): boolean => this.#search.hasTerms && this.#listing.answer?.value.index === 0;
    const feed: Feed<Explanation> = new Feed<Explanation>(
      {
        intervalMs: KERNEL_INTERVAL_MS,
        isPaused: () => !isUsed() || this.#search.isTyping || this.#isHeld(feed),
        read: () => client.explain({ ...this.#search.query, limit: EXPLAINED_MAX }),
        show: (kernel) => this.#table.showKernel(kernel),
      },
      signal,
    );
    freshness.watch(feed, {
      holder: this.#table.unreplicatedBody,
      note: byId('unreplicated-note', HTMLElement),
      label: 'Unreplicated flows · ',
      action: 'search the unreplicated flows',
      ageMsMax: KERNEL_AGE_MS_MAX,
      isUsed,
    });
    return feed;
  }

  #restart(): void {
    this.#pages = new FlowPages(this.#client, this.#search.query ?? {});
    this.#index = 0;
    this.#before.disabled = true;
    this.#next.disabled = true;
    for (const feed of [this.#listing, this.#kernel, this.#talkers.feed]) feed.reset();
  }

  #showPage(page: FlowPage | null): void {
    this.#table.showPage(page);
    if (page === null) return;
    this.#index = page.index;
    this.#before.disabled = page.index === 0;
    this.#next.disabled = page.isLast;
  }
}
