import type { FlowFields } from '@raftwall/flow-table';
import { Announcer } from './activity/announcer.ts';
import { Departure } from './activity/departure.ts';
import { HolderFirst } from './activity/holder-first.ts';
import type { OwnAddresses } from './activity/own-addresses.ts';
import { Preparation } from './activity/preparation.ts';
import { RollCall } from './activity/roll-call.ts';
import { UnfitLeader } from './activity/unfit-leader.ts';
import type { EventLog } from './admin/event-log.ts';
import { JoinProgress } from './admin/join-progress.ts';
import { LeadershipWatch } from './admin/leadership-watch.ts';
import { HooksWatch } from './apply/hooks-watch.ts';
import { ForeignDeletes } from './capture/foreign-deletes.ts';
import { serveExplain } from './coverage/explain-answers.ts';
import type { NodeContext } from './node-context.ts';
import type { ReplicatorOptions } from './options.ts';
import type { Consensus } from './ports.ts';
import type { ReplicatorDependencies } from './replicator-dependencies.ts';
import { FeatureAgreement } from './state/feature-agreement.ts';
import type { TrafficGroup } from './traffic-group.ts';
import { DifferenceList } from './verify/difference-list.ts';
import { DigestWatch } from './verify/digest-watch.ts';
import { Questions } from './verify/questions.ts';
import { Survey } from './verify/survey.ts';
import { Verification, type VerificationDependencies } from './verify/verification.ts';
import type { TableRepair } from './verify/verification-answers.ts';

/** The parts that a node has once, however many traffic groups there are. */
export interface NodeParts {
  readonly consensus: Consensus;
  readonly hooksWatch: HooksWatch;
  readonly foreignDeletes: ForeignDeletes;
  readonly digestWatch: DigestWatch;
  readonly verification: Verification;
  readonly survey: Survey;
  readonly questions: Questions;
  readonly announcer: Announcer;
  readonly rollCall: RollCall;
  readonly holderFirst: HolderFirst;
  readonly unfitLeader: UnfitLeader;
  readonly departure: Departure;
  readonly preparation: Preparation;
  readonly featureAgreement: FeatureAgreement;
  readonly joinProgress: JoinProgress;
  readonly leadershipWatch: LeadershipWatch;
}

type Inspect = VerificationDependencies['inspect'];

/** What these parts are joined by. */
export interface NodePartsContext extends ReplicatorDependencies {
  readonly consensus: Consensus;
  readonly events: EventLog;
  readonly replayedUntil: NodeContext['replayedUntil'];
  readonly appliedIndex: NodeContext['appliedIndex'];
  readonly groups: readonly TrafficGroup[];
  readonly ownAddresses: OwnAddresses;
}

/** Makes the parts and tells each what it needs. */
export function makeNodeParts(options: ReplicatorOptions, context: NodePartsContext): NodeParts {
  const { node, kernelIncarnation, checks } = options;
  const { groups } = context;
  const isLevel = () => groups.every(({ parts }) => parts.readiness.ready);
  const isReady = () =>
    groups.some(({ parts }) => parts.readiness.ready) &&
    groups.every((group) => group.parts.readiness.ready || group.isNobodys);
  const preparation = new Preparation({ ...options.activity, node }, context);
  const questions = new Questions({ ...checks, node }, context);
  const active = () => groups.map(({ parts }) => parts).filter(({ capture }) => capture.running);
  const activeGroups = () => active().map(({ census }) => census.dependencies);
  serveExplain({ ...context, questions, activeGroups });
  // Whoever asks for a survey reads the coverage next.
  const hostFacts = async (): ReturnType<NodeContext['hostFacts']> => {
    const counted = active().map(({ reconciler }) => reconciler.run('survey', 'inspect'));
    const [facts] = await Promise.all([context.hostFacts(), Promise.allSettled(counted)]);
    return facts;
  };
  return {
    consensus: context.consensus,
    questions,
    preparation,
    featureAgreement: new FeatureAgreement({ node }, context),
    joinProgress: new JoinProgress(context),
    leadershipWatch: new LeadershipWatch({ node }, context),
    foreignDeletes: new ForeignDeletes(context),
    departure: new Departure(
      { ...options.activity, node, vrrpMode: options.vrrpMode },
      { ...context, preparation },
    ),
    holderFirst: new HolderFirst(
      {
        ...{ node, vrrpMode: options.vrrpMode, handoverMs: options.activity.handoverMs },
        group: options.groups[0]!.name,
      },
      context,
    ),
    unfitLeader: new UnfitLeader(
      {
        ...{ node, kernelIncarnation, vrrpMode: options.vrrpMode },
        takeoverMs: options.activity.leaveMs,
      },
      context,
    ),
    hooksWatch: new HooksWatch(options.hooks, context),
    rollCall: new RollCall(
      { node, kernelIncarnation, answerMs: options.activity.rollCallMs },
      context,
    ),
    survey: new Survey({ ...checks, node }, { ...context, hostFacts }),
    verification: new Verification(
      { ...checks, node },
      {
        ...context,
        active: () => activeOf(context.state, options),
        inspect: (namedMax) => inspectAll(groups, namedMax),
        repair: async () => {
          for (const { parts } of groups) await parts.schedule.run('verify --repair');
        },
        tableRepair: tableRepairOf(groups),
      },
    ),
    digestWatch: new DigestWatch(
      { node, intervalMs: checks.digestIntervalMs },
      { ...context, isActive: () => groups[0]?.parts.activation.state === 'active' },
    ),
    announcer: new Announcer({ node, kernelIncarnation }, { ...context, isReady, isLevel }),
  };
}

/** What differs in any of them; null if one cannot be compared now. */
async function inspectAll(groups: readonly TrafficGroup[], namedMax: number): ReturnType<Inspect> {
  const all = new DifferenceList(namedMax);
  for (const { parts } of groups) {
    const round = await parts.reconciler.run('verify', 'inspect');
    if (round?.found === undefined) return null;
    all.addAll(round.found);
  }
  return all;
}

/** The group that the flow belongs to says it, if this node is its active one. */
function tableRepairOf(groups: readonly TrafficGroup[]): TableRepair {
  const captureOf = (flow: FlowFields) =>
    groups.find(({ domain }) => domain.contains(flow))?.parts.capture;
  return {
    made: (flow) => captureOf(flow)?.report(flow, false),
    gone: (flow) => captureOf(flow)?.reportGone(flow),
    flush: () => {
      for (const { parts } of groups) parts.capture.flush();
    },
  };
}

function activeOf(state: NodeContext['state'], { groups }: ReplicatorOptions): string | null {
  const { node, released } = state.group(groups[0]!.name);
  return released ? null : node;
}
