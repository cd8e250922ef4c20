import type { FlowFields } from '@raftwall/flow-table';
import type { ReplicatorOptions } from '../../base/options.ts';
import type { Activity, KernelView } from '../../base/ports.ts';
import type { Turns } from '../../base/tasks.ts';
import type { PeerCalls } from '../../cluster/calls/peer-calls.ts';
import type { Questions } from '../../cluster/calls/questions.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import type { Announcer } from '../../cluster/members/announcer.ts';
import type { RollCall } from '../../cluster/members/roll-call.ts';
import type { Sleep } from '../../cluster/members/sleep.ts';
import { activeOf, type Input, type RestorePhase } from '../../cluster/role/state.ts';
import type { CensusDependencies } from '../../health/coverage/census.ts';
import type { ProbeBudget } from '../../health/path-checks/probe-budget.ts';
import { CarriedFlows } from '../../health/traffic/carried-flows.ts';
import type { UnrepliedCandidates } from '../../health/traffic/unreplied-candidates.ts';
import { Capture } from '../../replication/capture/capture.ts';
import type { DataThreadClient } from '../../replication/data-thread/client.ts';
import type { ForeignDeletes } from '../../replication/ended/foreign-deletes.ts';
import { RevokedKeys } from '../../replication/ended/revoked-keys.ts';
import { Tenure, type TenureContext } from '../../replication/ended/tenure.ts';
import { KernelEvents } from '../../replication/events/kernel-events.ts';
import { Admission } from '../../replication/flows/admission.ts';
import { Domain } from '../../replication/flows/domain.ts';
import type { GroupSelectors } from '../../replication/flows/group-selectors.ts';
import type { ReplicationRules } from '../../replication/flows/replication-rules.ts';
import type { GroupContext } from '../../replication/group-context.ts';
import { Applier } from '../../replication/inject/applier.ts';
import { CommittedChanges } from '../../replication/inject/committed-changes.ts';
import { Room } from '../../replication/kernel/capacity.ts';
import type { HooksWatch } from '../../replication/kernel/hooks-watch.ts';
import { Forwarders } from '../../replication/relay/forwarders.ts';
import { Forwarding } from '../../replication/relay/forwarding.ts';
import { OwnerChanges } from '../../replication/relay/owner-changes.ts';
import { ExpectationComparison } from '../../replication/resync/expectation-comparison.ts';
import { Promotion } from '../../replication/resync/promotion.ts';
import { Resync } from '../../replication/resync/resync.ts';
import { ResyncSchedule } from '../../replication/resync/resync-schedule.ts';
import type { DumpObserver, Truth } from '../../replication/resync/scan.ts';
import type { Steering } from '../../replication/steering/steering.ts';
import type { UnprotectedFlows } from '../../replication/sync-mode/unprotected-flows.ts';
import type { ReplicatorDependencies } from '../dependencies.ts';

/** What the traffic groups of a firewall share. */
export interface FirewallContext extends NodeContext, Omit<ReplicatorDependencies, 'kernel'> {
  readonly kernel: KernelView;
  readonly dataThread: DataThreadClient;
  /** Sends the data thread its settings, if they have changed. */
  readonly publish: () => void;
  readonly needsLog: () => boolean;
  readonly commitsRarely: () => boolean;
  /** Whether packets have changed a flow here that another node has yet to commit. */
  readonly hasUnreported: () => boolean;
  readonly selectors: GroupSelectors;
  readonly steering: () => Steering | null;
  readonly allVips: () => readonly string[];
  /** This firewall's addresses that it has had only as MASTER. */
  readonly floating: () => readonly string[];
  readonly probeBudget: ProbeBudget;
  readonly unreplied: UnrepliedCandidates;
  /** Why the proofs of this firewall's kernel have been failing for a while. */
  readonly proofFailure: () => string | null;
  readonly restorePhase: () => RestorePhase;
  /** Resyncs run one at a time, because they mark the same rows. */
  readonly rounds: Turns;
  readonly questions: Questions;
  readonly calls: PeerCalls;
  readonly announcer: Announcer;
  readonly rollCall: RollCall;
  readonly hooksWatch: HooksWatch;
  readonly sleep: Sleep;
  readonly foreignDeletes: ForeignDeletes;
  readonly rules: ReplicationRules;
  /** Whether this node is MASTER of another group than that. */
  readonly isMasterBeside: (group: string) => boolean;

  readonly sync: UnprotectedFlows;
}

/** The parts that move the flows of one traffic group. */
export interface GroupParts extends GroupContext {
  readonly applier: Applier;
  readonly capture: Capture;
  readonly changes: CommittedChanges;
  readonly kernelEvents: KernelEvents;
  readonly resync: Resync;
  readonly schedule: ResyncSchedule;
  readonly expectations: ExpectationComparison;
  readonly promotion: Promotion;
  readonly forwarding: Forwarding;
  readonly forwarders: Forwarders;
  readonly ownerChanges: OwnerChanges;
  readonly census: CensusDependencies;
  readonly carried: CarriedFlows;
}

/** All that these parts know of the role. */
export interface RolePort extends Pick<TenureContext, 'vipStamps' | 'followsVips'> {
  readonly dispatch: (input: Input) => void;
  readonly mayClean: () => boolean;
  readonly hasGap: () => boolean;
  readonly hasLostTraffic: () => boolean;
  readonly isReady: () => boolean;
  /** Whether the node is neither MASTER nor active. */
  readonly isBackup: () => boolean;
  readonly activity: Activity;
  readonly untestedOnPath: CensusDependencies['untestedOnPath'];
  /** A dump of the active node's kernel begins. */
  readonly observeDump: (truth: Truth) => DumpObserver;
}

/** @param parts they are made after their context */
function makeGroupContext(
  group: string,
  options: ReplicatorOptions,
  firewall: FirewallContext,
  role: RolePort,
  parts: () => GroupParts,
): GroupContext {
  const { selectors, table } = firewall;
  const position = options.groups.findIndex(({ name }) => name === group);
  const isOwnRow = (slot: number): boolean => selectors.indexOfRow(table, slot) === position;
  const basics = { ...firewall, ...role, options, group, isOwnRow };
  return {
    ...basics,
    tenure: new Tenure(basics),
    revoked: new RevokedKeys({
      ...basics,
      onRevoked: (flow) => parts().resync.noteEvent(flow),
    }),
    isMaster: () => role.activity.mastering,
    domain: new Domain(options.domain, (flow) => selectors.isIn(group, flow)),
    admission: new Admission(options.capture, firewall.rules),
    room: new Room(options.room, firewall.kernel),
    isForwarding: () => isRelaying(options, role) && parts().forwarding.isOn,
    requestResync: (reason) => parts().schedule.request(reason),
  };
}

function isRelaying({ applier }: ReplicatorOptions, role: RolePort): boolean {
  return role.isBackup() && applier.writesKernel;
}

/** Each part gets the group's context, of which its `Context` type picks some fields, and the other parts that it uses. */
export function makeGroupParts(
  group: string,
  options: ReplicatorOptions,
  firewall: FirewallContext,
  role: RolePort,
): GroupParts {
  const { foreignDeletes, sync, isMasterBeside, rounds, proxySockets, disk } = firewall;
  const { activity } = role;
  const context = makeGroupContext(group, options, firewall, role, () => parts);
  const applier = new Applier(context);
  const onUnnotedLoss = (): void => promotion.forget();
  const capture = new Capture({ ...context, applier, foreignDeletes, sync, onUnnotedLoss });
  const forwarders = new Forwarders(context);
  const forwarding: Forwarding = new Forwarding({
    ...context,
    forwarders,
    activity,
    isMasterBeside,
  });
  const carried = new CarriedFlows(options.replication?.asymmetric ?? false, {
    ...context,
    timeouts: applier.timeouts,
    isActive: () => capture.running,
  });
  const ownerChanges = new OwnerChanges({ ...context, capture });
  const expectations = new ExpectationComparison({ ...context, applier, capture, ownerChanges });
  const resync: Resync = new Resync({
    ...context,
    applier,
    capture,
    expectations,
    forwarders,
    rounds,
    proxySockets,
    observe: (truth) =>
      firewall.unreplied.observe(carried.observe(capture.running ? role.observeDump(truth) : null)),
  });
  const promotion: Promotion = new Promotion({ ...context, applier, capture, resync });
  const schedule: ResyncSchedule = new ResyncSchedule({ ...context, applier, resync });
  const kernelEvents = new KernelEvents({
    ...context,
    applier,
    capture,
    foreignDeletes,
    forwarders,
    ownerChanges,
    resync,
    sync,
    notePacket: () => isRelaying(options, role) && forwarding.notePacket() && firewall.publish(),
  });

  const parts: GroupParts = {
    ...context,
    applier,
    capture,
    carried,
    expectations,
    forwarders,
    forwarding,
    kernelEvents,
    ownerChanges,
    promotion,
    resync,
    schedule,
    changes: new CommittedChanges({ ...context, applier, disk }),
    census: censusOf({ ...context, applier, capture }, firewall, role),
  };
  return parts;
}

function censusOf(
  {
    group,
    options,
    domain,
    applier,
    capture,
  }: GroupContext & Pick<GroupParts, 'applier' | 'capture'>,
  firewall: FirewallContext,
  role: RolePort,
): CensusDependencies {
  return {
    node: options.node,
    capture,
    domain,
    proxySockets: firewall.proxySockets,
    groupOf: (flow) => groupOf(flow, group, options, firewall),
    untestedOnPath: role.untestedOnPath,
    // Without a policy, the operator has only just lowered the default.
    hasLongerPolicy: (entry) =>
      applier.timeouts.exceedsDefault(entry) && firewall.hasTimeoutPolicies?.() === true,
  };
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
