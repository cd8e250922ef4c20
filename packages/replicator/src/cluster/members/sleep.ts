import type { NodeContext } from '../log/node-context.ts';
import { beaconMs } from '../role/contact.ts';

/** The numbers are in the beacons. `quiet`: this node has no reason to be awake. */
const Depth = { awake: 0, quiet: 1, asleep: 2 } as const;
const quietMs = 3_000;
const slowFactor = 20;
/** A beacon that is so late wakes the cluster. That costs little, so it need not be a failure. */
const lateMs = 30;

export interface SleepDependencies extends Pick<NodeContext, 'clock' | 'consensus'> {
  /** Whether it is ready, and no VIP depends on an election. */
  readonly isSteady: () => boolean;
  /** The other members must get `depth` at once. */
  readonly onChange: () => void;
}

/**
 * Slows Raft's timers while no standby depends on the log for its flows. The beacons then detect a failure, and so do VRRP and closed connections. The followers fall
 * asleep first, and one node that wakes up wakes all. A witness reports no depth, and keeps the cluster awake.
 */
export class Sleep {
  depth: number = Depth.awake;
  readonly #node: string;
  readonly #dependencies: SleepDependencies;
  readonly #peers = new Map<string, { readonly depth: number; readonly atMs: number }>();
  #wokenAtMs: number;
  #cancel: (() => void) | null = null;

  constructor(node: string, dependencies: SleepDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
    this.#wokenAtMs = dependencies.clock.nowMs();
  }

  get isAsleep(): boolean {
    return this.depth === Depth.asleep;
  }

  readonly wake = (): void => {
    this.#wokenAtMs = this.#dependencies.clock.nowMs();
    this.stop();
    this.#setDepth(Depth.awake);
  };

  onBeacon(member: string, depth: number): void {
    const { clock, consensus, isSteady } = this.#dependencies;
    const nowMs = clock.nowMs();
    this.#peers.set(member, { depth, atMs: nowMs });
    if (nowMs - this.#wokenAtMs < quietMs) return;
    const { members, quorum, role } = consensus.status();
    const peers = members
      .filter(({ id }) => id !== this.#node)
      .map(({ id }) => this.#peers.get(id));
    const lateAtMs =
      Math.min(...peers.map((it) => it?.atMs ?? -Infinity), nowMs) + beaconMs + lateMs;
    if (!quorum || lateAtMs <= nowMs || !isSteady()) {
      this.wake();
      return;
    }
    this.stop();
    this.#cancel = clock.setTimer(Math.ceil(lateAtMs - nowMs), this.wake);
    const needed = role === 'leader' ? Depth.asleep : Depth.quiet;
    this.#setDepth(peers.every((it) => it!.depth >= needed) ? Depth.asleep : Depth.quiet);
  }

  stop(): void {
    this.#cancel?.();
  }

  #setDepth(depth: number): void {
    if (depth === this.depth) return;
    this.depth = depth;
    this.#dependencies.consensus.slowDown(this.isAsleep ? slowFactor : 1);
    this.#dependencies.onChange();
  }
}
