import {
  type AdminClient,
  type FlowQuery,
  type FlowView,
  RefusedError,
} from '@raftwall/admin-api/client';
import { byId } from '../common/dom.ts';
import { countText, errorText } from '../common/format.ts';
import { Place } from '../common/place.ts';
import { Repeater } from '../common/repeater.ts';
import { parseFilter } from './flow-filter.ts';
import { flowRows, talkerLists } from './flow-view.ts';
import { type TopTalkers, topTalkers } from './top-talkers.ts';

const PAGE_FLOWS = 50;
const LIST_INTERVAL_MS = 2000;
/** So many flows are counted for the top talkers, of however many there are. */
const SAMPLE_FLOWS = 1000;
const SAMPLE_INTERVAL_MS = 10_000;
const TALKERS = 5;
/** Many pages may ask at once: only who gets nothing for so long need hear of it. */
const BUSY_MS = 10_000;
const FIRST = 'start';

interface FlowsPanelOptions {
  /** While the list is out of view, or cannot be read. */
  readonly isPaused: () => boolean;
  readonly onSearch: () => void;
  readonly explain: (query: FlowQuery) => void;
}

/** One page of the flows at a time, and who has the most of them. */
export class FlowsPanel {
  readonly #client: AdminClient;
  readonly #rows = new Place(byId('flow-rows', HTMLElement), flowRows);
  readonly #talkers = new Place(byId('talkers', HTMLElement), (top: TopTalkers) =>
    talkerLists(top),
  );
  readonly #filter = byId('filter', HTMLInputElement);
  readonly #fault = byId('filter-fault', HTMLElement);
  readonly #before = byId('page-before', HTMLButtonElement);
  readonly #next = byId('page-next', HTMLButtonElement);
  readonly #live = byId('live-button', HTMLButtonElement);
  readonly #listing: Repeater;
  readonly #sampling: Repeater;
  /** null while the search field has an error. */
  #query: FlowQuery | null = {};
  /** Where the pages up to the shown one begin. */
  #cursors: readonly string[] = [FIRST];
  #nextCursor: string | null = null;
  /** The person has asked for others than are shown, which is done also while the list is held. */
  #isStale = false;
  #busySinceMs: number | null = null;

  constructor(client: AdminClient, { isPaused, onSearch, explain }: FlowsPanelOptions) {
    this.#client = client;
    const isIdle = () => isPaused() || this.#query === null || !this.isLive;
    const isHeld = () => isPaused() || this.#query === null || !(this.isLive || this.#isStale);
    this.#listing = new Repeater({ intervalMs: LIST_INTERVAL_MS, isPaused: isHeld }, () =>
      this.#guard(this.#list()),
    );
    this.#sampling = new Repeater({ intervalMs: SAMPLE_INTERVAL_MS, isPaused: isIdle }, () =>
      this.#guard(this.#sample()),
    );
    this.#filter.addEventListener('input', () => {
      this.#readFilter();
      onSearch();
    });
    byId('filter-form', HTMLFormElement).addEventListener('submit', (event) => {
      event.preventDefault();
      onSearch();
    });
    byId('flow-rows', HTMLElement).addEventListener('click', ({ target }) => {
      const query = target instanceof Element ? this.#queryAt(target) : null;
      if (query !== null) explain(query);
    });
    this.#next.addEventListener('click', () => this.turnPage(1));
    this.#before.addEventListener('click', () => this.turnPage(-1));
    this.#live.addEventListener('click', () => this.toggleLive());
  }

  get isLive(): boolean {
    return this.#live.getAttribute('aria-pressed') === 'true';
  }

  refresh(): void {
    this.#listing.trigger();
    this.#sampling.trigger();
  }

  focusFilter(): void {
    this.#filter.focus();
  }

  toggleLive(): void {
    this.#live.setAttribute('aria-pressed', String(!this.isLive));
    this.#listing.trigger();
  }

  turnPage(direction: 1 | -1): void {
    if (direction === 1 && this.#nextCursor === null) return;
    if (direction === -1 && this.#cursors.length === 1) return;
    this.#cursors =
      direction === 1 ? [...this.#cursors, this.#nextCursor ?? FIRST] : this.#cursors.slice(0, -1);
    this.#listAnew();
  }

  /** Behind the search that runs, if one does: each may go through the whole table. */
  #listAnew(): void {
    this.#isStale = true;
    this.#listing.trigger();
  }

  /** The flows that a click asks about. A click that ends a selection of text asks about none. */
  #queryAt(target: Element): FlowQuery | null {
    const isButton = target instanceof HTMLButtonElement;
    if (!isButton && getSelection()?.isCollapsed === false) return null;
    const key = target.closest('tr')?.querySelector('button')?.dataset['key'];
    if (key !== undefined) return { key };
    return isButton ? this.#query : null;
  }

  #readFilter(): void {
    const { query, fault } = parseFilter(this.#filter.value);
    this.#fault.textContent = fault ?? '';
    this.#filter.setAttribute('aria-invalid', String(fault !== null));
    this.#query = query;
    this.#cursors = [FIRST];
    this.#listAnew();
    this.#sampling.trigger();
  }

  async #list(): Promise<void> {
    const asked = { query: this.#query, cursors: this.#cursors };
    const { flows, next } = await this.#page(PAGE_FLOWS, asked.cursors.at(-1));
    // The person may have gone on meanwhile.
    if (asked.query !== this.#query || asked.cursors !== this.#cursors) return;
    this.#isStale = false;
    this.#busySinceMs = null;
    this.#fault.textContent = '';
    this.#nextCursor = next;
    this.#rows.show(flows);
    this.#showPlace(flows);
  }

  #showPlace(flows: readonly FlowView[]): void {
    const first = (this.#cursors.length - 1) * PAGE_FLOWS + 1;
    const range = `${countText(first)}–${countText(first + flows.length - 1)}`;
    byId('flow-count', HTMLElement).textContent = flows.length === 0 ? 'none' : range;
    this.#before.disabled = this.#cursors.length === 1;
    this.#next.disabled = this.#nextCursor === null;
  }

  async #sample(): Promise<void> {
    const { flows, next } = await this.#page(SAMPLE_FLOWS);
    this.#talkers.show(topTalkers(flows, TALKERS));
    const sample = next === null ? 'of' : 'of the first';
    byId('talkers-sample', HTMLElement).textContent = `${sample} ${countText(flows.length)} flows`;
  }

  #page(limit: number, cursor?: string) {
    return this.#client.flowPage({ ...this.#query, limit, consistency: 'local' }, cursor);
  }

  #isBusyForLong(): boolean {
    this.#busySinceMs ??= Date.now();
    return Date.now() - this.#busySinceMs >= BUSY_MS;
  }

  async #guard(reading: Promise<void>): Promise<void> {
    const query = this.#query;
    try {
      await reading;
    } catch (error) {
      if (query !== this.#query || !(error instanceof RefusedError) || error.status === 401) return;
      if (error.problem === 'busy' && !this.#isBusyForLong()) return;
      // The filter was accepted for the first page, so it is the cursor, which ends with the run of the daemon.
      if (error.problem === 'bad-request' && this.#cursors.length > 1) this.#cursors = [FIRST];
      else this.#fault.textContent = errorText(error);
    }
  }
}
