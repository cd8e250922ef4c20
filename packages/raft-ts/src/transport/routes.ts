import type { NodeId } from '../core/types.ts';
import { type Address, formatAddress } from './address.ts';
import type { TransportContext } from './context.ts';
import { encodeFlat } from './flat-codec.ts';
import { FrameType } from './frame.ts';
import { Route, type RouteOwner } from './route.ts';

/** One of the links to a peer. */
export interface LinkStatus {
  /** `host:port`. */
  readonly address: string;
  /** `down`: it has answered no probe for the idle timeout. */
  readonly state: 'in-use' | 'spare' | 'down';
}

/** A link has failed when another one has answered so many later probes. A process that stalls delays all links alike. */
const lagRounds = 2;

/** The links to one peer, in the order of preference. All stay connected, so a change needs no handshake. */
export class Routes {
  all: readonly Route[];
  inUse: Route;
  readonly #context: TransportContext;
  readonly #peer: NodeId;
  readonly #owner: RouteOwner = {
    isInUse: (route) => route === this.inUse,
    onChange: (route) => this.#onChange(route),
  };
  #round = 0;
  /** The probe round since which every link has had time to connect. */
  #changedAt = 0;

  constructor(context: TransportContext, peer: NodeId, address: Address) {
    this.#context = context;
    this.#peer = peer;
    this.inUse = new Route(context, peer, address, this.#owner);
    this.all = [this.inUse];
  }

  /** Empty if there is only one link. */
  get status(): readonly LinkStatus[] {
    const { idleTimeoutMs, linkProbeMs } = this.#context.limits;
    const since = this.#round - idleTimeoutMs / linkProbeMs;
    const isNew = this.inUse.isReady && this.#changedAt > since;
    return (this.all.length > 1 ? this.all : []).map((route) => {
      const works = route.answered > since || isNew;
      return {
        address: route.address,
        state: !works ? 'down' : route === this.inUse ? 'in-use' : 'spare',
      };
    });
  }

  setBackups(backups: readonly Address[]): void {
    const before = this.all;
    const all = [before[0]!];
    for (const address of backups) {
      const isIt = (route: Route): boolean => route.address === formatAddress(address);
      if (!all.some(isIt))
        all.push(before.find(isIt) ?? new Route(this.#context, this.#peer, address, this.#owner));
    }
    if (all.some((it) => !before.includes(it))) this.#changedAt = this.#round;
    this.all = all;
    if (!all.includes(this.inUse)) this.#use(all[0]!);
    for (const lane of before.flatMap((it) => (all.includes(it) ? [] : it.lanes))) lane.close();
  }

  /** Sends the peer this member's own backup addresses. */
  announce(): void {
    for (const { control } of this.all)
      control.sendFrame(FrameType.addresses, encodeFlat(this.#context.ownBackups()));
  }

  /** Every `linkProbeMs`. The links are compared before the next probe, when all have had the same time to answer. */
  probe(): void {
    if (this.all.length === 1) return;
    this.#choose();
    this.#round += 1;
    if (!this.inUse.isReady) this.#changedAt = this.#round;
    for (const route of this.all) route.probe(this.#round);
  }

  #onChange(route: Route): void {
    if (!this.all.includes(route)) return;
    if (route.control.hello !== null) this.announce();
    if (route === this.inUse) this.#context.onPeersChanged();
  }

  #choose(): void {
    const { linkStableMs, linkProbeMs } = this.#context.limits;
    const ready = this.all.filter(({ isReady }) => isReady);
    const newest = Math.max(...ready.map(({ answered }) => answered));
    const working = ready.filter(({ answered }) => answered > newest - lagRounds);
    if (working.length === 0) return;
    for (const route of this.all) if (!working.includes(route)) route.failedAt = this.#round;
    const before = this.inUse;
    const isStable = (it: Route): boolean =>
      it === before || this.#round - it.failedAt >= linkStableMs / linkProbeMs;
    const best = working.find(isStable) ?? working[0]!;
    if (best === before) return;
    this.#use(best);
    // Reconnect the failed link to discard its queued messages, which would be stale when they arrive.
    if (!working.includes(before)) for (const lane of before.lanes) lane.redial();
  }

  #use(route: Route): void {
    this.inUse = route;
    if (route.control.isReady) this.#context.contacts.onConnected(this.#peer);
    this.#context.onPeersChanged();
  }
}
