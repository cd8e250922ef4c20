import type { FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import { type ReplicatorOptions, replicationDefaults } from '../../base/options.ts';
import type { ArrivalQueue, Clock, Kernel, ReplyQueue } from '../../base/ports.ts';
import { WaitingList } from '../../base/waiting-list.ts';
import { Admission } from '../flows/admission.ts';
import { Domain } from '../flows/domain.ts';
import { sameKey } from '../flows/flow-place.ts';
import { GroupSelectors } from '../flows/group-selectors.ts';
import { ReplicationRules } from '../flows/replication-rules.ts';
import { EntryTimeouts } from '../kernel/entry-timeouts.ts';
import { ClosedTuples } from './closed-tuples.ts';
import type { DataSettings, FromDataThread, GroupSettings, KeyChange } from './messages/channel.ts';
import { NewEntries } from './new-entries.ts';
import { NodeFeed } from './node-feed.ts';
import type { Role } from './planner/plan-facts.ts';
import { GenerationClock } from './records/generation-clock.ts';
import { PendingRecords } from './records/pending-records.ts';
import { inOneShape, startSettings } from './settings.ts';
import type { DataSetup } from './setup.ts';

export interface DataPorts {
  readonly kernel: Pick<
    Kernel,
    | 'listen'
    | 'hurry'
    | 'relax'
    | 'caughtUp'
    | 'newBatch'
    | 'execute'
    | 'lookup'
    | 'count'
    | 'countMax'
  >;
  readonly clock: Clock;
  readonly wallClockMs?: () => number;
  readonly replyQueue?: ReplyQueue | null;
  readonly arrivalQueue?: ArrivalQueue | null;
  readonly refusalQueue?: ReplyQueue | null;
  readonly challengeQueue?: ArrivalQueue | null;
  /** @returns false if this thread has no link to that firewall. The main thread then sends the message. */
  readonly sendToPeer?: (to: string, bytes: Uint8Array) => boolean;
  readonly post: (message: FromDataThread) => void;
}

type OnEntry = (entry: FlowFields, group: number, position: number) => void;

const clashedMs = 5_000;

/** The state that the parts of the data thread share. */
export class DataContext {
  readonly options: ReplicatorOptions;
  /** `kernel` lacks the methods that write, so that only `FlowBatch` can change an entry. */
  readonly ports: Omit<DataPorts, 'kernel'> & {
    readonly kernel: Omit<DataPorts['kernel'], 'newBatch' | 'execute'>;
  };
  readonly setup: DataSetup;
  readonly domains: readonly Domain[];
  readonly admission: Admission;
  readonly timeouts: EntryTimeouts;
  readonly generations: GenerationClock;
  readonly feed: NodeFeed;
  readonly records: PendingRecords;
  readonly newEntries: NewEntries;
  readonly closedTuples = new ClosedTuples();
  /**
   * Reply tuples that two flows have just shared, because two firewalls gave out the same NAT port. The server may still answer both flows,
   * so held packets with these tuples are dropped.
   */
  readonly clashed: WaitingList<null>;
  deadlineMs: number;
  settings: DataSettings;
  /** The index of the last log entry that has been merged into `records`, which has the flows of which this node knows more than the log. */
  index = 0;
  /** True from an overrun of the kernel's event socket until events are no longer being lost. */
  isLosingEvents = false;
  /** The cached time. The clock is read once for each batch of work, and not for each event. */
  nowMs: number;
  readonly selectors: GroupSelectors;
  /**
   * For each traffic group: when this thread learned of the present tenure. A tenure is the time in which this MASTER has a filled kernel
   * and alone forwards the group's packets (`GroupSettings.hasTenure`).
   */
  readonly #tenureSinceMs: number[] = [];
  /** A copy of the main thread's `RevokedKeys`: the keys of flows that an operator or a program has deleted on this MASTER. */
  readonly #revoked = new Set<string>();

  constructor(options: ReplicatorOptions, ports: DataPorts, setup: DataSetup) {
    const { replication = replicationDefaults, groups } = options;
    this.options = options;
    this.ports = ports;
    this.setup = setup;
    this.records = new PendingRecords(setup.cacheSizes.pendingRecords, (it) =>
      this.feed.young.release(it),
    );
    this.newEntries = new NewEntries(setup.cacheSizes.newEntries);
    this.domains = groups.map(() => new Domain(options.domain));
    this.admission = new Admission(options.capture, new ReplicationRules(replication));
    this.timeouts = new EntryTimeouts(options.applier, (flow) => this.admission.isSync(flow));
    this.generations = new GenerationClock(ports.clock, ports.wallClockMs?.());
    this.feed = new NodeFeed(
      ports,
      this.records,
      Boolean(ports.sendToPeer),
      options.capture.windowOperationsMax,
    );
    this.clashed = new WaitingList(clashedMs, 4_096, ports.clock);
    this.deadlineMs = replication.syncDeadlineMs;
    this.nowMs = ports.clock.nowMs();
    this.selectors = new GroupSelectors(groups);
    this.settings = startSettings(options);
  }

  setSettings(settings: DataSettings): void {
    for (const [at, { hasTenure }] of this.settings.groups.entries())
      if (!hasTenure) this.#tenureSinceMs[at] = this.ports.clock.nowMs();
    this.feed.young.releaseAll();
    this.settings = inOneShape(settings);
    this.generations.memberNumber = settings.number;
    this.timeouts.ofKernel = this.settings.timeouts;
    this.#setPace();
  }

  #setPace(): void {
    const { hasSync, hasDelayed } = this.admission.rules;
    const needsFirstPacket = hasSync || hasDelayed || this.options.capture.admit === 'all';
    const mayRoutineWait = this.settings.commitsRarely === true && !needsFirstPacket;
    this.feed.isRelaxed = mayRoutineWait;
    if (this.isAlone) this.ports.kernel.relax?.('all');
    else this.ports.kernel.relax?.(mayRoutineWait ? 'routine' : 'none');
  }

  /** Whether this node has no quorum and no connected firewall. It then cannot replicate any flow, so events need not be read at once. */
  get isAlone(): boolean {
    return !this.settings.hasQuorum && this.settings.peers.length === 0;
  }

  reconfigure({ domain, capture, replication = replicationDefaults }: ReplicatorOptions): void {
    for (const it of this.domains) it.reconfigure(domain);
    this.admission.setFilter(capture);
    this.admission.rules.replace(replication);
    this.deadlineMs = replication.syncDeadlineMs;
    this.#setPace();
  }

  /** The position of the flow's traffic group; -1 if the flow is not replicated. */
  groupOf(flow: FlowFields): number {
    const group = this.selectors.indexOf(flow);
    return group >= 0 && this.domains[group]!.reasonAgainst(flow) === null ? group : -1;
  }

  role(group: number): GroupSettings {
    return this.settings.groups[group]!;
  }

  /**
   * Looks up the replicated flows that have these keys. An entry with the status DYING counts as gone, because the kernel sends the DESTROY
   * event a moment before it removes the entry.
   */
  lookUp(keys: readonly FlowFields[], onFound: OnEntry): Promise<void> {
    return this.ports.kernel.lookup(keys, 'original', (at, entry) => {
      const group = entry.status & ConntrackStatus.dying ? -1 : this.groupOf(entry);
      if (group >= 0 && sameKey(entry, keys[at]!)) onFound(entry, group, at);
    });
  }

  /** For each group, this firewall's present state, as input for the planner (`plan`), which chooses the kernel commands. */
  planRoles(): readonly Role[] {
    const { timeouts, settings, generations, feed, admission } = this;
    const loss = this.isLosingEvents ? 'losing' : 'lost';
    return settings.groups.map((group, at) => ({
      mode: group.mode,
      epoch: group.epoch,
      forwards: group.forwards,
      wasMaster: group.wasMaster === true,
      hasResumed: group.hasResumed === true,
      tenureMs: this.tenureMs(at),
      timeouts,
      isSteered: settings.isSteered,
      uptimeMs: generations.uptimeMs,
      events: group.resyncedLosses === feed.losses && !this.isLosingEvents ? 'complete' : loss,
      isReplicated: (flow) => this.groupOf(flow) >= 0,
      isAdmitted: (flow) => admission.isAdmitted(flow),
    }));
  }

  /** For how long this thread has known of the group's present tenure (see `#tenureSinceMs`); 0 outside a tenure. */
  tenureMs(group: number): number {
    return this.role(group).hasTenure ? this.nowMs - this.#tenureSinceMs[group]! : 0;
  }

  changeRevoked(changes: readonly KeyChange[]): void {
    for (const [key, isRevoked] of changes) {
      if (isRevoked) this.#revoked.add(key);
      else this.#revoked.delete(key);
    }
  }

  /**
   * Whether an operator or a program has deleted the connection with this key here, and no packets pass another firewall. No other firewall
   * can then have opened a new connection with the key, so a flow that one of them sends is the deleted connection.
   */
  isRevoked(key: FlowKeyProbe, group: number): boolean {
    if (this.#revoked.size === 0 || !this.role(group).isOnlyForwarder) return false;
    return this.#revoked.has(key.text());
  }

  isActive(group: number): boolean {
    return this.role(group).mode === 'active';
  }

  /**
   * Whether the other firewalls can learn from the log of the connections that close in this kernel. That is so if this node commits the
   * closes itself, or if steering keeps each connection's packets on one firewall and an active node can commit the closes.
   */
  leavesToLog(group: number): boolean {
    const { hasQuorum, isSteered } = this.settings;
    return this.logs(group) || (hasQuorum && isSteered && this.role(group).active !== null);
  }

  /** Whether this kernel's events go into the log now: this is the group's active node, and it has a quorum. */
  logs(group: number): boolean {
    return this.settings.hasQuorum && this.isActive(group);
  }
}
