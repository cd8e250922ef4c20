import { countBy } from '../../base/metrics.ts';
import { giveAnswer } from '../../cluster/calls/answer.ts';
import { encodeTakeover, type Takeover, takeoverTopic } from '../../cluster/log/activation-log.ts';
import { CommandKind } from '../../cluster/log/command.ts';
import { causeMs, causeOf, type FoundCause, reportMs } from '../../health/failover-cause.ts';
import { takeoversOf } from '../../health/failover-history.ts';
import { UnplannedFailovers } from '../../health/unplanned-failovers.ts';
import type { NodeStatus } from '../../views/status.ts';
import type { AdministeredNode } from '../member/administered-node.ts';
import type { Promotion } from '../member/promotion-times.ts';
import type { StatusBoard } from './status-board.ts';

/** An election takes less. */
const outageMsMin = 2_000;
const retryForMs = 30_000;

/** Commits the time, cause and outage of each takeover by this node, so that every member has them in its history. */
export class TakeoverRecorder {
  readonly unplanned: UnplannedFailovers = new UnplannedFailovers();
  readonly #node: AdministeredNode;
  readonly #board: StatusBoard;
  /** Each waits `causeMs` at most. */
  #waiting: readonly Promotion[] = [];
  /** Group names. A daemon that starts as MASTER has not taken over, even if its checkpoint names another node. */
  readonly #wasBackup = new Set<string>();
  /** By group: the first epoch that this run of the daemon has seen with an active node. */
  readonly #firstEpochs = new Map<string, number>();
  /** The node forwarded long before it could become active, so the time until then is no duration of the takeover. */
  readonly #withoutQuorum = new WeakSet<Promotion>();
  /** By group: the first cause that was found for its newest takeover. The symptom may be over before the wait for its cause is. */
  readonly #symptoms = new Map<string, { masterAtMs: number; found: FoundCause }>();
  /** By index: when a record that the log still lacks is proposed again. */
  readonly #retryAtMs = new Map<number, number>();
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
    if (status.quorum) this.#commitRecords();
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
    const takeover = this.#takeoverOf(from, { ...promotion, activeAtMs: masterAtMs }, status);
    if (takeover === null) return;
    parts.promotionTimes.noteUnlogged({ group, epoch, to: status.node, takeover });
    this.#noteArrival(promotion, takeover, status);
  }

  #noteArrival(promotion: Promotion, takeover: Takeover, status: NodeStatus): void {
    const report = this.#board.lastReportOf(takeover.from)?.report;
    const nowMs = this.#node.dependencies.clock.nowMs();
    this.unplanned.note({ ...promotion, takeover, report }, status, nowMs);
  }

  /** @returns false while the cause is not clear */
  #record(promotion: Promotion, status: NodeStatus): boolean {
    const { dependencies, parts } = this.#node;
    const { state } = dependencies;
    const { group, epoch, masterAtMs, activeAtMs } = promotion;
    const failover = takeoversOf(state.activations.decided).find(
      (it) => it.group === group && it.epoch === epoch,
    );
    const detail = this.#rebootText(promotion, status);
    if (failover === undefined || (failover.from === failover.to && detail === undefined))
      return true;
    const takeover = this.#takeoverOf(failover.from, promotion, status);
    if (takeover === null) return false;
    this.#noteArrival(promotion, takeover, status);
    const tookMs = Math.max(1, Math.round(activeAtMs - masterAtMs));
    const hasWaited = this.#withoutQuorum.has(promotion);
    const wait = `Replication waited ${Math.round(tookMs / 1000)} s for a quorum.`;
    parts.promotionTimes.uncommitted.set(failover.index, {
      ...takeover,
      durationMs: hasWaited ? 0 : tookMs,
      detail: detail ?? (hasWaited ? wait : undefined),
    });
    return true;
  }

  /** A pair has no quorum for as long as the former MASTER reboots. */
  #commitRecords(): void {
    const { state, clock } = this.#node.dependencies;
    const { uncommitted } = this.#node.parts.promotionTimes;
    for (const [index, takeover] of uncommitted) {
      if (!state.activations.decided.some((it) => it.index === index && !it.takeover)) {
        uncommitted.delete(index);
        this.#retryAtMs.delete(index);
      } else if (clock.nowMs() >= (this.#retryAtMs.get(index) ?? 0)) {
        this.#retryAtMs.set(index, clock.nowMs() + retryForMs);
        this.#propose(encodeTakeover(index, takeover));
      }
    }
  }

  #propose(body: Uint8Array): void {
    const { dependencies, parts } = this.#node;
    const notice = {
      kind: CommandKind.question,
      request: '',
      topic: takeoverTopic,
      nodes: [],
      body,
    };
    void giveAnswer(notice, retryForMs, { ...dependencies, consensus: parts.consensus }).catch(() =>
      countBy(dependencies.counters.retries, 'answer'),
    );
  }

  /** What became of the stored flows, if this is the first takeover after a reboot of all firewalls. */
  #rebootText({ group, epoch }: Promotion, { restore }: NodeStatus): string | undefined {
    const isFirst = (this.#firstEpochs.get(group) ?? epoch) === epoch;
    return isFirst && restore?.outcome !== 'not-needed' ? restore?.description : undefined;
  }

  /** The record without its duration; null while the cause is not clear. */
  #takeoverOf(from: string | null, promotion: Promotion, status: NodeStatus): Takeover | null {
    const { unlogged, masterAtMs } = promotion;
    const detail = this.#rebootText(promotion, status);
    if (unlogged?.from === from && unlogged.detail === detail) return unlogged;
    const sinceMs = this.#node.dependencies.clock.nowMs() - masterAtMs;
    const atMs = unlogged?.atMs ?? Math.round(this.#wallClockMs - sinceMs);
    const found =
      from !== null && detail !== undefined
        ? this.#rebootCause(from, atMs, status)
        : this.#findCause(from, promotion, status);
    if (found === null) return null;
    const { cause, text } = found;
    // Routers and other failover managers move the traffic at a time that is not known here.
    const followsVips = status.vrrp !== null && !status.routed && !status.routing;
    const outageMs = followsVips && found.outageMs ? Math.ceil(found.outageMs) : undefined;
    return { from: from ?? '', atMs, durationMs: 0, cause, text, detail, outageMs };
  }

  #rebootCause(from: string, atMs: number, { node, restore }: NodeStatus): FoundCause {
    const stamp = this.#node.dependencies.disk?.stamp;
    const last = stamp?.saved ?? stamp?.synced;
    // A standby with old flows may have been off for much longer than the MASTER.
    const wasLast = restore?.outcome === 'restored' || from === node;
    if (!last || !wasLast || !restore?.outageSeconds) return { cause: 'reboot' };
    return {
      cause: 'reboot',
      outageMs: Math.max(atMs - last.wallMs, 1_000 * restore.outageSeconds),
    };
  }

  #findCause(from: string | null, promotion: Promotion, status: NodeStatus): FoundCause | null {
    const { group, epoch, masterAtMs, activeAtMs } = promotion;
    if (from === null) return { cause: epoch === 1 ? 'first-start' : 'unknown' };
    if (!this.#wasBackup.has(group))
      return {
        cause: 'unknown',
        text: `${status.node} was already MASTER when its raftwalld started.`,
      };
    const nowMs = this.#node.dependencies.clock.nowMs();
    const last = this.#board.lastReportOf(from);
    const isPortClosed = this.#board.isPortClosed(from);
    const found = causeOf({ ...promotion, from, status, last, isPortClosed }, nowMs);
    const first = this.#symptoms.get(group);
    if (first?.masterAtMs === masterAtMs) {
      if (found?.text !== undefined) return found;
      return nowMs - activeAtMs < causeMs ? null : first.found;
    }
    if (!found?.isSymptom || nowMs - activeAtMs >= causeMs) return found;
    this.#symptoms.set(group, { masterAtMs, found });
    return null;
  }
}
