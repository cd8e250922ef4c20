import {
  type AdminClient,
  type FlowQuery,
  type FlowView,
  RefusedError,
} from '@raftwall/admin-api/client';

export const PAGE_FLOWS = 50;
const FIRST = 'start';

/** Flows together with their place, so that they are never shown under other numbers. */
export interface FlowPage {
  readonly flows: readonly FlowView[];
  /** From 0. */
  readonly index: number;
  readonly isLast: boolean;
}

/** The pages of replicated flows that match one query. */
export class FlowPages {
  readonly #client: AdminClient;
  readonly #query: FlowQuery;
  /** Where each page begins, up to the one after the page that was read last. */
  #cursors: readonly string[] = [FIRST];

  constructor(client: AdminClient, query: FlowQuery) {
    this.#client = client;
    this.#query = query;
  }

  /** Returns the last page if there are fewer, and the first one if raftwalld has restarted. */
  async read(index: number): Promise<FlowPage> {
    try {
      let page = await this.#readKnown(Math.min(index, this.#cursors.length - 1));
      while (page.index < index && !page.isLast) page = await this.#readKnown(page.index + 1);
      return page;
    } catch (error) {
      // If the query was accepted for the first page, the bad part is the cursor.
      const isBadRequest = error instanceof RefusedError && error.problem === 'bad-request';
      if (!isBadRequest || this.#cursors.length === 1) throw error;
      this.#cursors = [FIRST];
      return this.#readKnown(0);
    }
  }

  async #readKnown(index: number): Promise<FlowPage> {
    const query = { ...this.#query, limit: PAGE_FLOWS, consistency: 'local' } as const;
    const { flows, next } = await this.#client.flowPage(query, this.#cursors[index]);
    this.#cursors = [...this.#cursors.slice(0, index + 1), ...(next === null ? [] : [next])];
    return { flows, index, isLast: next === null };
  }
}
