import { type FlowFields, FlowKeyProbe, type FlowRecord } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import { Tombstones } from '../capture/tombstones.ts';
import { packFlows, unpackFlows } from '../flows/packed-flows.ts';
import { readEvents, until } from '../until.ts';
import {
  askFirewalls,
  type GateDependencies,
  type GateOptions,
  longDeadlineMs,
} from './first-replies.ts';
import {
  encodePeerMessage,
  flowsPerMessageMax,
  type PeerMessage,
  PeerMessageKind,
} from './messages.ts';

export interface RestartsDependencies extends GateDependencies {
  /** Gives this kernel the flows in place of their tuples' earlier connections. @returns the other flows that had their NAT ports */
  readonly grant: (flows: readonly FlowRecord[]) => Promise<readonly FlowRecord[]>;
  /** Whether the kernel has the commits of the flow's group up to this index. */
  readonly hasFollowed: (flow: FlowFields, index: number) => boolean;
  /** Sends the flow's changes on at once. @returns whether the active node has them all, and has committed its own */
  readonly settle: (flow: FlowFields) => boolean;
}

/** What the firewalls have answered in one round. */
interface Round {
  /** The firewalls that have not finished their turns, with this one. */
  readonly awaited: Set<string>;
  readonly rivals: FlowRecord[];
  /** The newest log index that one of them has applied. */
  index: number;
}

/** One firewall's part of a round. */
interface Turn {
  readonly rivals: readonly FlowRecord[];
  /** Whether none of its waits has reached the deadline. */
  readonly isFinished: boolean;
}

/**
 * The first round takes the earlier connection's last changes to the active node, where they may overwrite the new one. The second
 * commits the new one after them. The third brings that commit into every kernel.
 */
const rounds = 3;
const lookMs = 1;
/** Further messages get no answer, and their rounds end at the deadline. */
const answeringMax = 256;

/**
 * Asymmetric paths: starts a TCP connection that reuses a tuple on all firewalls, while its SYN-ACK is held. Events, reports and commits
 * do not show which connection they are of. So none of the earlier one may be left when the new one's packets pass (ADR 16).
 */
export class Restarts {
  readonly #options: GateOptions;
  readonly #dependencies: RestartsDependencies;
  readonly #probe = new FlowKeyProbe();
  /** Tuples whose connection has no row yet, or has just lost it. */
  readonly #recent: Tombstones;
  readonly #rounds = new Map<string, Round>();
  #answering = 0;

  constructor(options: GateOptions, dependencies: RestartsDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#recent = new Tombstones(dependencies.clock);
  }

  /** A connection has the tuple, or had it until now. */
  note(flow: FlowFields): void {
    if (flow.protocol === Protocol.tcp) this.#recent.add(this.#probe.set(flow));
  }

  /** Call it once for each handshake. @returns whether an earlier connection had its tuple */
  isReused(flow: FlowFields): boolean {
    const probe = this.#probe.set(flow);
    const isReused = this.#recent.has(probe) || this.#dependencies.table.findProbe(probe) >= 0;
    this.note(flow);
    return isReused;
  }

  /**
   * Each round ends at its deadline, whatever is missing. After a late round the others hurry, since a firewall may be dead.
   *
   * @returns the other flows that had these NAT ports
   */
  async run(flows: readonly FlowRecord[]): Promise<readonly FlowRecord[]> {
    const rivals: FlowRecord[] = [];
    let isLate = false;
    for (let left = rounds, index = 0; left > 0; left -= 1) {
      const waitMs = isLate ? this.#options.deadlineMs : longDeadlineMs(this.#options);
      const round = await this.#runRound(flows, index, waitMs);
      rivals.push(...round.rivals);
      index = round.index;
      isLate ||= round.awaited.size > 0;
    }
    if (isLate) this.#dependencies.counters.asymmetricLate += flows.length;
    return rivals;
  }

  async answer({ node, id, sequence, operations }: PeerMessage): Promise<void> {
    const { consensus, appliedIndex } = this.#dependencies;
    if (this.#answering >= answeringMax) return;
    const flows = unpackFlows(operations).slice(0, flowsPerMessageMax);
    this.#answering += 1;
    try {
      const turn = await this.#takeTurn(flows, sequence, longDeadlineMs(this.#options));
      if (!turn.isFinished) return;
      const rivals = packFlows(turn.rivals);
      const answer = { node: this.#options.node, id, sequence: appliedIndex(), operations: rivals };
      consensus.sendDirect?.(node, encodePeerMessage({ kind: PeerMessageKind.answer, ...answer }));
    } finally {
      this.#answering -= 1;
    }
  }

  /** @throws {FlowCodecError} If its operations are malformed. */
  onAnswer({ node, id, sequence, operations }: PeerMessage): void {
    const round = this.#rounds.get(id);
    if (!round?.awaited.delete(node)) return;
    round.rivals.push(...unpackFlows(operations));
    round.index = Math.max(round.index, sequence);
  }

  async #runRound(flows: readonly FlowRecord[], index: number, waitMs: number): Promise<Round> {
    const { clock, appliedIndex } = this.#dependencies;
    const { node } = this.#options;
    const question = { node, kind: PeerMessageKind.restart, flows, sequence: index };
    const { id, awaited } = askFirewalls(question, this.#dependencies);
    const round: Round = { awaited, rivals: [], index };
    this.#rounds.set(id, round);
    try {
      const [{ rivals, isFinished }] = await Promise.all([
        this.#takeTurn(flows, index, waitMs),
        until(clock, () => awaited.size === 0, { timeoutMs: waitMs, lookMs }),
      ]);
      if (!isFinished) awaited.add(node);
      round.rivals.push(...rivals);
      round.index = Math.max(round.index, appliedIndex());
      return round;
    } finally {
      this.#rounds.delete(id);
    }
  }

  async #takeTurn(flows: readonly FlowRecord[], index: number, waitMs: number): Promise<Turn> {
    const { kernel, clock, grant, hasFollowed, settle } = this.#dependencies;
    const endMs = clock.nowMs() + waitMs;
    const untilAll = (isSo: (flow: FlowFields) => boolean): Promise<boolean> =>
      until(clock, () => flows.every(isSo), { timeoutMs: endMs - clock.nowMs(), lookMs });
    await readEvents(kernel, clock, waitMs);
    await untilAll((flow) => hasFollowed(flow, index));
    const rivals = await grant(flows);
    const isSettled = await untilAll(settle);
    return { rivals, isFinished: isSettled && clock.nowMs() < endMs };
  }
}
