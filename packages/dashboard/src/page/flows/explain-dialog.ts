import type { Explanation, Health } from '@raftwall/admin-api/client';
import { byId } from '../common/dom.ts';
import { Place } from '../common/place.ts';
import { Feed } from '../live/feed.ts';
import type { PanelContext } from '../live/session.ts';
import { explanationView } from './explain-view.ts';

const AGE_MS_MAX = 10_000;

/** Explains a flow on request. It never polls, because each request dumps the active kernel's table. */
export class ExplainDialog {
  readonly #dialog = byId('explain', HTMLDialogElement);
  readonly #feed: Feed<Explanation>;
  #key = '';
  /** Of the cluster, when the explanation was requested. */
  #basis = '';

  /** @param health returns the newest verdict */
  constructor({ client, signal, freshness }: PanelContext, health: () => Health | undefined) {
    const holder = byId('explanation', HTMLElement);
    const content = new Place(holder, (it: Explanation | null) => (it ? explanationView(it) : []));
    this.#feed = new Feed<Explanation>(
      {
        intervalMs: Number.POSITIVE_INFINITY,
        isPaused: () => !this.isOpen,
        read: () => {
          this.#basis = basisOf(health());
          return client.explain({ key: this.#key });
        },
        show: (explanation) => content.show(explanation),
      },
      signal,
    );
    freshness.watch(this.#feed, {
      holder,
      note: byId('explanation-note', HTMLElement),
      action: 'check',
      ageMsMax: AGE_MS_MAX,
      isOutdated: () => this.#basis !== basisOf(health()),
    });
    byId('explain-again', HTMLButtonElement).addEventListener('click', () => this.#feed.reset());
  }

  get isOpen(): boolean {
    return this.#dialog.open;
  }

  open(key: string): void {
    this.#key = key;
    this.#dialog.showModal();
    this.#feed.reset();
  }
}

/** The parts of the verdict that every explanation depends on. */
function basisOf(health: Health | undefined): string {
  return JSON.stringify([health?.carriers, health?.standbys, health?.replicatedFlowsSafe]);
}
