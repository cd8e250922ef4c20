// Where `keepalived-update` puts a member among the priorities that the other firewalls have now.
import type { PriorityBand } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import { decided, keptReady, type Placer, placeInBand } from './placement.ts';
import {
  fits,
  hasWeights,
  type Placement,
  PRIORITY_MAX,
  placeAmong,
  type Rank,
  range,
  type Standing,
  WEIGHT_MAX,
  weightFor,
} from './priorities.ts';
import type { UnitReading } from './unit-reading.ts';

/** Another firewall in one traffic group, as `status` shows it. */
export interface Peer {
  readonly id: string;
  readonly isReady: boolean;
  readonly isActive: boolean;
  /** Undefined if it is unknown. */
  readonly placement: Placement | undefined;
}

type PeerRank = Rank & Placement & Pick<Peer, 'isActive'>;

export function placeMember(peersOf: (group: string) => readonly Peer[]): Placer {
  return (reading, band, id) => {
    const peers = peersOf(reading.group.name);
    const placement = new Realignment(reading, band, id, peers).placement();
    requireHarmless(reading, placement, peers);
    const stored = band?.ranks?.find((it) => it.id === id);
    if (band === undefined || stored?.ready !== placement.ready) {
      return decided(reading, placement, band, id);
    }
    return { ...placement, band: { ...band, weight: placement.weight } };
  };
}

/** A repeated setup keeps the priorities of a file that has the track file. With a new `nopreempt`, all take the first firewall's. */
export const placeAgain: Placer = (reading, band, id) => {
  const { weight, scriptWeight, standing, unit } = reading;
  if (weight === 0 || scriptWeight === 0 || band === undefined) {
    return placeMember(() => [])(reading, band, id);
  }
  const equal = unit.instances.some((it) => it.nopreempt) ? band.ranks?.[0]?.ready : undefined;
  return { ready: equal ?? standing.before, weight, band };
};

/** A MASTER that lowers its priority may lose the VIPs. */
function requireHarmless(reading: UnitReading, { ready }: Placement, peers: readonly Peer[]): void {
  if (!reading.isMaster || ready >= Math.min(PRIORITY_MAX, reading.standing.before)) return;
  const rival = peers.find((it) => !it.isReady && (it.placement?.ready ?? PRIORITY_MAX) > ready);
  if (rival === undefined) return;
  throw new CommandError(
    `the priority has to go down to ${ready}, so ${rival.id} could take the VIPs, but it is not ready`,
    'Nothing was changed. Check raftwall status, and try again when all firewalls are ready.',
  );
}

class Realignment {
  readonly #reading: UnitReading;
  readonly #band: PriorityBand | undefined;
  readonly #stored: Rank | undefined;
  readonly #peers: readonly PeerRank[];
  /** The largest usable weight in the cluster, so that all firewalls arrive at the same. */
  readonly #weight: number;
  /** The peers that this firewall adapts to. The others adapt in their turn. */
  readonly #anchors: readonly PeerRank[];

  constructor(
    reading: UnitReading,
    band: PriorityBand | undefined,
    id: string,
    peers: readonly Peer[],
  ) {
    const own = reading.standing;
    this.#reading = reading;
    this.#band = band;
    this.#stored = band?.ranks?.find((it) => it.id === id);
    // `status` does not show their checks, which are most likely the same as here.
    this.#peers = peers.flatMap(({ placement, isActive }) =>
      placement === undefined || placement.weight <= 0
        ? []
        : {
            ...own,
            ...placement,
            before: placement.ready,
            isOwner: false,
            preempts: true,
            isActive,
          },
    );
    const weights = [...this.#peers, { ready: own.before, weight: reading.weight }]
      .filter(({ ready, weight }) => Math.min(ready, PRIORITY_MAX) - weight > 1)
      .map(({ weight }) => weight);
    const isStoredInUse = this.#peers.length === 0 && !this.#isIntact;
    this.#weight =
      Math.max(0, ...weights, isStoredInUse ? (band?.weight ?? 0) : 0) ||
      weightFor(own, keptReady(own));
    const settled = this.#peers.filter(({ weight }) => weight === this.#weight);
    const isLeading = reading.isMaster && reading.weight === this.#weight;
    const leaders = settled.filter((it) => it.isActive || it.ready > own.before);
    if (reading.weight !== this.#weight) this.#anchors = settled;
    else this.#anchors = isLeading ? [] : leaders;
  }

  placement(): Placement {
    const own = this.#reading.standing;
    const placement = this.#uncapped() ?? this.#restored() ?? this.#aligned(own);
    if (placement !== null) return placement;
    const others = this.#peers.map(({ ready }) => ready).join(', ') || 'unknown';
    throw this.#reading.refusal(
      `gives a ready firewall ${own.before}, and no weight lets readiness decide without changing which firewall gets the VIPs. The other firewalls' are ${others}. Update those with a higher priority first, or choose closer priorities around 100`,
    );
  }

  /** Whether the priority is still the one that the setup gave this firewall. */
  get #isIntact(): boolean {
    return this.#reading.weight > 0 && this.#stored?.ready === this.#reading.standing.before;
  }

  /** Release 0.2.0 added both weights even where that hid the operator's checks above 254. Every firewall gives them up. */
  #uncapped(): Placement | null {
    const { standing: own, plain, scriptWeight } = this.#reading;
    const band = this.#band;
    if (band === undefined || band.ranks !== undefined || scriptWeight <= 0) return null;
    const top = band.priority + own.bonus + 2 * band.weight;
    if (!hasWeights(own) || (top <= PRIORITY_MAX && own.fileWeights.length === 0)) return null;
    const placement = { ready: plain, weight: this.#weight };
    return fits(own, placement, []) ? placement : null;
  }

  /** The priority that a file had before it lost raftwall's lines, got them with another weight, or got its old `priority` line back. */
  #restored(): Placement | null {
    const { standing: own, plain, scriptWeight, isMaster } = this.#reading;
    const [weight, stored, band] = [this.#weight, this.#stored, this.#band];
    const hidesChecks =
      hasWeights(own) && own.before > Math.max(PRIORITY_MAX, stored?.ready ?? own.before);
    if (this.#reading.weight === weight && scriptWeight !== 0 && !hidesChecks) return null;
    const isFit = (ready: number): boolean => fits(own, { ready, weight }, this.#anchors);
    const readies: number[] = [];
    if (stored !== undefined && [stored.before, stored.ready - weight].includes(plain)) {
      readies.push(stored.ready);
    }
    if (band?.weight === weight && band.ranks === undefined) {
      const isInBand = Math.abs(plain - own.bonus - band.priority) < weight;
      const isOriginal = this.#reading.weight === 0 && scriptWeight === 0;
      if (isOriginal && (!isInBand || plain - own.bonus > band.priority)) {
        readies.push(placeInBand(this.#reading, band).ready);
      } else readies.push(plain + 2 * weight);
    }
    if (this.#reading.weight === 0 && scriptWeight < 0) readies.push(plain + weight);
    const top = isMaster ? PRIORITY_MAX : Math.max(...this.#anchors.map(({ ready }) => ready));
    if (!isFit(own.before) && plain + 2 * weight <= top) readies.push(plain + 2 * weight);
    const ready = readies.find(isFit);
    return ready === undefined ? null : { ready, weight };
  }

  /** The MASTER chooses a weight for all. A standby moves its own priority if it can, because the MASTER has had its turn. */
  #aligned(own: Standing): Placement | null {
    const [weight, kept] = [this.#weight, keptReady(own)];
    const active = this.#peers.find(({ isActive }) => isActive);
    if (!own.preempts && active !== undefined) {
      const equal = { ready: active.ready, weight };
      if (fits(own, equal, this.#anchors)) return equal;
    }
    const preempting = { ...own, preempts: true };
    const moved = placeAmong(preempting, weight, [kept], this.#peers, this.#anchors);
    if (!this.#reading.isMaster) return moved ?? this.#widened(preempting) ?? this.#alone(own);
    // A peer with the wrong weight has a wrong priority too, and restores it.
    const far = this.#peers.filter(
      (it) => it.weight === weight && !fits(own, { ready: kept, weight }, [it]),
    );
    const canFollow = far.length === 0 || (far.length === 1 && !hasWeights(own));
    if (moved !== null && canFollow && far.every((it) => this.#canMove(it, moved))) return moved;
    return this.#widened(preempting) ?? this.#alone(own) ?? moved;
  }

  #canMove(peer: PeerRank, { ready, weight }: Placement): boolean {
    const own = this.#reading.standing;
    const others = [{ ...peer, before: ready, ready }, ...this.#peers.filter((it) => it !== peer)];
    return placeAmong({ ...own, ...peer }, weight, [peer.ready], others) !== null;
  }

  /** The smallest weight with which all keep their priorities, or else all but this firewall. */
  #widened(own: Standing): Placement | null {
    const ready = keptReady(own);
    const weights = range(this.#weight, WEIGHT_MAX).filter((weight) =>
      this.#peers.every((it) => fits({ ...own, isLead: false }, { ...it, weight }, this.#peers)),
    );
    const weight = weights.find((it) => fits(own, { ready, weight: it }, this.#peers));
    if (weight !== undefined) return { ready, weight };
    const widest = weights.at(-1);
    return widest === undefined ? null : placeAmong(own, widest, [ready], this.#peers);
  }

  /** Without weighted checks, the highest firewall keeps its priority, and leaves the others as much space as it can. */
  #alone(own: Standing): Placement | null {
    const ready = keptReady(own);
    const placement = { ready, weight: Math.max(this.#weight, weightFor(own, ready)) };
    const isHighest = this.#peers.every((it) => it.ready <= own.before);
    return isHighest && !hasWeights(own) && fits(own, placement, []) ? placement : null;
  }
}
