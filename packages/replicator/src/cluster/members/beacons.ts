import type { VrrpPriority } from '../../base/ports.ts';
import { Alarm, nextBeatMs } from '../../base/tasks.ts';
import { encodePeerMessage, type PeerMessage, PeerMessageKind } from '../calls/messages.ts';
import { isWitness } from '../log/cluster-state.ts';
import type { NodeContext } from '../log/node-context.ts';
import { beaconMs } from '../role/contact.ts';
import type { Peer } from '../role/state.ts';

export interface BeaconsOptions {
  readonly node: string;
  readonly group: string;
}

/** What a firewall reports of itself in one traffic group. */
export interface Beacon {
  readonly isMaster: boolean;
  readonly isEligible: boolean;
  /** It is the active node, and its flows reach the log. */
  readonly replicates: boolean;
  readonly priority: VrrpPriority | null;
  /** Of its `Sleep`. */
  readonly depth: number;
}

/**
 * Exchanges beacons with the other firewalls, on the connections that carry flows. They need no disk, so they are frequent enough for a
 * standby to notice a silent MASTER before keepalived does.
 */
export class Beacons {
  /** By member, as of its last beacon. */
  readonly peers = new Map<string, Peer>();
  /** Of the last beacon in which another firewall was MASTER. */
  otherMasterAtMs: number = Number.NEGATIVE_INFINITY;
  readonly #options: BeaconsOptions;
  readonly #context: NodeContext;
  readonly #own: () => Beacon;
  readonly #alarm: Alarm;

  constructor(options: BeaconsOptions, context: NodeContext, own: () => Beacon) {
    this.#options = options;
    this.#context = context;
    this.#own = own;
    this.#alarm = new Alarm(context.clock, () => this.send());
  }

  /** Sends one now, and then regularly. */
  send(): void {
    const { clock, consensus, state } = this.#context;
    this.#alarm.set(nextBeatMs(clock.nowMs(), beaconMs));
    const { isMaster, isEligible, replicates, priority, depth } = this.#own();
    const numbers = priority ? [priority.ready, priority.current, priority.weight] : [];
    const operations = Uint8Array.of(...[isMaster, isEligible, replicates].map(Number), ...numbers);
    const kind = PeerMessageKind.beacon;
    const bytes = encodePeerMessage({
      ...this.#options,
      kind,
      id: '',
      sequence: depth,
      operations,
    });
    for (const { id } of consensus.status().members) {
      if (id !== this.#options.node && !isWitness(state.member(id)))
        consensus.sendDirect(id, bytes);
    }
  }

  receive({ node, operations }: PeerMessage): void {
    const { clock, state } = this.#context;
    if (!state.member(node)) return;
    const [isMaster, isEligible, replicates, ready = 0, current = 0, weight] = operations;
    const atMs = clock.nowMs();
    if (isMaster === 1) this.otherMasterAtMs = atMs;
    const beforeMs = this.peers.get(node)?.replicatedAtMs ?? Number.NEGATIVE_INFINITY;
    this.peers.set(node, {
      atMs,
      isMaster: isMaster === 1,
      isEligible: isEligible === 1,
      replicatedAtMs: replicates === 1 ? atMs : beforeMs,
      priority: weight === undefined ? null : { ready, current, weight },
    });
  }

  /** Whether VRRP is about to take the VIPs from this MASTER, or has just given them to another firewall too. */
  isMoveExpected(): boolean {
    const nowMs = this.#context.clock.nowMs();
    const own = this.#own();
    const isRival = (peer: Peer): boolean => peer.isMaster || outranks(peer, own);
    return [...this.peers.values()].some((it) => nowMs - it.atMs < 3 * beaconMs && isRival(it));
  }

  stop(): void {
    this.#alarm.stop();
  }
}

function outranks(peer: Peer, own: Beacon): boolean {
  if (peer.priority === null || own.priority === null) return peer.isEligible && !own.isEligible;
  const trackDifference = Number(peer.isEligible) - Number(own.isEligible);
  return peer.priority.current + trackDifference * peer.priority.weight > own.priority.current;
}
