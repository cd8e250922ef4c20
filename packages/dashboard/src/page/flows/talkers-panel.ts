import type { ClientFlowPage, FlowQuery } from '@raftwall/admin-api/client';
import { byId } from '../common/dom.ts';
import { pluralText } from '../common/format.ts';
import { Place } from '../common/place.ts';
import { Feed } from '../live/feed.ts';
import type { PanelContext } from '../live/session.ts';
import { talkerLists } from './flow-view.ts';
import { topTalkers } from './top-talkers.ts';

/** So many flows are counted, of however many there are. */
const SAMPLE_FLOWS = 1000;
const INTERVAL_MS = 10_000;
const AGE_MS_MAX = 20_000;
const TALKERS = 5;

interface TalkersOptions {
  readonly query: () => FlowQuery | null;
  readonly isPaused: () => boolean;
}

/** The addresses and services that have the most of the matching replicated flows. */
export class TalkersPanel {
  readonly feed: Feed<ClientFlowPage>;
  readonly #holder = byId('talkers', HTMLElement);
  readonly #lists = new Place(this.#holder, (sample: ClientFlowPage | null) =>
    sample === null ? [] : talkerLists(topTalkers(sample.flows, TALKERS)),
  );
  readonly #size = byId('talkers-sample', HTMLElement);

  constructor({ client, signal, freshness }: PanelContext, { query, isPaused }: TalkersOptions) {
    this.feed = new Feed<ClientFlowPage>(
      {
        intervalMs: INTERVAL_MS,
        isPaused,
        read: () => client.flowPage({ ...query(), limit: SAMPLE_FLOWS, consistency: 'local' }),
        show: (sample) => this.#show(sample),
      },
      signal,
    );
    freshness.watch(this.feed, {
      holder: this.#holder,
      note: byId('talkers-note', HTMLElement),
      action: 'count the flows',
      ageMsMax: AGE_MS_MAX,
    });
  }

  #show(sample: ClientFlowPage | null): void {
    this.#lists.show(sample);
    this.#size.textContent = sample === null ? '' : sizeText(sample);
  }
}

function sizeText({ flows, next }: ClientFlowPage): string {
  return `${next === null ? 'of' : 'of the first'} ${pluralText(flows.length, 'flow')}`;
}
