import { RefusalError } from '../../base/errors.ts';
import { until } from '../../base/tasks.ts';
import { never } from '../../cluster/role/deadlines.ts';
import { plainText } from '../../health/report.ts';
import type { DrillTraffic, MoveOptions } from '../../views/admin-port.ts';
import type { LastMove } from '../../views/status.ts';
import type { MoveRequest } from '../machine/kinds.ts';
import type { MoveOutcome } from '../machine/state.ts';
import { activeNodeOf, type MovedGroup, type MovingNode, ownGroupOf } from '../moving-node.ts';
import { unknownGroup } from '../switchover.ts';
import { MoveRunner, type MoveRunnerDependencies } from './move-runner.ts';
import {
  announceMove,
  endMove,
  type MoveEnd,
  reserveTarget,
  runMove,
  undoRemoval,
} from './topics.ts';
import { UnplannedMoves } from './unplanned-moves.ts';

export interface MovesDependencies extends MoveRunnerDependencies {
  /** Gets the result of each move in the cluster, for the status. */
  readonly onResult: (result: LastMove) => void;
}

/** Large rulesets and sets can take a minute to list. */
const comparisonMs = 60_000;
/** The member that changes the rules waits 40 s for each firewall's sample. */
const rulesWaitMs = 35_000;
/** The wait for a turn, and three tries with the longest hook or `--wait`. */
const moveMsMax = 3_600_000;

/** Turns commands, failbacks, hand-overs and a stop into requests to the origin's machine, and serves the other members' machines. */
export class Moves {
  readonly runner: MoveRunner;
  readonly #node: MovingNode;
  readonly #dependencies: MovesDependencies;
  readonly #unplanned: UnplannedMoves;
  /** The traffic groups for which this standby has asked for a failback. */
  readonly #asked = new Set<string>();
  /** The traffic groups whose waiting failback is in the timeline. */
  readonly #reported = new Set<string>();

  constructor(node: MovingNode, dependencies: MovesDependencies) {
    const { calls } = node.parts;
    const { blockers } = dependencies;
    const runner = new MoveRunner(node, dependencies);
    this.runner = runner;
    this.#node = node;
    this.#dependencies = dependencies;
    this.#unplanned = new UnplannedMoves(node, blockers);
    blockers.onHandOver = (group) =>
      void runner.run(this.#ownRequest({ kind: 'hand-over', groups: [group] }));
    calls.serve(runMove, (request) => (request === null ? {} : runner.run(request)));
    calls.serve(undoRemoval, () => {
      this.undrain();
      return true;
    });
    calls.serve(reserveTarget, ({ id, liftsBar }) => {
      runner.dispatch({ kind: 'reserve', id });
      if (!runner.isHeldBy(id)) return 'busy';
      if (!liftsBar || blockers.bar === null) return 'reserved';
      blockers.bar = null;
      return 'lifted';
    });
    calls.serve(announceMove, ({ groups, isFailback }) => {
      this.#unplanned.expect(groups, true);
      return !isFailback || this.#allowFailback(groups[0]!);
    });
    calls.serve(endMove, (end) => {
      this.#noteEnd(end);
      return true;
    });
  }

  /** Follows the moves that no command has begun. Call it regularly. */
  check(): void {
    const { blockers } = this.#dependencies;
    blockers.check();
    this.#unplanned.check();
    for (const group of this.#node.parts.firewall?.groups ?? []) {
      const { name, state } = group;
      const mayAsk = this.runner.activity === 'idle' && blockers.bar === null;
      if (!wantsFailback(group)) {
        blockers.endFailback(name);
        this.#reported.delete(name);
      } else if (state.awaitsSupervisor && mayAsk && !this.#asked.has(name)) {
        this.#asked.add(name);
        void this.#failBack(name).finally(() => this.#asked.delete(name));
      }
    }
  }

  /**
   * @returns the result of each firewall that has given traffic away
   * @throws {RefusalError} If the target is worse or not ready, or if the traffic has returned.
   */
  async transfer(
    target: string,
    group: string | null,
    options: MoveOptions,
  ): Promise<DrillTraffic[]> {
    const { switchover, status } = this.#dependencies;
    const all = this.#node.options.groups;
    let left = all.map(({ name }) => name).filter((it) => (group ?? it) === it);
    if (left.length === 0) throw unknownGroup(group ?? '', all);
    switchover.requireLasting(target, group, status());
    const originOf = (name: string): string | null => {
      const active = activeNodeOf(this.#node, name);
      return active === target ? null : active;
    };
    const results: DrillTraffic[] = [];
    // While a request waits for its turn, a failback may take each group elsewhere once.
    for (let detours = all.length; left.length > 0; ) {
      const origin = originOf(left[0]!);
      const groups = left.filter((it) => originOf(it) === origin);
      const id = this.#node.newId();
      const outcome = await this.#ask({ id, kind: 'transfer', origin, target, groups, ...options });
      if (outcome.refusal?.code === 'elsewhere' && detours > 0) {
        detours -= 1;
        continue;
      }
      results.push(...trafficOf(outcome, origin));
      left = left.filter((it) => !groups.includes(it));
    }
    return results;
  }

  /** @throws {RefusalError} If every other firewall is worse or not ready, or if the traffic has returned. */
  async drain(options: MoveOptions): Promise<DrillTraffic[]> {
    const request = this.#ownRequest({ kind: 'drain', ...options });
    return trafficOf(await this.runner.run(request), request.origin);
  }

  undrain(): void {
    this.runner.dispatch({ kind: 'undrain' });
    this.#node.undrain();
  }

  /**
   * Drains a member that is about to be removed. Afterwards it could not hand its flows over, so it would keep the VIPs.
   *
   * @returns how to take the drain back
   * @throws {RefusalError} As `drain`. But a member without a ready successor is removed all the same.
   */
  async relieve(member: string): Promise<() => Promise<unknown>> {
    const { members, groups } = this.#dependencies.status();
    const carries = groups.some(({ active }) => active === member);
    if (!carries || !members.some(({ id, reachable }) => id === member && reachable))
      return async () => undefined;
    const outcome = await this.#ask({ ...this.#ownRequest({ kind: 'removal' }), origin: member });
    if (outcome.refusal?.code !== 'not-ready')
      trafficOf(outcome, member, `run \`raftwall drain --force\` on ${member} first`);
    return () => this.#node.parts.calls.ask(member, undoRemoval, undefined);
  }

  /** Hands the traffic over before raftwalld exits. If the other firewalls are worse, it stays, as after a crash of the daemon. */
  async stop(): Promise<void> {
    const { parts, events } = this.#node;
    const isForced = !parts.departure.keepsTrafficAlone;
    const { refusal } = await this.runner.run(this.#ownRequest({ kind: 'stop', isForced }));
    if (refusal === undefined) return;
    events.noteAction({
      kind: 'stop-keeps',
      atMs: Date.now(),
      reason: refusal.difference ?? refusal.message,
    });
    await this.#node.leave([]);
  }

  /**
   * Resolves when no move uses this firewall. None begins until the returned function is called.
   *
   * @throws {RefusalError} If a move takes too long.
   */
  async holdForRules(id: string): Promise<() => void> {
    const { runner } = this;
    const { clock } = this.#node.dependencies;
    const release = (): void => runner.dispatch({ kind: 'release', id });
    runner.dispatch({ kind: 'change-rules', id });
    if (await until(clock, () => runner.isHeldBy(id), { timeoutMs: rulesWaitMs })) return release;
    release();
    throw new RefusalError('busy', 'a move is under way; change the rules when it has ended');
  }

  #ownRequest(request: Pick<MoveRequest, 'kind'> & Partial<MoveRequest>): MoveRequest {
    const { node } = this.#node.options;
    return { id: this.#node.newId(), origin: node, target: null, groups: null, ...request };
  }

  /** Has the origin make the move. If that does not answer, a move with a named target is made from here, and recorded as untested. */
  async #ask(request: MoveRequest): Promise<MoveOutcome> {
    const { options, parts } = this.#node;
    const { origin, target } = request;
    if (origin === null || origin === options.node) return await this.runner.run(request);
    const silence = (message: string): MoveOutcome => ({
      refusal: { code: 'transfer-failed', message },
    });
    if ((await parts.calls.ask(origin, runMove, null, { timeoutMs: 3_000 })) === null) {
      if (target !== null) return await this.runner.run(request);
      return silence(
        `${origin} carries traffic, and does not answer; run \`raftwall drain\` there first`,
      );
    }
    const outcome = await parts.calls.askConnected(origin, runMove, request, moveMsMax);
    return (
      outcome ??
      silence(
        `${origin} stopped answering during the move; \`raftwall status\` shows where the traffic is`,
      )
    );
  }

  async #failBack(group: string): Promise<void> {
    const { options, events } = this.#node;
    const origin = activeNodeOf(this.#node, group);
    // It has just lost the VIPs, and the log does not have the new MASTER yet.
    if (origin === options.node) return;
    // The origin checks too. But a failback may wait for days, and must not keep that machine busy.
    const difference =
      origin && (await this.#dependencies.check.differenceOf(origin, options.node, comparisonMs));
    if (!difference) {
      const own = this.#ownRequest({ kind: 'failback', groups: [group] });
      await this.#ask({ ...own, origin, target: options.node });
    } else if (!this.#reported.has(group)) {
      this.#reported.add(group);
      events.noteAction({ kind: 'failback-waits', atMs: Date.now(), origin, difference });
    }
  }

  #allowFailback(name: string): boolean {
    const group = ownGroupOf(this.#node, name);
    if (group === undefined || !wantsFailback(group)) return false;
    this.#dependencies.blockers.allowFailback(
      name,
      this.#node.dependencies.state.group(name).epoch,
    );
    group.dispatch({ kind: 'poll' });
    return true;
  }

  #noteEnd({ id, groups, result, blame }: MoveEnd): void {
    const { blockers } = this.#dependencies;
    const { node } = this.#node.options;
    const message = plainText(result?.message ?? '');
    if (result) this.#dependencies.onResult({ ...result, message });
    if (result?.target === node) {
      if (blame) blockers.noteFailure({ message, blame });
      else if (result.result === 'passed') blockers.noteSuccess();
    } else if (result?.origin !== node) this.#unplanned.expect(groups, false);
    this.runner.dispatch({ kind: 'release', id });
  }
}

function wantsFailback({ state }: MovedGroup): boolean {
  return state.readiness.name === 'ready' && state.outranksSinceMs !== never;
}

/** @throws {RefusalError} If the traffic is not on the target, or fails there. */
export function trafficOf(
  { conclusion, hasReturned, returnError, refusal }: MoveOutcome,
  origin: string | null,
  remedy = 'use --force to move the traffic anyway',
): DrillTraffic[] {
  if (conclusion && (hasReturned || returnError || conclusion.traffic.result === 'failed')) {
    const { target, traffic } = conclusion;
    const start = hasReturned
      ? `the traffic has returned to ${origin}, because it failed on ${target}`
      : `the traffic failed on ${target}`;
    const whyNot = returnError ? ` It did not return to ${origin}: ${returnError}.` : '';
    const message = `${start}. ${traffic.message}${whyNot} Fix that, or ${remedy}`;
    throw new RefusalError('transfer-failed', message);
  }
  if (refusal === undefined) return conclusion ? [conclusion.traffic] : [];
  const code = refusal.code === 'elsewhere' ? 'busy' : refusal.code;
  const { message, difference } = refusal;
  throw new RefusalError(
    code,
    difference ? `${message} ${difference} Fix that, or ${remedy}` : message,
  );
}
