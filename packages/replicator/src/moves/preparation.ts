import { countBy } from '../base/metrics.ts';
import type { ActivityOptions } from '../base/options.ts';
import type { Activity } from '../base/ports.ts';
import { until } from '../base/tasks.ts';
import { giveAnswer } from '../cluster/calls/answer.ts';
import { proposeRequest } from '../cluster/calls/propose-request.ts';
import { CommandKind, type PrepareCommand, type PreparedCommand } from '../cluster/log/command.ts';
import type { NodeContext } from '../cluster/log/node-context.ts';
import type { Beacons } from '../cluster/members/beacons.ts';
import { hasStaleRival, noticedMs } from '../cluster/role/contact.ts';
import { activeOf, type Input, type RoleState } from '../cluster/role/state.ts';

export interface PreparationOptions extends Pick<ActivityOptions, 'prepareMs'> {
  readonly node: string;
}

/** What a planned move needs of a `TrafficGroup`. */
export interface MovingGroup {
  readonly name: string;
  readonly state: Readonly<RoleState>;
  readonly activity: Activity;
  readonly isActive: boolean;
  readonly gap: number;
  readonly beacons: Pick<Beacons, 'peers'>;
  readonly applier: { readonly kernelIndex: number };
  readonly parts: { readonly capture: { readonly oldestUncommittedMs: number } };
  dispatch(input: Input): void;
  settle(timeoutMs: number): Promise<boolean>;
}

export interface PreparationDependencies extends NodeContext {
  /** None on a witness. */
  readonly groups: readonly MovingGroup[];
}

/**
 * Comes before addresses are moved on purpose. The active node brings what it has captured into the log; then whoever may get the addresses
 * brings that into its kernel; everybody else steps back for them. Each says so through the log when it is done. Otherwise a member
 * whose disk holds it up gets the addresses before the flows, or takes them because it has not heard who is to have them.
 */
export class Preparation {
  readonly #options: PreparationOptions;
  readonly #dependencies: PreparationDependencies;
  /** By request: from which index on the log has everything that the active node had captured. */
  readonly #settledIndexes = new Map<string, number>();
  #asked: { readonly request: string; readonly prepared: Set<string> } | null = null;

  constructor(options: PreparationOptions, dependencies: PreparationDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /**
   * Has the group's members prepare for a move to one of `targets`.
   *
   * @returns those of `targets` that are prepared.
   * @throws {Error} If the log does not take the question.
   */
  async run(group: string, targets: readonly string[]): Promise<readonly string[]> {
    const { clock, groups } = this.#dependencies;
    const request = this.#dependencies.newId();
    const prepared = new Set<string>();
    this.#asked = { request, prepared };
    const command: PrepareCommand = { kind: CommandKind.prepare, request, group, targets };
    await proposeRequest(command, this.#dependencies);
    const isPrepared = (id: string): boolean => prepared.has(id);
    // A target is no rival while it is not ready, as for a moment after the active node's start. It still answers.
    const awaitsTarget = (): boolean => !targets.some(isPrepared) && this.#reachesAny(targets);
    await until(clock, () => this.#rivals(group).every(isPrepared) && !awaitsTarget(), {
      timeoutMs: this.#options.prepareMs,
    });
    const isSafe = (): boolean =>
      !groups.some(({ beacons }) => hasStaleRival(beacons.peers, clock.nowMs()));
    if (!isSafe()) await until(clock, isSafe, { timeoutMs: noticedMs });
    return targets.filter(isPrepared);
  }

  onPrepare(command: PrepareCommand, index: number): void {
    const { groups, replayedUntil, counters } = this.#dependencies;
    const group = groups.find(({ name }) => name === command.group);
    if (group === undefined || index <= replayedUntil()) return;
    const hasWriter = this.#activeOf(command.group) !== null;
    this.#settledIndexes.set(command.request, hasWriter ? Number.POSITIVE_INFINITY : index);
    void this.#prepare(command, group)
      .catch(() => countBy(counters.retries, 'prepared'))
      .finally(() => this.#settledIndexes.delete(command.request));
  }

  onPrepared({ request, group, node }: PreparedCommand, index: number): void {
    if (this.#asked?.request === request) this.#asked.prepared.add(node);
    const isWaitedFor = this.#settledIndexes.has(request);
    if (isWaitedFor && this.#activeOf(group) === node) this.#settledIndexes.set(request, index);
  }

  async #prepare(command: PrepareCommand, group: MovingGroup): Promise<void> {
    const { node, prepareMs } = this.#options;
    const { clock } = this.#dependencies;
    const { request } = command;
    if (group.isActive) {
      if (!(await until(clock, () => group.gap === 0, { timeoutMs: prepareMs }))) return;
      if (!(await group.settle(prepareMs))) return;
    } else if (command.targets.includes(node)) {
      const isCaughtUp = (): boolean =>
        group.applier.kernelIndex >= this.#settledIndexes.get(request)!;
      if (!(await until(clock, isCaughtUp, { timeoutMs: prepareMs, lookMs: 5 }))) return;
    } else group.dispatch({ kind: 'transfer', isTarget: false });
    const answer = { kind: CommandKind.prepared, request, group: group.name, node } as const;
    await giveAnswer(answer, prepareMs, this.#dependencies);
  }

  /** Members in contact that have the addresses, or could take them. */
  #rivals(group: string): readonly string[] {
    const { consensus, state } = this.#dependencies;
    const active = this.#activeOf(group);
    return consensus
      .status()
      .members.filter(
        ({ id, reachable }) => reachable && (id === active || state.member(id)?.ready),
      )
      .map(({ id }) => id);
  }

  #reachesAny(ids: readonly string[]): boolean {
    const { members } = this.#dependencies.consensus.status();
    return members.some(({ id, reachable }) => reachable && ids.includes(id));
  }

  #activeOf(group: string): string | null {
    return activeOf(this.#dependencies.state.group(group));
  }
}
