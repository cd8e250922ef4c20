import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { pack, unpack } from 'msgpackr';
import { pause, until } from '../../base/tasks.ts';
import { TimeSlice } from '../../base/time-slice.ts';
import { activeOf } from '../../cluster/role/state.ts';
import { Reason } from '../data-thread/planner/plan-facts.ts';
import { copyOfFlow, packFlows, unpackFlows } from '../flows/packed-flows.ts';

import type { RevokedContext } from './revoked-context.ts';

/**
 * Asks the active node to delete these rows (committed flows of the table). At the log index `index`, each row was still that of the
 * deleted connection, and not of a later one with the same tuple.
 */
type Request = [index: number, rows: Uint8Array];

/** How long this standby waits to become ready before it sends the request anyway. A drained standby, for example, never becomes ready. */
const readyMs = 10_000;
/**
 * A further pause before the request, in which the active node can commit its pending flows. They may include new connections with the
 * tuples of the deleted ones.
 */
const recordsMs = 2_000;
const commitMs = 3_000;
const retryMs = 1_000;
/** The request is repeated, because the active node refuses it until its first resync has ended. */
const triesMax = 60;
const pageRows = 250;
const sliceMs = 2;

/**
 * Connections were deleted on this firewall while it was MASTER without a quorum, and another node is active now. Their rows are still in
 * the table, so this node asks the active node to delete them. Then this node forgets the keys of those connections (`RevokedKeys`).
 */
export class RevokedHandOver {
  readonly #context: RevokedContext;
  readonly #topic: string;
  readonly #row = new FlowRecord();

  constructor(context: RevokedContext) {
    this.#context = context;
    this.#topic = `revoked ${context.group}`;
    context.questions.serve(this.#topic, async (body) =>
      Uint8Array.of(Number(await this.#delete(unpack(body) as Request))),
    );
  }

  /** The active node, if this node is its standby and has a quorum. */
  get #followed(): string | null {
    const { applier, consensus, state, group, options } = this.#context;
    const active = activeOf(state.group(group));
    const follows = applier.mode === 'standby' && active !== options.node;
    return follows && consensus.status().quorum ? active : null;
  }

  check(): void {
    const { revoked, tasks, group } = this.#context;
    const active = revoked.size > 0 ? this.#followed : null;
    if (active !== null) tasks.run('revoked', () => this.#handOver(active), group);
  }

  /** Asks the active node to delete the rows. If the roles change meanwhile, the revoked keys are kept for the next attempt. */
  async #handOver(active: string): Promise<void> {
    const { revoked, applier, state, group, clock, logger, isReady, requestResync } = this.#context;
    const [startMs, isSameMode] = [clock.nowMs(), applier.watchMode()];
    const { epoch } = state.group(group);
    const isOver = (): boolean =>
      !isSameMode() || this.#followed === null || state.group(group).epoch !== epoch;
    await until(clock, () => isReady() || isOver(), { timeoutMs: readyMs, lookMs: 100 });
    await pause(clock, recordsMs);
    const isDone = await this.#askAll(active, isOver);
    if (isOver()) return;
    const flows = isDone ? 0 : await this.#countRows();
    revoked.forgetUntil(startMs);
    if (flows === 0) return;
    logger.warn(
      { active, flows, group },
      `${active} still has flows that were deleted on this firewall without a quorum. Repeat the delete there.`,
    );
    requestResync('deletes');
  }

  /** @returns whether the active node has deleted them all */
  async #askAll(active: string, isOver: () => boolean): Promise<boolean> {
    const { clock } = this.#context;
    for (let tries = 0; tries < triesMax && !isOver(); tries += 1) {
      const outcome = await this.#askOnce(active, isOver);
      if (outcome !== 'incomplete') return outcome === 'done';
      await pause(clock, retryMs);
    }
    return false;
  }

  /** @returns `silent` if the active node does not answer in time */
  async #askOnce(active: string, isOver: () => boolean): Promise<'done' | 'incomplete' | 'silent'> {
    const { questions } = this.#context;
    for await (const { index, rows } of this.#pages()) {
      if (isOver()) return 'incomplete';
      const request: Request = [index, packFlows(rows)];
      const answer = (await questions.ask([active], this.#topic, pack(request))).get(active);
      if (answer === undefined) return 'silent';
      if (answer[0] !== 1) return 'incomplete';
    }
    return 'done';
  }

  async #countRows(): Promise<number> {
    let count = 0;
    for await (const { rows } of this.#pages()) count += rows.length;
    return count;
  }

  /** The rows of the deleted connections. Each page has the log index at which its first row was read. */
  async *#pages(): AsyncGenerator<{ index: number; rows: FlowRecord[] }> {
    const { revoked, table, clock, appliedIndex } = this.#context;
    const slice = new TimeSlice(sliceMs, clock);
    let page = { index: 0, rows: [] as FlowRecord[] };
    for (const key of revoked.keys()) {
      if (slice.isOver) await slice.next();
      const slot = revoked.rowOf(key);
      if (slot < 0) continue;
      table.read(slot, this.#row);
      page.index ||= appliedIndex();
      if (page.rows.push(copyOfFlow(this.#row)) < pageRows) continue;
      yield page;
      page = { index: 0, rows: [] };
    }
    if (page.rows.length > 0) yield page;
  }

  /**
   * Serves a request on the active node. A row that has changed since the request's index may be of the tuple's next connection, so it is
   * not deleted.
   *
   * @returns whether all the requested rows are gone
   */
  async #delete([index, rows]: Request): Promise<boolean> {
    const { table, kernel, capture, domain, revoked, logger, hasGap } = this.#context;
    if (!capture.running || hasGap()) return false;
    if (!(await this.#context.commitCaptured(commitMs)) || !capture.running) return false;
    const flows = unpackFlows(rows).filter((it) => table.find(it) >= 0);
    const isUnchanged = (flow: FlowFields): boolean =>
      table.localIndex(table.find(flow)) <= index && !capture.isPending(flow);
    const due = flows.filter(isUnchanged);
    const results = await kernel.order(Reason.delete, due);
    const deleted = due.filter((_, at) => results[at]! >= 0);
    for (const flow of deleted) {
      capture.deleted(flow);
      if (domain.contains(flow)) revoked.add(flow);
    }
    if (deleted.length > 0)
      logger.info(
        { flows: deleted.length },
        'Deleted flows that another firewall had deleted without a quorum',
      );
    return (await this.#context.commitCaptured(commitMs)) && deleted.length === flows.length;
  }
}
