import type { Explanation } from '@raftwall/admin-api/client';
import { byId } from '../common/dom.ts';
import { countText } from '../common/format.ts';
import { Place } from '../common/place.ts';
import { type FlowPage, PAGE_FLOWS } from './flow-pages.ts';
import { flowRow, textRow } from './flow-view.ts';
import { unreplicatedFlows } from './unreplicated.ts';

/** A page of replicated flows, below the flows that only the active kernel has. */
export class FlowTable {
  readonly replicatedBody = byId('flow-rows', HTMLElement);
  readonly unreplicatedBody = byId('unreplicated-rows', HTMLElement);
  readonly #replicated = new Place(this.replicatedBody, (rows: HTMLElement[]) => rows);
  readonly #unreplicated = new Place(this.unreplicatedBody, (rows: HTMLElement[]) => rows);
  readonly #count = byId('flow-count', HTMLElement);
  #page: FlowPage | null = null;
  #kernel: Explanation | null = null;

  /** @param explain opens the flow with that key */
  constructor(explain: (key: string) => void) {
    byId('flow-table', HTMLElement).addEventListener('click', ({ target }) => {
      const key = target instanceof Element ? keyAt(target) : undefined;
      if (key !== undefined) explain(key);
    });
  }

  showPage(page: FlowPage | null): void {
    this.#page = page;
    this.#show();
  }

  showKernel(kernel: Explanation | null): void {
    this.#kernel = kernel;
    this.#show();
  }

  #show(): void {
    const page = this.#page;
    const kernel = page?.index === 0 ? this.#kernel : null;
    const listed = page?.flows ?? [];
    const others = kernel === null ? [] : unreplicatedFlows(kernel, listed);
    this.#unreplicated.show([...others.map((it) => flowRow(it, false)), ...limitRows(kernel)]);
    const rows = listed.map((it) => flowRow(it, true));
    const isEmpty = page !== null && listed.length === 0;
    this.#replicated.show(isEmpty ? [textRow('No replicated flow matches.')] : rows);
    this.#count.textContent = page === null ? '' : placeText(page, others.length);
  }
}

/** A click that ends a selection of text opens no flow. */
function keyAt(target: Element): string | undefined {
  const isSelecting = getSelection()?.isCollapsed === false;
  if (isSelecting && !(target instanceof HTMLButtonElement)) return undefined;
  return target.closest('tr')?.querySelector('button')?.dataset['key'];
}

function limitRows(kernel: Explanation | null): HTMLElement[] {
  if (kernel === null || kernel.matched <= kernel.flows.length) return [];
  const share = `${countText(kernel.flows.length)} of ${countText(kernel.matched)}`;
  return [textRow(`${share} matches were checked for unreplicated flows. Narrow the search.`)];
}

function placeText({ flows, index }: FlowPage, unreplicated: number): string {
  const first = index * PAGE_FLOWS + 1;
  const range = `${countText(first)}–${countText(first + flows.length - 1)}`;
  const parts = [
    ...(flows.length > 0 ? [range] : []),
    ...(unreplicated > 0 ? [`${countText(unreplicated)} not replicated`] : []),
  ];
  return parts.join(', and ') || 'none';
}
