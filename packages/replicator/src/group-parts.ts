import { type FlowFields, type FlowKeyFields, FlowRecord } from '@raftwall/flow-table';
import { Activation } from './activity/activation.ts';
import type { ActiveWatch } from './activity/active-watch.ts';
import { HolderWatch } from './activity/holder-watch.ts';
import { LastResort } from './activity/last-resort.ts';
import type { Promotion } from './activity/promotion.ts';
import { Readiness } from './activity/readiness.ts';
import { Rescue } from './activity/rescue.ts';
import { SignOfLife } from './activity/sign-of-life.ts';
import type { Applier } from './apply/applier.ts';
import type { Room } from './apply/room.ts';
import { Capture } from './capture/capture.ts';
import { CaptureGap } from './capture/capture-gap.ts';
import { KernelEvents } from './capture/kernel-events.ts';
import { settle } from './capture/settle.ts';
import { GroupCensus } from './coverage/group-census.ts';
import type { Domain } from './flows/domain.ts';
import type { NodeContext } from './node-context.ts';
import type { ReplicatorOptions } from './options.ts';
import { type Consensus, KernelEventKind } from './ports.ts';
import { ExpectationComparison } from './reconcile/expectation-comparison.ts';
import { ReconcileSchedule } from './reconcile/reconcile-schedule.ts';
import {
  type ReconcileResult,
  Reconciler,
  type ReconcilerDependencies,
} from './reconcile/reconciler.ts';
import type { Turns } from './reconcile/turns.ts';
import type { GroupPorts } from './replicator-dependencies.ts';
import type { GroupSelectors } from './state/group-selectors.ts';

/** The parts of one traffic group that need the log. */
export interface GroupParts {
  readonly consensus: Consensus;
  readonly capture: Capture;
  readonly gap: CaptureGap;
  readonly census: GroupCensus;
  readonly rescue: Rescue;
  readonly reconciler: Reconciler;
  readonly schedule: ReconcileSchedule;
  readonly kernelEvents: KernelEvents;
  readonly activation: Activation;
  readonly signOfLife: SignOfLife;
  readonly holderWatch: HolderWatch;
  readonly lastResort: LastResort;
  readonly readiness: Readiness;
}

/** What the parts are joined by. */
export interface GroupContext extends NodeContext, GroupPorts {
  readonly domain: Domain;
  readonly applier: Applier;
  readonly room: Room;
  readonly promotion: Promotion;
  readonly activeWatch: ActiveWatch;
  readonly group: string;
  readonly selectors: GroupSelectors;
  readonly rounds: Turns;
  /** Its active node asks for leadership (rule A5). */
  readonly leads: boolean;
  readonly truth: ReconcilerDependencies['truth'];
  readonly mayClean: () => boolean;
  readonly mayLead: () => boolean;
  readonly obstacle: () => string | null;
  readonly hasHeardActive: () => boolean;
  readonly onActive: (epoch: number) => void;
  readonly onInactive: (yielded: boolean) => void;
  readonly onReadiness: (ready: boolean) => void;
}

/** Makes the parts and tells each what it needs of the others. */
export function makeGroupParts(options: ReplicatorOptions, context: GroupContext): GroupParts {
  const { group } = context;
  const capture = makeCapture(options, context, () => activation.restart());
  const activation = makeActivation(options, context, capture);
  const { node, activity } = options;
  const gap: CaptureGap = new CaptureGap({
    ...context,
    settle: () => settle(capture, context, activity.settleMs),
    onChange: () => signOfLife.give(),
  });
  const census: GroupCensus = new GroupCensus({
    ...{ node, capture, gap, domain: context.domain },
    groupOf: (flow) => groupOf(flow, options, context),
    onCounts: () => signOfLife.give(),
  });
  const signOfLife = new SignOfLife(
    { ...activity, node, group },
    {
      ...context,
      capture,
      hasGap: () => gap.isOpen || (activation.isCutOff && !context.consensus.isGuest),
      activeEpoch: () => (activation.state === 'active' ? activation.epoch : 0),
      coverage: () => census.json,
    },
  );
  const rescue = new Rescue(
    {
      node,
      group,
      flowsMax: options.reconciler.deletesMax,
      writesKernel: options.applier.writesKernel,
    },
    { ...context, capture },
  );
  const readiness = new Readiness(options.readiness, {
    ...context,
    askActive: () => context.announcer.repeat(),
    lack: () => context.hooksWatch.lack,
    shortage: () => context.room.shortage,
    kernelIndex: () => context.applier.kernelIndex,
    onChange: context.onReadiness,
  });
  const reconciler = new Reconciler(options.reconciler, {
    ...context,
    capture,
    isWhole: context.selectors.isWhole,
    observe: (truth) => {
      if (truth === 'table') return rescue.observer();
      return capture.running ? census.observer(truth) : null;
    },
  });
  const expectations = makeComparison(context, capture);
  return {
    consensus: context.consensus,
    ...{ capture, gap, census, rescue, signOfLife },
    activation,
    readiness,
    reconciler,
    schedule: new ReconcileSchedule(
      { ...options.reconciler, quorumLostMs: options.readiness.quorumLostMs },
      {
        ...context,
        reconciler,
        readiness,
        gap,
        expectations,
        onRound: (round) => tellRound(context, round),
      },
    ),
    kernelEvents: new KernelEvents({ ...context, capture, reconciler }),
    holderWatch: new HolderWatch(
      { node, group, holderLostMs: activity.holderLostMs },
      {
        ...context,
        state: () => context.state,
        wantsEpoch: () => context.activity.mastering || activation.keepsEpoch,
      },
    ),
    lastResort: new LastResort(
      {
        ...{ node, group, vrrpMode: options.vrrpMode, patienceMs: 2 * activity.leaveMs },
        kernelIncarnation: options.kernelIncarnation,
      },
      context,
    ),
  };
}

/** Flows of no group belong to the first group that is active on this node, so that each is counted once. */
function groupOf(
  flow: FlowFields,
  { groups, node }: ReplicatorOptions,
  { selectors, state, group }: GroupContext,
): 'own' | 'none' | 'other' {
  const selected = groups[selectors.indexOf(flow)];
  if (selected !== undefined) return selected.name === group ? 'own' : 'other';
  const isActive = (name: string): boolean =>
    state.group(name).node === node && !state.group(name).released;
  return groups.find(({ name }) => isActive(name))?.name === group ? 'none' : 'other';
}

function tellRound({ events, group }: GroupContext, round: ReconcileResult): void {
  const { reason, created, updated, deleted, durationMs } = round;
  const repairs = created + updated + deleted;
  const message = `kernel and table compared (${reason}): ${repairs} repairs`;
  events.add('reconcile', message, { reason, created, updated, deleted, durationMs, group });
}

function makeComparison(context: GroupContext, capture: Capture): ExpectationComparison {
  const { state, table, applier, selectors, group } = context;
  const flow = new FlowRecord();
  const isForeign = (master: FlowKeyFields): boolean => {
    const slot = selectors.isWhole ? -1 : table.find(master);
    if (slot < 0) return false;
    table.read(slot, flow);
    return !selectors.isIn(group, flow);
  };
  return new ExpectationComparison({
    ...context,
    expectations: state.expectations,
    isReplicated: (master) => table.find(master) >= 0 && !isForeign(master),
    isForeign,
    toLog: {
      made: (it) => capture.handleExpectation(KernelEventKind.new, it),
      gone: (it) => capture.handleExpectation(KernelEventKind.destroy, it),
      flush: () => capture.flush(),
    },
    toKernel: {
      made: (it) => applier.expectationChanged(it, 'expected'),
      gone: (it) => applier.expectationChanged(it, 'gone'),
    },
  });
}

function makeCapture(
  options: ReplicatorOptions,
  context: GroupContext,
  onLostSequence: () => void,
): Capture {
  const { retryMs } = options.activity;
  return new Capture(
    { ...options.capture, node: options.node, retryMs },
    {
      ...context,
      onLostSequence,
      restore: (slot) => context.applier.restore(slot),
      flowsMax: () => context.state.flowsMax,
    },
  );
}

function makeActivation(
  options: ReplicatorOptions,
  context: GroupContext,
  capture: Capture,
): Activation {
  const { node, kernelIncarnation } = options;
  const { group, leads } = context;
  return new Activation(
    {
      ...options.activity,
      ...{ group, leads, node, kernelIncarnation, quorumLostMs: options.readiness.quorumLostMs },
    },
    {
      ...context,
      state: () => context.state,
      callRoll: () => context.rollCall.run(),
      mayLead: context.mayLead,
      onMastering: () => context.applier.setMode('addOnly'),
      promote: () => context.promotion.run(),
      settle: () => settle(capture, context, options.activity.settleMs),
      beforeRelease: () => capture.flushAll(),
    },
  );
}
