import type { FlowFields } from '@raftwall/flow-table';
import { Domain } from '../flows/domain.ts';
import { sameReply } from '../flows/flow-place.ts';
import { GroupSelectors } from '../flows/group-selectors.ts';
import { ReplicationRules } from '../flows/replication-rules.ts';
import { type ReplicatorOptions, replicationDefaults } from '../options.ts';
import type { ArrivalQueue, Clock, Kernel, ReplyQueue } from '../ports.ts';
import { Admission } from './admission.ts';
import { type FromPath, type GroupSettings, PathEvent, type PathSettings } from './channel.ts';
import { ClashedTuples } from './clashed-tuples.ts';
import { GenerationClock } from './generation-clock.ts';
import { Hold } from './hold.ts';
import { supersedes } from './merge.ts';
import { NewEntries } from './new-entries.ts';
import { NodeFeed } from './node-feed.ts';
import { type Pending, PendingRecords } from './pending-records.ts';

export interface PathPorts {
  readonly kernel: Pick<
    Kernel,
    'listen' | 'hurry' | 'caughtUp' | 'newBatch' | 'execute' | 'lookup' | 'count' | 'countMax'
  >;
  readonly clock: Clock;
  readonly wallClockMs?: () => number;
  readonly replyQueue?: ReplyQueue | null;
  readonly arrivalQueue?: ArrivalQueue | null;
  readonly refusalQueue?: ReplyQueue | null;
  /** @returns false if there is no link; the message then goes through the node */
  readonly sendToPeer?: (to: string, bytes: Uint8Array) => boolean;
  readonly post: (message: FromPath) => void;
}

const idle: GroupSettings = {
  ...{ mode: 'blocked', epoch: 0, active: null },
  ...{ isMaster: false, forwards: false, isTableFull: false },
};

/** The state that the parts of the data path share. */
export class PathContext {
  readonly options: ReplicatorOptions;
  readonly ports: PathPorts;
  readonly domains: readonly Domain[];
  readonly admission: Admission;
  readonly hold: Hold;
  readonly generations: GenerationClock;
  readonly feed: NodeFeed;
  readonly records = new PendingRecords();
  readonly newEntries = new NewEntries();
  readonly clashed = new ClashedTuples();
  deadlineMs: number;
  settings: PathSettings;
  /** The last log entry that the pending records reflect. */
  index = 0;
  /** `lost`: the kernel has dropped events, or the daemon was down. `resyncing`: a dump has begun since. */
  events: 'complete' | 'losing' | 'lost' | 'resyncing' = 'lost';
  /** Read once for each batch of work. */
  nowMs: number;
  readonly #selectors: GroupSelectors;

  constructor(options: ReplicatorOptions, ports: PathPorts) {
    const { replication = replicationDefaults, groups } = options;
    this.options = options;
    this.ports = ports;
    this.domains = groups.map(() => new Domain(options.domain));
    this.admission = new Admission(options.capture, new ReplicationRules(replication));
    // The end of an uncommitted handshake may be lost with the firewall that saw it.
    this.hold = new Hold(options.applier, () => true);
    this.generations = new GenerationClock(ports.clock, ports.wallClockMs?.());
    this.feed = new NodeFeed(ports, ports.sendToPeer !== undefined);
    this.deadlineMs = replication.syncDeadlineMs;
    this.nowMs = ports.clock.nowMs();
    this.#selectors = new GroupSelectors(groups);
    this.settings = {
      ...{
        number: 0,
        firewalls: 1,
        isSteered: false,
        peers: [],
        standbys: [],
        hasQuorum: false,
        isInSync: false,
        needsLog: true,
      },
      ...{ timeouts: options.applier, groups: groups.map(() => idle) },
    };
  }

  reconfigure({ domain, capture, replication = replicationDefaults }: ReplicatorOptions): void {
    for (const it of this.domains) it.reconfigure(domain);
    this.admission.setFilter(capture);
    this.admission.rules.replace(replication);
    this.deadlineMs = replication.syncDeadlineMs;
  }

  /** The position of the flow's traffic group; -1 if the flow is not replicated. */
  groupOf(flow: FlowFields): number {
    const group = this.#selectors.indexOf(flow);
    return group >= 0 && this.domains[group]!.reasonAgainst(flow) === null ? group : -1;
  }

  role(group: number): GroupSettings {
    return this.settings.groups[group] ?? idle;
  }

  /** A bare key may show no group. It is from one that follows the log, so it gets the role that needs the most care. */
  roleOf(flow: FlowFields): GroupSettings {
    if (flow.attributes === 0 && !this.#selectors.isWhole)
      return this.settings.groups.find(({ forwards }) => forwards) ?? idle;
    return this.role(this.#selectors.indexOf(flow));
  }

  /** A MASTER keeps the entry of a connection that is over, until a committed flow needs one of its tuples. */
  noteOutlived(record: Pending, isSure: boolean): void {
    if (
      record.entry === 'present' &&
      this.role(record.group).isMaster &&
      !this.isActive(record.group)
    )
      this.feed.add(PathEvent.outlived, this.records.read(record), Number(isSure));
  }

  /** The tuple has a later generation. With the same NAT, that may be the same connection. */
  noteReplaced(record: Pending, next: FlowFields): void {
    if (!this.role(record.group).isMaster) return;
    const flow = this.records.read(record);
    if (!sameReply(flow, next) && supersedes(next, flow)) this.noteOutlived(record, true);
  }

  isActive(group: number): boolean {
    return this.role(group).mode === 'active';
  }

  /** Whether no other kernel sees this one's connections, and the log will bring it their closes. */
  leavesToLog(group: number): boolean {
    const { hasQuorum, isSteered } = this.settings;
    return this.logs(group) || (hasQuorum && isSteered && this.role(group).active !== null);
  }

  /** Whether this kernel's events are about to be committed. */
  logs(group: number): boolean {
    return this.settings.hasQuorum && this.isActive(group);
  }
}
