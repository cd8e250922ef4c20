import type { FlowFields } from '@raftwall/flow-table';
import type { NodeOptions, ReplicatorOptions } from '../../base/options.ts';
import type { Consensus, HostFacts } from '../../base/ports.ts';
import { PeerCalls } from '../../cluster/calls/peer-calls.ts';
import { Questions } from '../../cluster/calls/questions.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { Announcer } from '../../cluster/members/announcer.ts';
import { FeatureAgreement } from '../../cluster/members/feature-agreement.ts';
import { JoinProgress } from '../../cluster/members/join-progress.ts';
import { LeaderDuties } from '../../cluster/members/leader-duties.ts';
import { LeadershipWatch } from '../../cluster/members/leadership-watch.ts';
import { RollCall } from '../../cluster/members/roll-call.ts';
import { policyOf } from '../../cluster/role/modes/policies.ts';
import { activeOf, isCapturing } from '../../cluster/role/state.ts';
import { DigestWatch } from '../../health/verify/digest-watch.ts';
import { Survey } from '../../health/verify/survey.ts';
import { Verification } from '../../health/verify/verification.ts';
import { Departure } from '../../moves/departure.ts';
import { Preparation } from '../../moves/preparation.ts';
import { PromotionTimes } from '../../operator/member/promotion-times.ts';
import { FirewallFlows } from '../../operator/orders/firewall-flows.ts';
import type { Capture } from '../../replication/capture/capture.ts';
import type { GroupSelectors } from '../../replication/flows/group-selectors.ts';
import { DifferenceList } from '../../replication/resync/difference-list.ts';
import type { ReplicatorDependencies } from '../dependencies.ts';
import { Firewall } from '../firewall/firewall.ts';
import type { TrafficGroup } from '../group/traffic-group.ts';

/** The parts that a node has once, however many traffic groups there are. */
export interface NodeParts {
  readonly consensus: Consensus;
  /** null on a witness. */
  readonly firewall: Firewall | null;
  readonly flows: FirewallFlows | null;
  readonly digestWatch: DigestWatch;
  readonly verification: Verification;
  readonly survey: Survey;
  readonly questions: Questions;
  readonly calls: PeerCalls;
  readonly announcer: Announcer;
  readonly rollCall: RollCall;
  readonly leaderDuties: LeaderDuties;
  readonly departure: Departure;
  readonly preparation: Preparation;
  readonly featureAgreement: FeatureAgreement;
  readonly joinProgress: JoinProgress;
  readonly leadershipWatch: LeadershipWatch;
  readonly promotionTimes: PromotionTimes;
}

/** What makes a node a firewall's. */
export interface FirewallSetup {
  readonly options: ReplicatorOptions;
  readonly dependencies: ReplicatorDependencies;
}

export function makeNodeParts(
  options: NodeOptions,
  context: NodeContext,
  selectors: GroupSelectors,
  setup: FirewallSetup | null,
): NodeParts {
  const { node, checks, activity } = options;
  const { consensus } = context;
  // The log knows a witness by its empty kernel incarnation.
  const self = { node, kernelIncarnation: setup?.options.kernelIncarnation ?? '' };
  const policy = policyOf(setup?.options.vrrpMode ?? null);
  const questions = new Questions({ ...checks, node }, context);
  const calls = new PeerCalls(node, context);
  const rollCall = new RollCall({ ...self, answerMs: activity.rollCallMs }, context);
  const announcer: Announcer = new Announcer(self, context, () => ({
    ...(firewall?.ownAddresses.current ?? { addresses: [], interfaces: [], floating: [] }),
    ready: firewall?.isReady ?? false,
    isInSync: firewall?.groups.every(({ isReady }) => isReady) ?? false,
    isRestored: firewall?.restore?.status?.outcome === 'restored',
  }));
  const shared = { ...context, selectors, questions, calls, rollCall, announcer };
  const firewall = setup && new Firewall(setup.options, { ...setup.dependencies, ...shared });
  const groups = firewall?.groups ?? [];
  const preparation = new Preparation({ ...activity, node }, { ...context, groups });
  const routed = {
    routes: firewall?.routes ?? null,
    hook: firewall?.hook ?? null,
    steering: () => firewall?.context.steering() ?? null,
    hasUnreported: () => firewall?.link.hasUnreported ?? false,
  };
  const hurry = (): void => firewall?.context.kernel.hurry();
  return {
    ...{ consensus, firewall, questions, calls, rollCall, announcer, preparation },
    flows: firewall && new FirewallFlows(firewall),
    featureAgreement: new FeatureAgreement(context),
    joinProgress: new JoinProgress(context),
    leadershipWatch: new LeadershipWatch({ node }, context),
    promotionTimes: new PromotionTimes(groups, context.clock),
    leaderDuties: new LeaderDuties({ ...self, activity }, policy, context, () =>
      groups.map(({ name, activity: { state: vrrp }, state }) => ({ name, vrrp, state })),
    ),
    departure: new Departure(
      { ...activity, node },
      { ...context, policy, groups, preparation, hurry, ...routed },
    ),
    survey: new Survey(checks, {
      ...context,
      calls,
      hostFacts: () => countAndRead(groups, context),
    }),
    verification: makeVerification(options, { ...context, calls }, groups),
    digestWatch: new DigestWatch(
      { node, intervalMs: checks.digestIntervalMs },
      { ...context, isActive: () => groups[0]?.role.name === 'active' },
    ),
  };
}

/** `doctor` reads the coverage after the host facts, so the flows are counted again. */
async function countAndRead(
  groups: readonly TrafficGroup[],
  context: NodeContext,
): Promise<HostFacts> {
  const active = groups.filter(({ role }) => isCapturing(role));
  const counted = active.map(({ parts }) => parts.resync.run('survey', 'inspect'));
  const [facts] = await Promise.all([context.hostFacts(), Promise.allSettled(counted)]);
  return facts;
}

function makeVerification(
  options: NodeOptions,
  context: NodeContext & { readonly calls: PeerCalls },
  groups: readonly TrafficGroup[],
): Verification {
  const captureOf = (flow: FlowFields): Capture | undefined =>
    groups.find(({ domain }) => domain.contains(flow))?.parts.capture;
  return new Verification(
    { ...options.checks, node: options.node },
    {
      ...context,
      active: () => activeOf(context.state.group(options.groups[0]!.name)),
      inspect: async (namedMax) => {
        const all = new DifferenceList(namedMax);
        for (const { parts } of groups) {
          const round = await parts.resync.run('verify', 'inspect');
          if (round?.found === undefined) return null;
          all.addAll(round.found);
          await parts.expectations.inspect(all);
        }
        return all;
      },
      repair: async () => {
        for (const { parts } of groups) await parts.resync.run('verify --repair', 'repair');
      },
      tableRepair: {
        made: (flow) => captureOf(flow)?.report(flow, false),
        gone: (flow) => captureOf(flow)?.reportGone(flow),
        flush: () => {
          for (const { parts } of groups) parts.capture.flush();
        },
      },
    },
  );
}
