import type { NodeStatus } from '@raftwall/admin-api/client';
import { badge, byId, element } from '../common/dom.ts';
import { Place } from '../common/place.ts';
import { FirewallCard } from './firewall-card.ts';
import { memberState } from './member-state.ts';
import { survivalOf } from './survival.ts';
import { survivalCard } from './survival-card.ts';

/** The cards of the first screen. */
export class Overview {
  readonly #survival = new Place(byId('survival', HTMLElement), survivalCard);
  readonly #witnesses = new Place(byId('witnesses', HTMLElement), witnessLines);
  #cards = new Map<string, FirewallCard>();

  /** @param explain opens the flow with that key */
  constructor(explain: (key: string) => void) {
    byId('survival', HTMLElement).addEventListener('click', ({ target }) => {
      if (target instanceof HTMLButtonElement) explain(target.dataset['key']!);
    });
  }

  show(status: NodeStatus): void {
    const firewalls = status.members.filter(({ witness }) => !witness);
    this.#arrange(firewalls.map(({ id }) => id));
    for (const member of firewalls) this.#cards.get(member.id)!.show(member, status);
    byId('survival', HTMLElement).dataset['tone'] = survivalOf(status).tone;
    this.#survival.show(status);
    this.#witnesses.show(status);
  }

  #arrange(ids: readonly string[]): void {
    if (ids.join() === [...this.#cards.keys()].join()) return;
    this.#cards = new Map(ids.map((id) => [id, new FirewallCard()]));
    byId('firewalls', HTMLElement).replaceChildren(
      ...[...this.#cards.values()].map((it) => it.element),
    );
  }
}

function witnessLines(status: NodeStatus): HTMLElement[] {
  return status.members
    .filter(({ witness }) => witness)
    .map((member) => {
      const { tone, text } = memberState(member, status);
      return element('p', {}, 'Witness ', element('b', {}, member.id), ' ', badge(tone, text));
    });
}
