import type { HealthProblem, MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import { badge, element, sign } from '../common/dom.ts';
import { countText, lastContactText, pluralText, shortListText } from '../common/format.ts';
import { worstTone } from '../common/member-problems.ts';
import { Place } from '../common/place.ts';
import { memberState } from './member-state.ts';
import { networkList } from './networks.ts';

const ADDRESSES_MAX = 4;
/** The verdict lists all of them. */
const PROBLEMS_MAX = 2;

interface CardModel {
  readonly member: MemberStatus;
  readonly status: NodeStatus;
}

/** One firewall: its part in the traffic, and its networks. */
export class FirewallCard {
  readonly element = element('section', { class: 'card' });
  readonly #content = new Place(this.element, cardContent);

  show(member: MemberStatus, status: NodeStatus): void {
    const { tone, text } = memberState(member, status);
    Object.assign(this.element.dataset, { firewall: member.id, state: text, tone });
    this.#content.show({ member, status });
  }
}

function cardContent(model: CardModel): HTMLElement[] {
  const { member, status } = model;
  const { id, reachable, paths } = member;
  const { tone, text, problems = [] } = memberState(member, status);
  const head = element('div', { class: 'card-head' }, element('h2', {}, id), badge(tone, text));
  const facts = reachable ? factsOf(model) : [lastContactText(member.lastContactMs)];
  const networks = paths?.interfaces.length ? networkList(id, paths) : uncheckedNetworks(model);
  return [
    head,
    element('p', { class: 'quiet card-facts' }, facts.join(' · ')),
    ...problems.slice(0, PROBLEMS_MAX).map(problemLine),
    ...networks,
  ];
}

function problemLine(problem: HealthProblem): HTMLElement {
  return element('p', { class: 'note' }, sign(worstTone([problem])), ' ', problem.message);
}

function factsOf({ member, status }: CardModel): string[] {
  const { id, vrrp, traffic, version } = member;
  const facts = Object.entries(vrrp).map(([group, state]) =>
    status.groups.length > 1 ? `${group}: ${state}` : state,
  );
  if (traffic?.forwards) facts.push(`${countText(traffic.packetsPerSecond)} packets/s`);
  if (traffic?.forwards && status.routed) facts.push(pluralText(traffic.tcpFlows, 'TCP flow'));
  if (status.steering) {
    const share = status.steering.owners.find((it) => it.id === id)?.share ?? 0;
    facts.push(`steering share ${Math.round(100 * share)} %`);
  }
  if (version && version !== status.version) facts.push(`release ${version}`);
  if (id === status.node) facts.push('serves this page');
  return facts;
}

function uncheckedNetworks(model: CardModel): HTMLElement[] {
  const { addresses } = model.member;
  const note = element('p', { class: 'note' }, whyUnchecked(model));
  if (addresses.length === 0) return [note];
  return [
    note,
    element('p', { class: 'quiet' }, `Addresses: ${shortListText(addresses, ADDRESSES_MAX)}`),
  ];
}

function whyUnchecked({ member, status }: CardModel): string {
  if (!member.reachable) return 'The state of its networks is unknown.';
  if (status.witness) return "A witness receives no network checks. Open a firewall's dashboard.";
  if (member.paths) return 'The active firewall has not named any network to check.';
  return 'No network checks are reported. See cluster.pathChecks.';
}
