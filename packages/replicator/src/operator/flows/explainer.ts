import type { FlowFields } from '@raftwall/flow-table';
import { RefusalError } from '../../base/errors.ts';
import { Turns } from '../../base/tasks.ts';
import { requireQuorum } from '../../cluster/calls/quorum.ts';
import { isWitness } from '../../cluster/log/cluster-state.ts';
import { standbysOf } from '../../health/coverage/coverage-board.ts';
import type { Matches } from '../../health/coverage/explain-answers.ts';
import { explainFlows, explainMatch } from '../../health/coverage/explain-answers.ts';
import { type FoundFlow, survivalOf } from '../../health/coverage/flow-survival.ts';
import { Seen } from '../../health/traffic/carried-flows.ts';
import { packFlows, unpackFlows } from '../../replication/flows/packed-flows.ts';
import { isClosedTcp } from '../../replication/flows/tcp-tracking.ts';
import type { FlowQuery } from '../../views/admin-port.ts';
import type { Explanation, FlowPath } from '../../views/coverage.ts';
import { compileQuery, viewFlow } from '../../views/flow-view.ts';
import type { NodeStatus } from '../../views/status.ts';
import type { AdministeredNode } from '../member/administered-node.ts';

/** How many flows one request explains. */
export const explainLimits = { default: 20, max: 250 } as const;

/** Each request costs a dump of the active kernel, so they run one at a time. */
const requestsMax = 4;

const answerMs = 15_000;

type LimitedQuery = FlowQuery & { readonly limit: number };

/**
 * Asks the active nodes for the flows that match, and then all firewalls whether they have them. If that fails, a firewall that forwards
 * answers from its own kernel.
 */
export class Explainer {
  readonly #node: AdministeredNode;
  readonly #status: () => NodeStatus;
  readonly #turns = new Turns();
  #requests = 0;

  constructor(node: AdministeredNode, status: () => NodeStatus) {
    this.#status = status;
    this.#node = node;
  }

  /** @throws {RefusalError | AddressFormatError} */
  async run(query: FlowQuery): Promise<Explanation> {
    // Reports a malformed address here, and not on the active node.
    compileQuery(query);
    if (this.#requests >= requestsMax) {
      throw new RefusalError(
        'busy',
        `${requestsMax} explain requests are waiting; try again later`,
      );
    }
    const limit = Math.min(query.limit ?? explainLimits.default, explainLimits.max);
    this.#requests += 1;
    return await this.#turns
      .take(() => this.#explain({ ...query, limit }))
      .finally(() => {
        this.#requests -= 1;
      });
  }

  async #explain(query: LimitedQuery): Promise<Explanation> {
    try {
      return await this.#askCluster(query);
    } catch (error) {
      const { flows } = this.#node.parts;
      if (!(error instanceof RefusalError) || !flows?.groupsInCharge().length) throw error;
      return this.#explainAlone(await flows.match(query));
    }
  }

  /** No other kernel can be asked, so no flow is known to survive. */
  #explainAlone({ count, flows, reasons }: Matches): Explanation {
    const { node, members, health } = this.#status();
    const { state } = this.#node.dependencies;
    const alone = { members: [node], standbys: [], untested: [], paths: new Map() };
    return {
      matched: count,
      flows: unpackFlows(flows).map((flow, at) =>
        survivalOf({ ...alone, ...factsOf(flow, node), reason: reasons[at] ?? null }, health),
      ),
      unanswered: members
        .map(({ id }) => id)
        .filter((id) => id !== node && !isWitness(state.member(id))),
      ...(health.trial && { trial: true }),
    };
  }

  async #askCluster(query: LimitedQuery): Promise<Explanation> {
    const { consensus, calls } = this.#node.parts;
    const { state } = this.#node.dependencies;
    await requireQuorum(this.#node, 'without a quorum, explain works only on the MASTER');
    const { members } = consensus.status();
    const matches = await this.#match(query);
    const listed = matches
      .flatMap(({ active, flows, reasons, untested }) =>
        unpackFlows(flows).map((flow, at) => ({
          active,
          flow,
          judged: { reason: reasons[at] ?? null, untested: untested[at] ?? [] },
        })),
      )
      .slice(0, query.limit);
    const firewalls = members.filter(({ id }) => !isWitness(state.member(id)));
    const asked = firewalls.filter(({ reachable }) => reachable).map(({ id }) => id);
    const request = {
      flows: packFlows(listed.map((it) => it.flow)),
      index: Math.max(...matches.map((it) => it.index)),
    };
    const answers = await calls.askAll(asked, explainFlows, request, answerMs);
    const status = consensus.status();
    const { routed: isRouted, health } = this.#status();
    const flows = listed.map(({ active, flow, judged }, at) => {
      const holders = asked.filter((id) => typeof answers.get(id)?.[at]?.seen === 'number');
      const seenBy = (id: string): number => answers.get(id)![at]!.seen!;
      const standbys = standbysOf(active, status, state);
      const paths = new Map([...answers].map(([id, byFlow]) => [id, byFlow[at]?.findings ?? null]));
      const found = { ...factsOf(flow, active), ...judged, members: holders, standbys, paths };
      const it = survivalOf(found, health);
      const steered = this.#node.parts.firewall?.context?.steering()?.ownerOf(flow);
      return isRouted ? { ...it, ...steered, path: pathOf(holders, seenBy) } : it;
    });
    return {
      matched: matches.reduce((sum, { count }) => sum + count, 0),
      flows,
      unanswered: firewalls.map(({ id }) => id).filter((id) => !answers.has(id)),
      ...(health.trial && { trial: true }),
    };
  }

  async #match(
    query: LimitedQuery,
  ): Promise<(Matches & { readonly active: string; readonly index: number })[]> {
    const groups = this.#node.dependencies.state.groups();
    const actives = new Set(groups.flatMap(({ node, released }) => (released ? [] : (node ?? []))));
    if (actives.size === 0) {
      throw new RefusalError('not-active', 'no node is active, so no flow is being replicated');
    }
    const answers = await this.#node.parts.calls.askAll(
      [...actives],
      explainMatch,
      query,
      answerMs,
    );
    return [...actives].map((active) => {
      const answer = answers.get(active);
      if (answer === undefined) {
        throw new RefusalError(
          'not-ready',
          `the active node ${active} did not answer in time, or runs another release`,
        );
      }
      return { ...answer, active };
    });
  }
}

function factsOf(entry: FlowFields, active: string): Pick<FoundFlow, 'flow' | 'isClosed'> {
  return { flow: viewFlow(entry, active), isClosed: isClosedTcp(entry) };
}

/** A kernel remembers the packets of an earlier path too. These count only for a direction without recent ones. */
function pathOf(holders: readonly string[], seenBy: (id: string) => number): FlowPath {
  const either = holders.filter((id) => seenBy(id) & Seen.either);
  const via = (direction: number): readonly string[] => {
    const ever = holders.filter((id) => seenBy(id) & direction);
    const recent = ever.filter((id) => seenBy(id) & Seen.recently);
    return recent.length + either.length > 0 ? recent : ever;
  };
  return { original: via(Seen.original), reply: via(Seen.reply), either };
}
