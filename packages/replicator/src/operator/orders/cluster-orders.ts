import { RefusalError } from '../../base/errors.ts';
import { isWitness } from '../../cluster/log/cluster-state.ts';
import { sampleFlowsMax } from '../../cluster/log/event-log.ts';
import type { FlowOrder, FlowOrderResult } from '../../views/admin-port.ts';
import type { FlowListing } from '../flows/flow-listing.ts';
import type { AdministeredNode } from '../member/administered-node.ts';
import type { GroupResult, LocalFlows, StepResult } from '../member/local-flows.ts';
import type { OrderRelay, OrderStep, StepAnswer } from './order-relay.ts';

type Answers = Map<string, StepAnswer>;

function notForwarding(): RefusalError {
  const message = 'this member forwards no traffic; flows are changed on the MASTER';
  return new RefusalError('not-active', message);
}

/**
 * Takes an operator's order to every kernel, in two steps. First each firewall changes the groups that it is in charge of, and commits that
 * if it can. Then each confirms the other groups: it has followed the log, and has changed the entries that only it has.
 */
export class ClusterOrders {
  readonly #node: AdministeredNode;
  readonly #relay: OrderRelay;
  readonly #listing: FlowListing;

  constructor(node: AdministeredNode, relay: OrderRelay, listing: FlowListing) {
    this.#node = node;
    this.#relay = relay;
    this.#listing = listing;
  }

  /** @throws {RefusalError | AddressFormatError} */
  async run(order: FlowOrder, by: string | null): Promise<FlowOrderResult> {
    const { parts, events, dependencies } = this.#node;
    if (!parts.flows?.forwards) throw notForwarding();
    // The filter is a loose search, and only for reading.
    if (order.query.endpoints !== undefined)
      throw new RefusalError('unsupported', 'the filter endpoints cannot select flows to change');
    const atMs = Date.now();
    const done: StepResult[] = [];
    const report = (flows: number, error: string | null): void => {
      if (order.mark !== undefined || (flows === 0 && error === null)) return;
      const sample = [...new Set(done.flatMap((it) => it.sample ?? []))].slice(0, sampleFlowsMax);
      const conditions = Object.entries(order.query).map(([name, value]) => `${name}=${value}`);
      const details = { by, filter: conditions.join(' '), flows, sample, error };
      dependencies.logger.info(details, 'An operator deleted flows');
      events.noteAction({ kind: 'delete', atMs, ...details });
    };
    try {
      const result = await this.#runSteps(order, parts.flows, done);
      report(result.flows, null);
      return result;
    } catch (error) {
      if (error instanceof RefusalError)
        report(flowsIn(done.flatMap((it) => it.groups)), error.message);
      throw error;
    }
  }

  /** @param done gets the results of the first step */
  async #runSteps(
    order: FlowOrder,
    local: LocalFlows,
    done: StepResult[],
  ): Promise<FlowOrderResult> {
    const { options, parts, dependencies } = this.#node;
    const own = await local.carryOut(order);
    const others = parts.consensus
      .status()
      .members.map(({ id }) => id)
      .filter((id) => id !== options.node && !isWitness(dependencies.state.member(id)));
    const first = await this.#step(others, { order });
    first.set(options.node, { kind: 'done', result: own });
    done.push(...resultsOf(first));
    const groups = done.flatMap((it) => it.groups);
    const index = Math.max(0, ...groups.map((it) => it.index ?? 0));
    const second = await this.#step(membersDone(first), { order, index });
    requireDone([...first, ...second]);
    requireNoMove(first, second);
    await this.#requireAllGroups(order, groups);
    const confirmed = confirmedBy(second, groups);
    const unreplicated = resultsOf(second).reduce((sum, it) => sum + it.unreplicated, 0);
    return {
      flows: flowsIn(groups) + unreplicated,
      skipped: own.skipped,
      unconfirmed: others.filter((id) => !confirmed.includes(id)),
    };
  }

  async #step(members: readonly string[], step: OrderStep): Promise<Answers> {
    const answers = await Promise.all(members.map((id) => this.#relay.run(id, step)));
    return new Map(members.map((id, at) => [id, answers[at]!]));
  }

  /** No firewall has answered for a group. That is a failure if the group is known to have a matching flow. */
  async #requireAllGroups({ query }: FlowOrder, results: readonly GroupResult[]): Promise<void> {
    const { options, selectors } = this.#node;
    for (const { name } of options.groups) {
      if (results.some(({ group }) => group === name)) continue;
      if (!(await this.#listing.hasRow(query, (row) => selectors.isIn(name, row)))) continue;
      throw new RefusalError(
        'incomplete',
        `the flows of the traffic group ${name} are unchanged: its MASTER did not answer`,
      );
    }
  }
}

/** A standby's rows change only with a commit. */
function confirmedBy(second: Answers, results: readonly GroupResult[]): string[] {
  const committed = results.filter(({ index }) => index !== null).map(({ group }) => group);
  if (!results.every(({ group }) => committed.includes(group))) return [];
  const inSync = [...second].filter(([, it]) => it.kind === 'done' && !it.result.isBehind);
  return inSync.map(([id]) => id);
}

function membersDone(answers: Answers): string[] {
  return [...answers.keys()].filter((id) => answers.get(id)?.kind === 'done');
}

function resultsOf(answers: Answers): StepResult[] {
  return [...answers.values()].flatMap((it) => (it.kind === 'done' ? it.result : []));
}

function requireDone(answers: readonly (readonly [string, StepAnswer])[]): void {
  for (const [id, answer] of answers) {
    if (answer.kind === 'failed') throw new RefusalError('incomplete', `${id}: ${answer.message}`);
  }
}

/** A firewall that has become MASTER between the steps has skipped the group in both. */
function requireNoMove(first: Answers, second: Answers): void {
  const groupsOf = (answer: StepAnswer | undefined): string[] =>
    answer?.kind === 'done' ? answer.result.groups.map(({ group }) => group) : [];
  for (const [id, answer] of second) {
    if (groupsOf(answer).every((it) => groupsOf(first.get(id)).includes(it))) continue;
    throw new RefusalError(
      'incomplete',
      `the traffic has moved to ${id}, so some flows may be unchanged`,
    );
  }
}

/** Two firewalls in charge of one group have copies of the same flows, which count once. */
function flowsIn(results: readonly GroupResult[]): number {
  const byGroup = new Map<string, number>();
  for (const { group, flows } of results)
    byGroup.set(group, Math.max(flows, byGroup.get(group) ?? 0));
  return [...byGroup.values()].reduce((sum, flows) => sum + flows, 0);
}
