import type { FlowFields } from '@raftwall/flow-table';
import type { Announcer } from '../cluster/announcer.ts';
import type { RollCall } from '../cluster/roll-call.ts';
import type { Steering } from '../cluster/steering/steering.ts';
import { Domain } from '../flows/domain.ts';
import type { GroupSelectors } from '../flows/group-selectors.ts';
import type { ReplicationRules } from '../flows/replication-rules.ts';
import { CommandKind, encodeCommand, encodeDeflated } from '../log/command.ts';
import { isAgreed } from '../log/feature-level.ts';
import type { NodeContext } from '../log/node-context.ts';
import type { Questions } from '../log/questions.ts';
import type { CensusDependencies } from '../operator/checks/census.ts';
import type { HooksWatch } from '../operator/checks/hooks-watch.ts';
import { CarriedFlows } from '../operator/traffic/carried-flows.ts';
import type { ReplicatorOptions } from '../options.ts';
import type { PathClient } from '../path/path-client.ts';
import { Room } from '../path/room.ts';
import type { KernelView } from '../ports.ts';
import { activeOf, type Input, type RestorePhase } from '../role/state.ts';
import { Capture } from '../table/capture/capture.ts';
import type { ForeignDeletes } from '../table/capture/foreign-deletes.ts';
import type { UnprotectedFlows } from '../table/capture/unprotected-flows.ts';
import { Applier } from '../table/inject/applier.ts';
import { CommittedChanges } from '../table/inject/committed-changes.ts';
import { serveAdoption } from '../table/relay/adoption.ts';
import { Forwarders } from '../table/relay/forwarders.ts';
import type { Forwarding } from '../table/relay/forwarding.ts';
import { OwnerChanges } from '../table/relay/owner-changes.ts';
import { UnseenPackets } from '../table/relay/unseen-packets.ts';
import { ExpectationComparison } from '../table/resync/expectation-comparison.ts';
import { KernelEvents } from '../table/resync/kernel-events.ts';
import { Promotion } from '../table/resync/promotion.ts';
import { ReconcileSchedule } from '../table/resync/reconcile-schedule.ts';
import { Reconciler } from '../table/resync/reconciler.ts';
import { ReturnedVips } from '../table/resync/returned-vips.ts';
import type { DumpObserver, Truth } from '../table/resync/scan.ts';
import type { Turns } from '../tasks.ts';
import type { ReplicatorDependencies } from './dependencies.ts';

/** What the traffic groups of a firewall share. */
export interface FirewallContext extends NodeContext, Omit<ReplicatorDependencies, 'kernel'> {
  readonly kernel: KernelView;
  readonly path: PathClient;
  /** Sends the data path its settings, if they have changed. */
  readonly publish: () => void;
  readonly needsLog: () => boolean;
  /** Whether packets have changed a flow here that another node has yet to commit. */
  readonly hasUnreported: () => boolean;
  readonly selectors: GroupSelectors;
  readonly steering: () => Steering | null;
  readonly restorePhase: () => RestorePhase;
  /** Resyncs run one at a time, because they mark the same rows. */
  readonly rounds: Turns;
  readonly questions: Questions;
  readonly announcer: Announcer;
  readonly rollCall: RollCall;
  readonly hooksWatch: HooksWatch;
  readonly foreignDeletes: ForeignDeletes;
  readonly rules: ReplicationRules;
  /** Whether this node is MASTER of another group than that. */
  readonly isMasterBeside: (group: string) => boolean;

  readonly sync: UnprotectedFlows;
}

/** The data path of one traffic group. */
export interface GroupParts {
  readonly domain: Domain;
  readonly capture: Capture;
  readonly room: Room;
  readonly applier: Applier;
  readonly changes: CommittedChanges;
  readonly kernelEvents: KernelEvents;
  readonly reconciler: Reconciler;
  readonly schedule: ReconcileSchedule;
  readonly expectations: ExpectationComparison;
  readonly promotion: Promotion;
  readonly returnedVips: ReturnedVips;
  readonly forwarders: Forwarders;
  readonly ownerChanges: OwnerChanges;
  /** Whether packets pass this standby. */
  readonly isForwarding: () => boolean;
  readonly census: CensusDependencies;
  readonly carried: CarriedFlows;
}

/** All that the data path knows of the role. */
export interface RolePort {
  readonly dispatch: (input: Input) => void;
  readonly mayClean: () => boolean;
  readonly hasGap: () => boolean;
  readonly isReady: () => boolean;
  /** Whether the node is neither MASTER nor active. */
  readonly isBackup: () => boolean;
  readonly forwarding: Forwarding;
  /** A dump of the active node's kernel begins. */
  readonly observeDump: (truth: Truth) => DumpObserver;
}

export function makeGroupParts(
  group: string,
  options: ReplicatorOptions,
  context: FirewallContext,
  role: RolePort,
): GroupParts {
  const { node } = options;
  const { hasGap, isReady, forwarding, mayClean } = role;
  const { writesKernel } = options.applier;
  const mayRelay = (): boolean => writesKernel && isAgreed(context.state, CommandKind.question);
  const isRelaying = (): boolean => role.isBackup() && mayRelay();
  const isForwarding = (): boolean => isRelaying() && forwarding.isOn;
  const poll = (): void => role.dispatch({ kind: 'poll' });
  const domain = new Domain(options.domain, (flow) => context.selectors.isIn(group, flow));
  const room = new Room(options.room, context.kernel);
  const applier: Applier = new Applier(options.applier, {
    ...context,
    ...{ room, domain, onProgress: poll },
    mayHaveOpened: (flow) => capture.admission.isSync(flow),
    onRepairNeeded: (reason) => schedule.request(reason),
  });
  const capture: Capture = makeCapture(options, context, { domain, applier }, role, () =>
    promotion.forget(),
  );
  const injecting = { ...context, domain, room, applier, isForwarding };
  const self = { group, node };
  const forwarders = new Forwarders(self, context);
  const replicatesDeletes = options.capture.foreignDeletes !== 'restore';
  const ownerChanges = new OwnerChanges({ ...self, replicatesDeletes }, { ...context, capture });
  const shared = { ...injecting, ownerChanges, group, capture, forwarders, mayClean, isReady };
  serveAdoption(group, writesKernel, shared);
  const carried = makeCarried(options, { ...injecting, capture });
  const reconciler: Reconciler = new Reconciler(options.reconciler, {
    ...shared,
    unseen: new UnseenPackets(shared),
    isShared: () => (capture.running ? forwarders.isShared : isForwarding()),
    observe: (truth) => carried.observe(capture.running ? role.observeDump(truth) : null),
  });
  const promotion: Promotion = new Promotion({ ...options, group }, { ...shared, reconciler });
  const expectations = new ExpectationComparison(shared);
  const schedule: ReconcileSchedule = new ReconcileSchedule(options.reconciler, {
    ...shared,
    ...{ reconciler, promotion, expectations, hasGap, onRound: poll },
  });
  const returnedVips = new ReturnedVips(context.clock);
  const kernelEvents: KernelEvents = new KernelEvents({
    ...shared,
    ...{ reconciler, returnedVips, hasGap },
    notePacket: () => isRelaying() && forwarding.notePacket() && context.publish(),
  });
  return {
    ...{ forwarders, ownerChanges, isForwarding, kernelEvents, carried, returnedVips },
    ...{ domain, capture, room, applier, reconciler, schedule, expectations, promotion },
    changes: new CommittedChanges(node, {
      ...shared,
      wasBackup: () => promotion.wasBackup,
      fill: () => promotion.fill(),
    }),
    census: { node, capture, domain, groupOf: (flow) => groupOf(flow, group, options, context) },
  };
}

function makeCarried(
  { replication }: ReplicatorOptions,
  parts: FirewallContext &
    Pick<GroupParts, 'domain' | 'applier' | 'capture'> & { readonly isForwarding: () => boolean },
): CarriedFlows {
  return new CarriedFlows(replication?.asymmetric ?? false, {
    ...parts,
    hold: parts.applier.hold,
    isActive: () => parts.capture.running,
  });
}

function makeCapture(
  options: ReplicatorOptions,
  context: FirewallContext,
  { domain, applier }: Pick<GroupParts, 'domain' | 'applier'>,
  { dispatch, hasGap }: RolePort,
  onUnnotedLoss: () => void,
): Capture {
  return new Capture(
    { ...options.capture, node: options.node, retryMs: options.activity.retryMs },
    {
      ...context,
      ...{ domain, hasGap, onUnnotedLoss },
      encode: (batch) =>
        isAgreed(context.state, CommandKind.deflated)
          ? encodeDeflated(batch)
          : encodeCommand(batch),
      restore: (slot) => applier.restore(slot),
      flowsMax: () => context.state.flowsMax,
      onLostSequence: () => dispatch({ kind: 'sequence-lost' }),
      onLostEvents: () => dispatch({ kind: 'events-lost' }),
    },
  );
}

/** Flows of no group belong to the first group that is active on this node, so that each is counted once. */
function groupOf(
  flow: FlowFields,
  group: string,
  { groups, node }: ReplicatorOptions,
  { selectors, state }: FirewallContext,
): 'own' | 'none' | 'other' {
  const selected = groups[selectors.indexOf(flow)];
  if (selected !== undefined) return selected.name === group ? 'own' : 'other';
  const first = groups.find(({ name }) => activeOf(state.group(name)) === node);
  return first?.name === group ? 'none' : 'other';
}
