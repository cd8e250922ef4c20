import type { Compared } from './findings.ts';
import type { Layout, LocalLink } from './layout.ts';
import { NeighborWatch, type Target } from './neighbor-watch.ts';
import { missMs } from './pace.ts';

/** After so many misses for all firewalls, the hosts have left the network. */
const goneRounds = 8;

export interface LinkNeighbors {
  /** By this firewall's gateway: the one that the active node has in its place. */
  readonly gateways: ReadonlyMap<string, string>;
  readonly hosts: readonly string[];
  readonly firewalls: readonly string[];
}

/** The neighbors on one interface, and what their replies show. */
export class LinkWatch {
  link: LocalLink;
  /** By the gateway's address, or by kind. */
  watches = new Map<string, NeighborWatch>();
  /** Also those that this firewall must not probe. */
  neighbors: readonly string[] = [];
  /** When it last received another firewall's probe for one of them. */
  overheardAtMs: number = Number.NEGATIVE_INFINITY;
  /** It failed while this firewall was MASTER, and a standby must not probe there. */
  #failureAsMaster: Compared | null = null;

  constructor(link: LocalLink) {
    this.link = link;
  }

  get areHostsGone(): boolean {
    const silence = this.watches.get('hosts')?.silence;
    return silence?.isForAll === true && silence.misses >= goneRounds;
  }

  get isHeard(): boolean {
    return this.some((it) => it.isReplying);
  }

  some(isTrue: (watch: NeighborWatch) => boolean): boolean {
    for (const watch of this.watches.values()) if (isTrue(watch)) return true;
    return false;
  }

  setNeighbors(layout: Layout, link: LocalLink, wanted: LinkNeighbors, nowMs: number): void {
    const { gateways, hosts, firewalls } = wanted;
    const [before, failure] = [this.watches, this.#failure(layout.node)];
    const wasFailedAsMaster = this.some(isFailedAsMaster);
    this.link = link;
    this.neighbors = [...gateways.keys(), ...hosts, ...firewalls];
    this.watches = new Map();
    const add = (key: string, kind: NeighborWatch['kind'], addresses: readonly string[]): void => {
      const targets = addresses.flatMap((address): Target | [] => {
        const source = layout.sourceFor(link, address);
        return source ? { address, reference: gateways.get(address) ?? address, source } : [];
      });
      if (targets.length === 0) return;
      const watch = before.get(key) ?? new NeighborWatch(link.name, kind);
      watch.setTargets(targets, nowMs);
      watch.isSpare = kind === 'firewalls' && this.watches.size > 0;
      this.watches.set(key, watch);
    };
    for (const gateway of gateways.keys()) add(gateway, 'gateway', [gateway]);
    add('hosts', 'hosts', hosts);
    add('firewalls', 'firewalls', firewalls);
    if (this.some((it) => it.target.source.isMasters)) this.#failureAsMaster = null;
    else if (failure && wasFailedAsMaster)
      this.#failureAsMaster = { ...failure, worksOn: new Map() };
  }

  /** A spare watch waits until no other neighbor is left. */
  isWanted(watch: NeighborWatch): boolean {
    return !watch.isSpare || !this.some((it) => !it.isSpare && !it.silence.isForAll);
  }

  onOverheard(nowMs: number): void {
    this.overheardAtMs = nowMs;
    this.#failureAsMaster = null;
  }

  /** The next MASTER gets no reply either. */
  excuse(): void {
    this.#failureAsMaster = null;
  }

  /** null if the interface works. */
  finding(layout: Layout): Compared | null {
    const failure = this.#failure(layout.node) ?? this.#failureAsMaster;
    if (failure !== null || this.isHeard) return failure;
    const message = `${this.link.name} of ${layout.node} is untested: ${this.#whyUntested(layout)}`;
    return { ...this.#place, state: 'untested', message, worksOn: new Map() };
  }

  get #place(): Pick<Compared, 'subject' | 'interface' | 'network'> {
    return { subject: 'interface', interface: this.link.name, network: null };
  }

  #failure(node: string): Compared | null {
    const failed = [...this.watches.values()].find((it) => it.silence.isFailed && !it.isSpare);
    if (failed === undefined) return null;
    const { name, isUp } = this.link;
    const { address, source } = failed.target;
    const found = {
      ...this.#place,
      state: 'fails',
      worksOn: failed.silence.worksOn,
      // A reply is read at the end of its round.
      workedAtMs: failed.repliedAtMs - missMs,
    } as const;
    if (!isUp) return { ...found, message: `${name} of ${node} is down, or has no carrier` };
    if (failed.kind === 'gateway' && this.#hearsOthers(failed)) {
      const message = `${node} gets no reply from its gateway ${address} on ${name}, but another firewall reaches its gateway`;
      return { ...found, subject: 'gateway', message };
    }
    let evidence = `${address} replies to another firewall, but not to ${node}`;
    if (failed.kind === 'firewalls') evidence = `${address} does not reply to ${node} there`;
    if (source.isMasters)
      evidence = `${address} has stopped replying to ${node}, and its requests do not arrive`;
    return { ...found, message: `${name} of ${node} does not reach its network: ${evidence}` };
  }

  /** Whether another neighbor has replied since that one fell silent. */
  #hearsOthers(failed: NeighborWatch): boolean {
    return this.some((it) => it.isReplying && it.repliedAtMs > failed.silence.sinceMs);
  }

  #whyUntested({ canProbe }: Layout): string {
    const { macs, ownAddresses, hasSharedMac } = this.link;
    if (this.watches.size > 0) return 'no neighbor replies';
    if (!this.link.hasNeighbors) return 'it has no ARP or neighbor discovery';
    if (!canProbe) return 'raftwalld needs CAP_NET_RAW to send ARP requests';
    if (hasSharedMac) return 'another firewall has the same MAC address';
    if (macs.size === 0 || ownAddresses.length === 0) return 'it has no address of its own';
    return 'no neighbor is known in its own network';
  }
}

function isFailedAsMaster({ silence, target }: NeighborWatch): boolean {
  return silence.isFailed && target.source.isMasters;
}
