import { Random } from 'raft-ts/testing';
import { Layout, type OtherFirewall } from '../../src/health/path-checks/layout.ts';
import { targetsOf } from '../../src/health/path-checks/link-targets.ts';
import type { PlannedLink } from '../../src/health/path-checks/messages.ts';
import { NeighborChecks } from '../../src/health/path-checks/neighbor-checks.ts';
import type { NeighborWatch } from '../../src/health/path-checks/neighbor-watch.ts';
import type { Link, Probe, Reply } from '../../src/health/path-checks/network.ts';
import { ProbeBudget } from '../../src/health/path-checks/probe-budget.ts';

/** Network N is 10.0.N.0/24. The firewalls have .1 and up, the VIP is .100, the gateways .200 and up, and the hosts .10 and up. */
export interface LinkPlan {
  readonly gateways?: number;
  readonly hosts?: number;
  /** Default: one of its own. */
  readonly port?: string;
  readonly hasOnlyVip?: boolean;
  readonly sharesMac?: boolean;
}

export interface LinkSitePlan {
  readonly seed?: number;
  readonly firewalls?: number;
  /** The MASTER forwards packets. */
  readonly isBusy?: boolean;
  readonly links: readonly LinkPlan[];
}

/** What happens to the frames of all firewalls alike. */
export interface Weather {
  /** Of each frame, so of a request and of its reply. */
  loss: number;
  /** Until a neighbor's reply arrives, and how much of that is chance. */
  delayMs: number;
  jitter: number;
  /** The switch passes nothing. */
  isOut: boolean;
  /** The addresses that are down or asleep. */
  readonly silent: Set<string>;
}

export class LinkFirewall {
  readonly id: string;
  readonly links: readonly Link[];
  /** The interfaces whose port passes nothing, and those that reach no other firewall. */
  readonly dead = new Set<string>();
  readonly isolated = new Set<string>();
  /** Of its frames alone. */
  loss = 0;
  inbox: { readonly atMs: number; readonly reply: Reply }[] = [];
  dueAtMs = 0;
  layout!: Layout;
  checks!: NeighborChecks;

  constructor(number: number, plans: readonly LinkPlan[]) {
    this.id = `fw${number}`;
    this.links = plans.map(({ port, hasOnlyVip, sharesMac }, at): Link => {
      const hosts = [...(hasOnlyVip ? [] : [number]), ...(number === 1 ? [100] : [])];
      const mac = sharesMac ? `shared ${at}` : `${this.id} ${port ?? at}`;
      return {
        name: `net${at}`,
        port: port ?? `net${at}`,
        hasNeighbors: true,
        isTunnel: false,
        isUp: true,
        addresses: hosts.map((it) => `10.0.${at}.${it}/24`),
        macs: new Map(hosts.map((it) => [`10.0.${at}.${it}`, mac])),
      };
    });
  }
}

function isFailed(watch: NeighborWatch): boolean {
  return watch.silence.isFailed && !watch.isSpare;
}

/** The real probes of several firewalls, without the rest of their daemons, so that a year takes minutes. fw1 is the MASTER. */
export class LinkSite {
  readonly random: Random;
  readonly firewalls: readonly LinkFirewall[];
  readonly weather: Weather = { loss: 0, delayMs: 0.2, jitter: 0, isOut: false, silent: new Set() };
  /** Each failure so far, as `fw1 net0`, with its time. */
  readonly failures = new Map<string, number>();
  onProbe: (firewall: LinkFirewall, probe: Probe) => void = () => {};
  nowMs = 0;
  readonly #owners = new Map<string, LinkFirewall>();

  constructor({ seed = 1, firewalls = 2, isBusy = false, links }: LinkSitePlan) {
    this.random = new Random(seed);
    this.firewalls = Array.from({ length: firewalls }, (_, at) => new LinkFirewall(at + 1, links));
    const vips = links.map((_, at) => `10.0.${at}.100`);
    const plan = links.map(({ gateways = 0, hosts = 0 }, at): PlannedLink => {
      const addresses = (count: number, first: number): string[] =>
        Array.from({ length: count }, (_, offset) => `10.0.${at}.${first + offset}`);
      const identity = { name: `net${at}`, networks: [`10.0.${at}.0/24`], vips: [vips[at]!] };
      return { ...identity, gateways: addresses(gateways, 200), hosts: addresses(hosts, 10) };
    });
    const described = this.firewalls.map((it): OtherFirewall => {
      const macs = new Map(it.links.flatMap((link) => [...link.macs]));
      const addresses = [...macs.keys()].filter((address) => !vips.includes(address));
      for (const address of addresses) this.#owners.set(address, it);
      return { id: it.id, addresses, macs };
    });
    for (const it of this.firewalls) {
      const others = described.filter(({ id }) => id !== it.id);
      this.#start(it, { others, vips, plan });
      it.checks.setBusy(isBusy && it.layout.isMaster);
    }
  }

  /** @param isDone ends the run early */
  run(forMs: number, isDone: () => boolean = () => false): void {
    const endMs = this.nowMs + forMs;
    while (!isDone()) {
      let next = this.firewalls[0]!;
      for (const it of this.firewalls) if (it.dueAtMs < next.dueAtMs) next = it;
      this.nowMs = Math.max(this.nowMs, Math.min(endMs, next.dueAtMs));
      if (next.dueAtMs > endMs) return;
      this.#advance(next);
    }
  }

  #start(
    firewall: LinkFirewall,
    site: { others: OtherFirewall[]; vips: string[]; plan: PlannedLink[] },
  ): void {
    const { id: node, links } = firewall;
    const { others, vips, plan } = site;
    const layout = new Layout({
      ...{ node, links, others, vips, groupVips: new Set(vips), floating: [] },
      isMaster: node === 'fw1',
      canProbe: true,
      additions: {
        vips: new Map(),
        groupVips: [],
        routes: [],
        hasRules: false,
        hasBackupScript: false,
        isWhole: true,
      },
    });
    const network = {
      probe: (probe: Probe): void => this.#probe(firewall, probe),
      listen: (): void => {},
      replies: (): Reply[] => this.#receive(firewall),
    };
    const peers = others.map(({ id }) => id);
    const { neighbors } = targetsOf({ node, layout, plan, peers, ownGateways: [] });
    firewall.layout = layout;
    firewall.checks = new NeighborChecks({
      network,
      budget: new ProbeBudget(),
      groupCount: 1,
      isMoveExpected: () => false,
    });
    firewall.checks.setNeighbors(layout, neighbors, 0);
  }

  #advance(firewall: LinkFirewall): void {
    const { nowMs } = this;
    const { requests, evidence } = firewall.checks.advance(nowMs);
    firewall.dueAtMs = firewall.checks.dueAtMs(nowMs);
    for (const peer of this.firewalls) {
      const answers = evidence.get(peer.id);
      const isAsked = peer !== firewall && requests.length > 0;
      if (isAsked) peer.checks.onRequests(firewall.id, requests, peer.layout, nowMs);
      if (answers) peer.checks.onEvidence(firewall.id, answers, nowMs);
      if (isAsked || answers) peer.dueAtMs = Math.min(peer.dueAtMs, peer.checks.dueAtMs(nowMs));
    }
    for (const link of firewall.checks.links.values()) {
      const place = link.some(isFailed) ? `${firewall.id} ${link.link.name}` : null;
      if (place !== null && !this.failures.has(place)) this.failures.set(place, nowMs);
    }
  }

  #receive(firewall: LinkFirewall): Reply[] {
    if (firewall.inbox.length === 0) return [];
    const arrived = firewall.inbox.filter((it) => it.atMs <= this.nowMs);
    firewall.inbox = firewall.inbox.filter((it) => it.atMs > this.nowMs);
    return arrived.map((it) => it.reply);
  }

  #probe(from: LinkFirewall, probe: Probe): void {
    const { link, address } = probe;
    const { weather, random, nowMs } = this;
    const passes = (port: LinkFirewall): boolean =>
      !weather.isOut && !port.dead.has(link) && !(port.loss > 0 && random.chance(port.loss));
    const reaches = (other: LinkFirewall): boolean =>
      other !== from && passes(other) && !(from.isolated.has(link) || other.isolated.has(link));
    const survives = (): boolean => weather.loss === 0 || !random.chance(weather.loss);
    this.onProbe(from, probe);
    if (!passes(from)) return;
    for (const other of probe.mac === null ? this.firewalls : []) {
      if (reaches(other) && survives())
        other.inbox.push({ atMs: nowMs, reply: { link, address, mac: null } });
    }
    const owner = this.#owners.get(address);
    const isThere = owner ? reaches(owner) : !weather.silent.has(address);
    if (!isThere || !survives() || !survives()) return;
    const mac = owner?.layout.links.get(link)?.macs.get(address) ?? address;
    const delayMs = weather.delayMs * (1 - weather.jitter * random.next());
    from.inbox.push({ atMs: nowMs + delayMs, reply: { link, address, mac } });
  }
}
