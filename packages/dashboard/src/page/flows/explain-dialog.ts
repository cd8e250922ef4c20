import type { AdminClient, FlowQuery } from '@raftwall/admin-api/client';
import { byId, element } from '../common/dom.ts';
import { errorText } from '../common/format.ts';
import { explanationView } from './explain-view.ts';

/** Explains flows on request. It never polls, because each request dumps the active kernel's table. */
export class ExplainDialog {
  readonly #client: AdminClient;
  readonly #dialog = byId('explain', HTMLDialogElement);
  readonly #body = byId('explanation', HTMLElement);
  #requests = 0;

  constructor(client: AdminClient) {
    this.#client = client;
  }

  get isOpen(): boolean {
    return this.#dialog.open;
  }

  async open(query: FlowQuery): Promise<void> {
    this.#requests += 1;
    const request = this.#requests;
    this.#body.replaceChildren(element('p', { class: 'quiet' }, 'Checking the firewalls…'));
    this.#dialog.showModal();
    const content = await this.#client.explain(query).then(explanationView, failureView);
    if (request === this.#requests) this.#body.replaceChildren(...content);
  }
}

function failureView(error: unknown): HTMLElement[] {
  return [element('p', { class: 'fault' }, `Could not check: ${errorText(error)}`)];
}
