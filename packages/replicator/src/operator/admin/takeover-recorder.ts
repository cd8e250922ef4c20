import { encodeTakeover, takeoverTopic } from '../../log/activation-log.ts';
import { giveAnswer } from '../../log/answer.ts';
import { CommandKind } from '../../log/command.ts';
import { isAgreed } from '../../log/feature-level.ts';
import { countBy } from '../../metrics.ts';
import { policyOf } from '../../role/modes/policies.ts';
import { describe, takeoversOf } from '../health/failover-history.ts';
import type { Failover, FailoverCause } from '../views/health.ts';
import type { NodeStatus } from '../views/status.ts';
import type { AdministeredNode } from './administered-node.ts';
import type { Promotion } from './promotion-times.ts';
import type { StatusBoard } from './status-board.ts';

/** By then the former active node has reported what happened to it. */
const reportMs = 1_000;
/** By then a connection to a firewall without power has timed out. */
const verdictMs = 3_500;
/** The last messages of a firewall without power have been read by then. */
const inFlightMs = 500;
/** An election takes less. */
const outageMsMin = 2_000;
const retryForMs = 30_000;

/** Commits the time, cause and duration of each takeover by this node, so that every member has them in its history. */
export class TakeoverRecorder {
  readonly #node: AdministeredNode;
  readonly #board: StatusBoard;
  /** Each waits `verdictMs` at most. */
  #waiting: readonly Promotion[] = [];
  /** Group names. A daemon that starts as MASTER has not taken over, even if its checkpoint names another node. */
  readonly #wasBackup = new Set<string>();
  /** By group: the first epoch that this run of the daemon has seen with an active node. */
  readonly #firstEpochs = new Map<string, number>();
  /** The node forwarded long before it could become active, so the time until then is no duration of the takeover. */
  readonly #withoutQuorum = new WeakSet<Promotion>();
  #lackedQuorumAtMs = Number.NEGATIVE_INFINITY;

  constructor(node: AdministeredNode, board: StatusBoard) {
    this.#node = node;
    this.#board = board;
  }

  get #wallClockMs(): number {
    return this.#node.dependencies.wallClockMs?.() ?? Date.now();
  }

  check(status: NodeStatus): void {
    const ended = this.#node.parts.promotionTimes.takeEnded();
    for (const it of ended)
      if (this.#lackedQuorumAtMs - it.masterAtMs >= outageMsMin) this.#withoutQuorum.add(it);
    if (!status.quorum) this.#lackedQuorumAtMs = this.#node.dependencies.clock.nowMs();
    const ready = status.groups.filter(({ local, active }) => local?.ready && active !== null);
    for (const { group, epoch } of [
      ...ended,
      ...ready.map((it) => ({ group: it.name, epoch: it.epoch })),
    ])
      if (!this.#firstEpochs.has(group)) this.#firstEpochs.set(group, epoch);
    this.#waiting = [...this.#waiting, ...ended].filter((it) => !this.#record(it, status));
    for (const { name, local } of status.groups) {
      if (local?.vrrp?.state !== 'MASTER') this.#wasBackup.add(name);
      else if (!status.quorum && this.#wasBackup.has(name)) this.#noteUnlogged(name, status);
    }
  }

  /** The activation has to wait for a quorum. By then the former MASTER may be back, and show nothing of the cause. */
  #noteUnlogged(group: string, status: NodeStatus): void {
    const { dependencies, parts } = this.#node;
    const { node: from, epoch: before } = dependencies.state.group(group);
    const promotion = parts.promotionTimes.promotionOf(group, before + 1);
    const reboot = this.#rebootText(promotion, status);
    if (!from || (from === status.node && reboot === undefined)) return;
    const { epoch, masterAtMs, unlogged } = promotion;
    const sinceMs = dependencies.clock.nowMs() - masterAtMs;
    if (unlogged !== null || sinceMs < reportMs) return;
    const cause = this.#causeOf({ from, group }, { ...promotion, activeAtMs: masterAtMs }, status);
    if (cause === null) return;
    parts.promotionTimes.noteUnlogged({
      ...{ index: 0, group, epoch, from, to: status.node, cause },
      atMs: Math.round(this.#wallClockMs - sinceMs),
      durationMs: null,
      description: describe(cause, from, reboot),
    });
  }

  /** @returns false while the cause is not clear */
  #record(promotion: Promotion, status: NodeStatus): boolean {
    const { dependencies, parts } = this.#node;
    const { state, clock, counters } = dependencies;
    const { group, epoch, masterAtMs, activeAtMs } = promotion;
    const failover = takeoversOf(state.activations.decided).find(
      (it) => it.group === group && it.epoch === epoch,
    );
    const detail = this.#rebootText(promotion, status);
    if (failover === undefined || (failover.from === failover.to && detail === undefined))
      return true;
    // A new cluster agrees on its feature level at about the time of its first activation.
    if (!isAgreed(state, CommandKind.question)) return clock.nowMs() - activeAtMs >= verdictMs;
    const cause = this.#causeOf(failover, promotion, status);
    if (cause === null) return false;
    const tookMs = Math.max(1, Math.round(activeAtMs - masterAtMs));
    const hasWaited = this.#withoutQuorum.has(promotion);
    const wait = `Replication waited ${Math.round(tookMs / 1000)} s for a quorum.`;
    const body = encodeTakeover(failover.index, {
      from: failover.from ?? '',
      atMs: Math.round(this.#wallClockMs - (clock.nowMs() - masterAtMs)),
      durationMs: hasWaited ? 0 : tookMs,
      cause,
      detail: detail ?? (hasWaited ? wait : undefined),
    });
    const notice = {
      kind: CommandKind.question,
      request: '',
      topic: takeoverTopic,
      nodes: [],
      body,
    };
    void giveAnswer(notice, retryForMs, { ...dependencies, consensus: parts.consensus }).catch(() =>
      countBy(counters.retries, 'answer'),
    );
    return true;
  }

  /** What became of the stored flows, if this is the first takeover after a reboot of all firewalls. */
  #rebootText({ group, epoch }: Promotion, { restore }: NodeStatus): string | undefined {
    const isFirst = (this.#firstEpochs.get(group) ?? epoch) === epoch;
    return isFirst && restore?.outcome !== 'not-needed' ? restore?.description : undefined;
  }

  #causeOf(
    { from, group }: Pick<Failover, 'from' | 'group'>,
    promotion: Promotion,
    status: NodeStatus,
  ): FailoverCause | null {
    if (from === null) return promotion.epoch === 1 ? 'first-start' : 'unknown';
    if (this.#rebootText(promotion, status) !== undefined) return 'reboot';
    if (promotion.unlogged?.from === from) return promotion.unlogged.cause;
    if (promotion.plan !== null) return promotion.plan;
    const member = status.members.find(({ id }) => id === from);
    if (!member?.reachable) return 'node-lost';
    const sinceMs = this.#node.dependencies.clock.nowMs() - promotion.activeAtMs;
    // The last report of a dead MASTER still has it as MASTER, so only a later one counts.
    const ageMs = Math.max(member.lastContactMs ?? 0, this.#board.reportAgeMs(from) ?? 0);
    const hasAnswered = sinceMs >= reportMs && sinceMs - ageMs >= inFlightMs;
    if (!hasAnswered) return sinceMs < verdictMs ? null : 'node-lost';
    if (status.vrrp === null) return 'leader-change';
    const report = this.#board.reportOf(from);
    if (report === null) return 'unknown';
    const codes = report.problems.map(({ code }) => code);
    if (codes.includes('keepalived-stopped')) return 'keepalived-stopped';
    if (codes.includes('vrrp-fault')) return 'vrrp-fault';
    if (report.vrrp[group] === 'MASTER') return 'split-brain';
    if (report.notReadyReason !== null) return 'not-ready';
    return policyOf(status.vrrp.mode).needsLease ? 'leader-change' : 'vrrp-priority';
  }
}
