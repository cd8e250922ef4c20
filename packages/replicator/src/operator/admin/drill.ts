import { RefusalError } from '../../errors.ts';
import type { Clock } from '../../ports.ts';
import { pause, until } from '../../tasks.ts';
import type { DrillMove, DrillReport, DrillRequest } from '../views/admin-port.ts';
import type { GroupStatus, NodeStatus } from '../views/status.ts';

/** Sends the packets of a synthetic flow to a virtual address, and hears the answers. */
export interface FlowProbe {
  /**
   * @param onAnswer Told of every answer, and whether the packet before it was sent while the address was this node's own.
   * @returns how to stop; null if this node cannot send there.
   */
  start(address: string, onAnswer: (isOwn: boolean) => void): (() => void) | null;
}

/** Where there is nothing to send with. */
export const noProbe: FlowProbe = { start: () => null };

export interface DrillOptions {
  readonly node: string;
  /** In their order; at least one. */
  readonly groups: readonly {
    readonly name: string;
    readonly virtualAddresses: readonly string[];
  }[];
}

export interface DrillDependencies {
  readonly clock: Clock;
  readonly probe: FlowProbe;
  readonly status: () => NodeStatus;
  /** Rejects with a `RefusalError`. */
  readonly transfer: (target: string, group: string) => Promise<void>;
  /** @throws {RefusalError} If the VIPs would not stay on the target. */
  readonly requireLasting: (target: string, group: string) => void;
}

const lookMs = 2;
/** Whoever has the address before the move answers within this time, if the rules let it. */
const firstAnswerMs = 500;
/** The first packet may come after the activation. */
const lastPacketMs = 3_000;
/** How long this node may need until it can take the traffic back. */
const returnMs = 30_000;
const retryMs = 200;

/**
 * A failover drill (ADR 6): a planned takeover by a ready member and back, in which the times that matter are measured here, on the
 * node that carries the traffic before and after it. Nothing is broken, and no member is asked that could not carry the traffic.
 */
export class Drill {
  readonly #options: DrillOptions;
  readonly #dependencies: DrillDependencies;
  #isRunning = false;

  constructor(options: DrillOptions, dependencies: DrillDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** @throws {RefusalError} If it cannot begin, or the first move failed. */
  async run(request: DrillRequest): Promise<DrillReport> {
    const { node, groups } = this.#options;
    const name = request.group ?? groups[0]!.name;
    const group = groups.find((one) => one.name === name);
    if (group === undefined) throw unknownGroup(name, groups);
    if (this.#isRunning) throw new RefusalError('busy', 'a drill is already running');
    const target = request.target ?? this.#anyReady();
    this.#requireActive(name, target);
    if (!request.returns) this.#dependencies.requireLasting(target, name);
    this.#isRunning = true;
    try {
      const address = group.virtualAddresses[0] ?? null;
      const there = await this.#move(name, address, node, target);
      const stays = { group: name, virtualAddress: address, moves: [there] };
      if (!request.returns) return { ...stays, returned: false, remark: remarkOn(there) };
      return await this.#return(stays, node);
    } finally {
      this.#isRunning = false;
    }
  }

  async #return(
    stays: Pick<DrillReport, 'group' | 'virtualAddress' | 'moves'>,
    node: string,
  ): Promise<DrillReport> {
    const { group, virtualAddress: address, moves } = stays;
    try {
      const back = await this.#whenReady(() => this.#move(group, address, moves[0]!.to, node));
      const remark = [remarkOn(moves[0]!), untimedRemark(back)].filter(Boolean).join('; ') || null;
      return { ...stays, moves: [...moves, back], returned: true, remark };
    } catch (error) {
      if (!(error instanceof RefusalError)) throw error;
      return { ...stays, returned: false, remark: `${group} was not moved back: ${error.message}` };
    }
  }

  async #whenReady<T>(move: () => Promise<T>): Promise<T> {
    const { clock } = this.#dependencies;
    for (const deadlineMs = clock.nowMs() + returnMs; ; await pause(clock, retryMs)) {
      try {
        return await move();
      } catch (error) {
        const isEarly = error instanceof RefusalError && error.code === 'not-ready';
        if (!isEarly || clock.nowMs() > deadlineMs) throw error;
      }
    }
  }

  async #move(group: string, address: string | null, from: string, to: string): Promise<DrillMove> {
    const { clock, probe, transfer } = this.#dependencies;
    const watch = new MoveWatch(to === this.#options.node);
    const stop =
      address === null
        ? null
        : probe.start(address, (isOwn) => watch.onAnswer(clock.nowMs(), isOwn));
    let looking = { look: (): void => undefined, stop: (): void => undefined };
    try {
      await this.#until(() => stop === null || watch.isAnswered, firstAnswerMs);
      // A firewall with a higher priority takes the VIPs back without being asked. Such a move has no start.
      if (!watch.isHeard && !this.#hasMoved(group, to)) watch.begin(clock.nowMs());
      looking = this.#look(group, to, watch);
      await transfer(to, group);
      await this.#until(() => stop === null || watch.isHeard, lastPacketMs);
      looking.look();
      return { from, to, ...watch.times() };
    } finally {
      stop?.();
      looking.stop();
    }
  }

  /** Looks again and again whether VRRP and the log say that it has moved. */
  #look(group: string, to: string, watch: MoveWatch): { look: () => void; stop: () => void } {
    const { clock } = this.#dependencies;
    let cancel: () => void = () => undefined;
    const look = (): void => {
      const { active, local } = this.#groupStatus(group) ?? { active: null, local: null };
      watch.onLook(clock.nowMs(), local?.vrrp?.state === 'MASTER', active === to);
    };
    const again = (): void => {
      look();
      cancel = clock.setTimer(lookMs, again);
    };
    again();
    return { look, stop: () => cancel() };
  }

  #hasMoved(group: string, to: string): boolean {
    const status = this.#groupStatus(group);
    return (
      status?.active === to ||
      (to === this.#options.node && status?.local?.vrrp?.state === 'MASTER')
    );
  }

  #groupStatus(name: string): GroupStatus | undefined {
    return this.#dependencies.status().groups.find((group) => group.name === name);
  }

  #anyReady(): string {
    const { members } = this.#dependencies.status();
    const { node } = this.#options;
    const found = members.find(({ id, ready, reachable }) => id !== node && ready && reachable);
    if (found !== undefined) return found.id;
    if (members.some(({ trial }) => trial))
      throw new RefusalError(
        'unsupported',
        'raftwall moves no traffic in a trial; run the drill after `raftwall trial accept`',
      );
    throw new RefusalError('not-ready', 'no other reachable member is ready to take over');
  }

  #requireActive(group: string, target: string): void {
    const { node } = this.#options;
    const active = this.#groupStatus(group)?.active ?? null;
    if (active !== node) {
      const whom = active === null ? 'no node is active' : `run the drill on ${active}`;
      throw new RefusalError(
        'not-active',
        `${node} does not carry ${this.#options.groups.length > 1 ? group : 'the traffic'}; ${whom}`,
      );
    }
    if (target === node) throw new RefusalError('transfer-failed', `${node} is already active`);
  }

  #until(isOver: () => boolean, timeoutMs: number): Promise<boolean> {
    return until(this.#dependencies.clock, isOver, { timeoutMs, lookMs });
  }
}

/** @returns what is thrown when nobody knows the group */
export function unknownGroup(name: string, groups: readonly { readonly name: string }[]): Error {
  const known = groups.map((group) => group.name).join(', ');
  return new RefusalError(
    'unknown-group',
    `${name} is not a traffic group; the groups are ${known}`,
  );
}

function remarkOn({ firstPacketMs }: DrillMove): string | null {
  if (firstPacketMs !== null) return null;
  return 'no probe packet was answered; the rules must reject UDP to the VIP, not drop it';
}

function untimedRemark({ to, takeoverMs }: DrillMove): string | null {
  if (takeoverMs !== null) return null;
  return `${to} took the traffic back by itself, so that move was not timed; VRRP does so for a firewall with a higher priority`;
}

/** When what happened in one move; by the clock, and told as times since it was asked for. */
class MoveWatch {
  /** Back to this node. */
  readonly #isReturn: boolean;
  #startMs: number | null = null;
  #detectedMs: number | null = null;
  #takenMs: number | null = null;
  #firstPacketMs: number | null = null;
  #lastBeforeMs: number | null = null;

  constructor(isReturn: boolean) {
    this.#isReturn = isReturn;
  }

  /** Whether the one who has the address answers at all. */
  get isAnswered(): boolean {
    return this.#lastBeforeMs !== null;
  }

  /** Whether its successor has answered. */
  get isHeard(): boolean {
    return this.#firstPacketMs !== null;
  }

  /** The move is asked for now. */
  begin(nowMs: number): void {
    this.#startMs = nowMs;
  }

  onLook(nowMs: number, isMaster: boolean, isTaken: boolean): void {
    if (isMaster === this.#isReturn) this.#detectedMs ??= nowMs;
    if (isTaken) this.#takenMs ??= nowMs;
  }

  /** Who has the address answers. */
  onAnswer(nowMs: number, isOwn: boolean): void {
    if (isOwn === this.#isReturn) this.#firstPacketMs ??= nowMs;
    else if (this.#firstPacketMs === null) this.#lastBeforeMs = nowMs;
  }

  times(): Omit<DrillMove, 'from' | 'to'> {
    return {
      detectionMs: elapsedMs(this.#startMs, this.#detectedMs),
      takeoverMs: elapsedMs(this.#startMs, this.#takenMs),
      firstPacketMs: elapsedMs(this.#startMs, this.#firstPacketMs),
      // Another node's kernel answers seldom (net.ipv4.icmp_ratelimit): only this one's silence is known.
      interruptionMs: this.#isReturn ? null : elapsedMs(this.#lastBeforeMs, this.#firstPacketMs),
    };
  }
}

/** Rounded to tenths of a millisecond. */
function elapsedMs(fromMs: number | null, toMs: number | null): number | null {
  return fromMs === null || toMs === null ? null : Math.round((toMs - fromMs) * 10) / 10;
}
