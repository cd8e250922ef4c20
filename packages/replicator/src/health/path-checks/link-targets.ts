import type { Compared } from './findings.ts';
import type { Layout } from './layout.ts';
import type { LinkNeighbors } from './link-watch.ts';
import type { PlannedLink, ProbeRequest } from './messages.ts';
import type { Counterpart, OwnGateway } from './route-comparison.ts';

/** The active node's plan, in terms of this firewall's interfaces. */
export interface LinkTargets {
  /** By the active node's name, in the order of its plan. */
  readonly counterparts: ReadonlyMap<string, Counterpart>;
  /** By this firewall's name. */
  readonly neighbors: ReadonlyMap<string, LinkNeighbors>;
  /** The interfaces on which nothing is probed. */
  readonly untested: readonly Compared[];
}

export const noTargets: LinkTargets = {
  counterparts: new Map(),
  neighbors: new Map(),
  untested: [],
};

export interface TargetInputs {
  readonly node: string;
  readonly layout: Layout;
  readonly plan: readonly PlannedLink[];
  /** The other firewalls that take part. Without one, no probe could decide anything. */
  readonly peers: readonly string[];
  readonly ownGateways: readonly OwnGateway[];
}

export function targetsOf({ node, layout, plan, peers, ownGateways }: TargetInputs): LinkTargets {
  const counterparts = new Map<string, Counterpart>();
  const neighbors = new Map<string, LinkNeighbors>();
  const untested: Compared[] = [];
  for (const planned of plan) {
    const link = layout.counterpartOf(planned);
    counterparts.set(planned.name, { planned, link });
    if (link === undefined || peers.length === 0) {
      const { name } = link ?? planned;
      const why = link
        ? 'no other firewall reports checks to compare with'
        : 'it does not exist there';
      const message = `${name} of ${node} is untested: ${why}`;
      untested.push({
        state: 'untested',
        subject: 'interface',
        interface: name,
        network: null,
        message,
        worksOn: new Map(),
      });
      continue;
    }
    const gateways = new Map(planned.gateways.map((it) => [it, it]));
    for (const { address, reference } of ownGateways.filter((it) => it.link === link.name)) {
      gateways.delete(reference);
      gateways.set(address, reference);
    }
    // The active node may name this firewall before it has learned its addresses.
    const hosts = planned.hosts.filter((it) => !link.ownAddresses.includes(it));
    const firewalls = link.firewalls.filter(({ id }) => peers.includes(id)).map((it) => it.address);
    neighbors.set(link.name, { gateways, hosts, firewalls });
  }
  return { counterparts, neighbors, untested };
}

/** Where this firewall has another gateway than the suspect one, it answers for its own. */
export function withOwnGateways(
  requests: readonly ProbeRequest[],
  gateways: readonly OwnGateway[],
): ProbeRequest[] {
  const own = new Map(gateways.map(({ reference, address }) => [reference, address]));
  return requests.map((request) => ({
    ...request,
    neighbors: request.neighbors.map((it) => own.get(it) ?? it),
  }));
}
