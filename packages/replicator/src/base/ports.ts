import type { ExpectationFields, FlowFields, FlowKeyFields } from '@raftwall/flow-table';
import type { LogId, LogReader } from 'raft-ts';

/** What happened to a flow in the kernel. */
export const KernelEventKind = { new: 1, update: 2, destroy: 3 } as const;

/** Walks the events of one received batch. `entry` is one reused cell: it is valid until the next `next()`. */
export interface KernelEventCursor {
  next(): boolean;
  readonly kind: number;
  /** Port id of the program that caused the event; 0 for packets and timeouts. */
  readonly portId: number;
  readonly entry: FlowFields;
}

/** Walks the entries of one page of a dump, a few hundred, as they are now. `entry` is one reused cell. */
export interface KernelEntryCursor {
  next(): boolean;
  readonly entry: FlowFields;
}

/** Long work calls it after each slice of time, and waits for the pause that it may return. */
export type Rest = () => Promise<void> | undefined;

/** Reads a page before it returns; with a promise, the next page waits until that has resolved. */
export type PageReader = (page: KernelEntryCursor) => void | Promise<void>;

export interface KernelHandlers {
  readonly onEvents: (events: KernelEventCursor) => void;
  /** An expectation was created (`new`) or deleted (`destroy`). It is reported in order with the flow events. */
  readonly onExpectation: (kind: number, expectation: ExpectationFields) => void;
  /** So many messages did not parse and were skipped. */
  readonly onMalformed: (messages: number) => void;
  /** Events were lost, so the kernel's table must be read again. It is called once more, with `times` 0, when the loss ends. */
  readonly onOverrun: (times: number) => void;
}

/** How a create or update message is made from a flow. */
export interface InjectOptions {
  readonly timeoutSeconds: number;
  /** Whether an update includes the status bits. The kernel refuses an update that would clear one. */
  readonly withStatus: boolean;
}

/** Messages that go to the kernel in one send. Writing copies what it needs of `flow` at once. */
export interface KernelBatch {
  readonly count: number;
  /** Empties it. */
  reset(): void;
  create(flow: FlowFields, options: InjectOptions): void;
  update(flow: FlowFields, options: InjectOptions): void;
  /** Sets the time that an entry has left, and nothing else. */
  touch(flow: FlowFields, timeoutSeconds: number): void;
  /** Sets `be_liberal` on a TCP flow, which turns off the kernel's window check, and changes nothing else. */
  excuseWindows(flow: FlowFields): void;
  /** Sets the mark that the flow carries, and nothing else. */
  mark(flow: FlowFields): void;
  delete(flow: FlowFields): void;
  /** Creates an expectation. The kernel gives it the full timeout of its helper's policy. */
  expect(expectation: ExpectationFields): void;
  /** Sets the remaining time of an existing expectation. */
  limitExpectation(expectation: ExpectationFields): void;
  unexpect(expectation: ExpectationFields): void;
}

/** A kernel emits no events for this node's own writes, except for entries with this IPv4 destination. */
export const syntheticDestination: Uint8Array = Uint8Array.of(127, 76, 50, 1);

export type LookupBy = 'original' | 'reply';

/** The conntrack table of this node's network namespace. */
export interface Kernel {
  listen(handlers: KernelHandlers): Promise<void>;
  /** Events are normally gathered for some milliseconds, to save CPU. This turns that off for some seconds. */
  hurry(): void;
  /** These events may be gathered for 100 ms. Routine are a new entry without a reply, a step of a TCP close, and a delete by the kernel. */
  relax?(events: 'none' | 'routine' | 'all'): void;
  /** Resolves when every event from before the call has been delivered. It never resolves if its marker is lost in an overrun. */
  caughtUp(): Promise<void>;
  /** Creates a batch, which one caller keeps and reuses. */
  newBatch(): KernelBatch;
  /** Sends the batch; resolves with one errno for each message in order, 0 for success. The array is reused. */
  execute(batch: KernelBatch): Promise<Int32Array>;
  /**
   * Looks flows up, and calls `found` for each that the kernel has, with its position among `flows`. After the last flow, it rejects
   * if any lookup had no definite result.
   */
  lookup(
    flows: readonly FlowFields[],
    by: LookupBy,
    found: (position: number, entry: FlowFields) => void,
  ): Promise<void>;
  /** Reads the whole table page by page; resolves with whether it changed shape meanwhile (NLM_F_DUMP_INTR). */
  dump(onPage: PageReader, rest?: Rest): Promise<{ interrupted: boolean }>;
  /** Reads the expectations of all helpers; the cell is reused. */
  dumpExpectations(found: (expectation: ExpectationFields) => void): Promise<void>;
  /** Entries now in the kernel's table. */
  count(): number;
  /** Entries beyond which a create evicts others (nf_conntrack_max), 0 for no limit. */
  countMax(): number;
  /** Packets that it has routed, of any flow. */
  forwardedPackets(): number;
  /** Packets that it has received and not delivered to a local protocol: forwarded and dropped ones. */
  undeliveredPackets(): number;
  /** The kernel's timeouts, from its current sysctls. */
  timeouts(): FlowTimeouts;
  /** Checks for each address family whether this kernel tracks connections and has a NAT chain. Only one check runs at a time. */
  hooks(): Promise<KernelHooks>;
  close(): Promise<void>;
}

/** The part of the kernel that a node reads beside its data thread. */
export type KernelTable = Omit<
  Kernel,
  'listen' | 'hurry' | 'relax' | 'caughtUp' | 'newBatch' | 'execute' | 'lookup' | 'close'
>;

/** @param isAhead whether the entry is of an open flow whose commit is still to come */
export type OnFound = (position: number, entry: FlowFields, isAhead: boolean) => void;

/** The kernel as the parts of a node see it. They cannot write it: the data thread's planner chooses every command. */
export interface KernelView extends KernelTable, Pick<Kernel, 'hurry' | 'caughtUp'> {
  lookup(flows: readonly FlowFields[], by: LookupBy, found: OnFound): Promise<void>;
  /** Submits up to 250 flows to the data thread's planner. @returns a result or a negative errno for each */
  order(reason: number, flows: readonly FlowFields[]): Promise<Int32Array>;
}

/** The sockets of a transparent proxy on this firewall. Their conntrack entries look like those of forwarded flows. */
export interface ProxySockets {
  /** Reads them again. It never rejects. */
  refresh(): Promise<void>;
  has(flow: FlowFields): boolean;
}

/** A packet that the kernel holds. */
export interface HeldReply {
  readonly id: number;
  /** The flow that it replies to, without its zone. The listener may keep it. */
  readonly key: FlowKeyFields;
}

/** Holds the first replies of the flows in mode `sync`, and maybe of others. It holds a few thousand at most, and lets further ones pass. */
export interface ReplyQueue {
  listen(onReplies: (replies: readonly HeldReply[]) => void): void;
  /** The packets go on in this order. */
  release(ids: readonly number[]): void;
}

/** Holds the packets that may be first replies on asymmetric paths, before conntrack sees them. */
export interface ArrivalQueue extends ReplyQueue {
  drop(ids: readonly number[]): void;
}

/** How long a kernel keeps flows without packets, in seconds. */
export interface FlowTimeouts {
  /** ESTABLISHED TCP: nf_conntrack_tcp_timeout_established. */
  readonly tcpEstablishedSeconds: number;
  /** UDP in both directions for a while: nf_conntrack_udp_timeout_stream. */
  readonly udpStreamSeconds: number;
  /** Protocols that conntrack does not know, such as ESP: nf_conntrack_generic_timeout. */
  readonly genericSeconds?: number;
  /** nf_conntrack_tcp_timeout_time_wait and nf_conntrack_tcp_timeout_close. */
  readonly tcpTimeWaitSeconds?: number;
  readonly tcpCloseSeconds?: number;
}

/** What the kernel does with the packets of one address family. */
export interface FamilyHooks {
  /** Connection tracking is enabled. null: the family is switched off on this node. */
  readonly tracks: boolean | null;
  /** A NAT chain exists. Without one, the kernel does not apply the NAT of its entries. */
  readonly translates: boolean;
}

export interface KernelHooks {
  readonly ipv4: FamilyHooks;
  readonly ipv6: FamilyHooks;
}

/**
 * What may be done to the kernel.
 * - `blocked`: nothing.
 * - `standby`: the kernel follows the table.
 * - `addOnly`: this node may be forwarding. Missing flows are created. Only copies of connections that have ended are changed or deleted.
 * - `active`: the kernel is authoritative. Flows that another program deleted are restored if that is configured.
 */
export type InjectionMode = 'blocked' | 'standby' | 'addOnly' | 'active';

/** errno values that decide what the writer does next. */
export const Errno = {
  none: 0,
  enoent: 2,
  eagain: 11,
  ebusy: 16,
  eexist: 17,
  einval: 22,
  enospc: 28,
  erange: 34,
  eopnotsupp: 95,
} as const;

export interface ConsensusMember {
  readonly id: string;
  readonly address: string;
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner';
  /** Known on the leader, from the member's first answer on. */
  readonly matchIndex: number | null;
  /** On the leader: it has answered within an election timeout, which a new leader assumes at first. Elsewhere: it is connected. */
  readonly reachable: boolean;
  readonly connected: boolean;
}

export interface ConsensusStatus {
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner';
  readonly leader: string | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly quorum: boolean;
  readonly members: readonly ConsensusMember[];
}

/** A membership change. An added member is a learner until it is promoted. */
export type MemberChange =
  | { readonly kind: 'add'; readonly id: string; readonly address: string }
  | {
      readonly kind: 'promote' | 'remove';
      readonly id: string;
      /** Removes the other voter of a pair without a quorum. */
      readonly force?: boolean;
    };

/** A snapshot of the replicated state, as a file that can be kept elsewhere. */
export interface BackupInfo {
  /** The last log entry that is in it. */
  readonly index: number;
  readonly term: number;
  /** Length of the file. */
  readonly bytes: number;
  /** SHA-256 of the state in it, in hex digits. */
  readonly digest: string;
  /** The members at that index. */
  readonly members: readonly string[];
}

/** A backup that is being read: it stays as it is until `close`. */
export interface Backup {
  readonly info: BackupInfo;
  /** The file's content, which can be read once. It fails if the data on disk is damaged. */
  readonly content: AsyncIterable<Uint8Array>;
  close(): void;
}

/** The result of applying a command. It is equal on all members. */
export type Outcome =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'duplicate' }
  | { readonly kind: 'refused'; readonly reason: RefusedReason };

export type RefusedReason = 'stale-epoch' | 'gap' | 'epoch-moved' | 'malformed';

/** The replicated log as the replicator sees it. */
export interface Consensus {
  /** Resolves when this node has applied the command. It rejects if the command was not committed, or the outcome is unknown. */
  propose(command: Uint8Array): Promise<Outcome>;
  /** Whether this member's storage has failed. It then applies no entries, and only `submit` works. */
  readonly isGuest: boolean;
  /** Resolves when the leader has appended the command, committed or not. It rejects if that has failed, or the outcome is unknown. */
  submit(command: Uint8Array): Promise<void>;
  /** Sends data to one member beside the log; it may be lost. @returns false if the member cannot take it now */
  sendDirect(to: string, data: Uint8Array): boolean;
  onDirect(listener: (data: Uint8Array) => void): void;
  /** Makes its heartbeats and its election timeout so many times as long. */
  slowDown(factor: number): void;
  /** Raft's ReadIndex: the leader's commit index at a time after the call, confirmed by a quorum. */
  readIndex(): Promise<number>;
  transferLeadership(target: string): Promise<void>;
  /** On the leader only; resolves when the change is committed. Rejects with one sentence on why it is not. */
  changeMembers(change: MemberChange): Promise<void>;
  /** Resolves when everything that is applied now is in a durable snapshot. Rejects with one sentence on why it is not. */
  takeSnapshot(): Promise<BackupInfo>;
  /** The newest snapshot; null before the first. */
  openBackup(): Backup | null;
  status(): ConsensusStatus;
  /**
   * On the leader, milliseconds since it sent the newest heartbeats that a quorum has answered; infinite on others, and
   * where no mode needs it.
   */
  quorumAgeMs(): number;
  /** Calls back when role, leader, quorum, members or their reachability may have changed. */
  onChange(listener: () => void): void;
}

export type VrrpState = 'MASTER' | 'BACKUP' | 'FAULT' | 'STOP' | 'UNKNOWN';

/** A firewall's VRRP priority while it is ready. Each number is 0 to 255. */
export interface VrrpPriority {
  /** When all checks of the operator pass. */
  readonly ready: number;
  /** With the present results of those checks; 0 while keepalived is stopped or in FAULT. */
  readonly current: number;
  /** A firewall that is not ready has so much less. */
  readonly weight: number;
}

/** Whether this node carries the traffic: by the VRRP state, or without VRRP by the Raft role. It is a state, because events can be lost. */
export interface Activity {
  readonly state: VrrpState;
  /** True from the first sign of MASTER: an instance of the group is MASTER, or this node has a VIP. */
  readonly mastering: boolean;
  /** Absent or null if it is not known. */
  readonly advertIntervalMs?: number | null;
  readonly priority?: VrrpPriority | null;
  /** The site's `preempt_delay`. */
  readonly failbackDelayMs?: number;
  onChange(listener: () => void): void;
}

/** 0: not eligible. 1: eligible. 2: eligible and preferred. */
export type TrackValue = 0 | 1 | 2;

/** Reports to keepalived, through the track file, whether this node may have the VIPs. */
export interface ReadinessSink {
  set(value: TrackValue): void;
  /** Sets the file's age, by which VRRP checks that the daemon runs. It is 0 by default. */
  renew(ageMs?: number): void;
  /** As VRRP reads it now. */
  readonly value: TrackValue;
}

/** What a routing daemon learns of this node. The first signal that is on decides; with none, the firewall is a last resort. */
export interface RouteSignals {
  /** It is MASTER. Without VRRP, it is the leader and ready. */
  readonly active: boolean;
  readonly ready: boolean;
  /** It has been ready since it started or withdrew, so its kernel is likely to have the flows. */
  readonly wasReady: boolean;
  /** The routers should prefer any other firewall. This is the only signal that stays after the daemon exits. */
  readonly withdrawn: boolean;
}

export interface RoutingStatus {
  /** The best signal that the routing daemon gets. */
  readonly announces: 'active' | 'ready' | 'was-ready' | 'last-resort' | 'withdrawn';
  /** Those of `routing.routers` without a host route. While there is one, the firewall attracts no traffic. */
  readonly missingRouters: readonly string[];
  /** Why the signals cannot be set. */
  readonly error: string | null;
}

/** Tells a routing daemon how much the routers should prefer this firewall. */
export interface RouteSink {
  set(signals: RouteSignals): void;
  /** As last set; at first, what an earlier run has left. */
  readonly signals: RouteSignals;
  readonly status: RoutingStatus;
  /** How long the routers may take to follow. */
  readonly withdrawMs: number;
}

/** This firewall's own addresses. */
export interface AddressSource {
  current(): readonly string[];
  /** The name of each address's interface. */
  interfaces(): ReadonlyMap<string, string>;
  /** When the kernel added each address, in any unit. It shows that a VIP has stayed while the daemon was down. */
  creationTimes(): ReadonlyMap<string, number>;
  onChange(listener: () => void): void;
}

/** Whether `node` should take or give up the traffic. */
export interface HookCall {
  readonly action: 'take' | 'release';
  readonly node: string;
  readonly active: string;
  readonly epoch: number;
}

/** A program other than keepalived that moves the traffic. */
export interface FailoverManager {
  /** The longest time of a call. Absent or 0 if a call does nothing. */
  readonly timeoutMs?: number;
  /** @throws {Error} If the operator's hook fails. */
  run(call: HookCall): Promise<void>;
}

/** The host facts that should be equal on all members. */
export interface HostFacts {
  /** Its wall clock when it was read, in milliseconds. */
  readonly wallClockMs: number;
  /** Values by name, at most a few kilobytes in all. A long value is replaced by its digest. */
  readonly facts: Readonly<Record<string, string>>;
}

/** Monotonic time and timers, so that tests decide about time. */
export interface Clock {
  nowMs(): number;
  /** Calls back once, after a delay of 0 or more; returns the way to cancel. */
  setTimer(delayMs: number, callback: () => void): () => void;
  /** Calls back in the next turn of the event loop. `setImmediate` when absent. */
  defer?(callback: () => void): void;
}

/** Structured log; the daemon gives pino. */
export interface Logger {
  info(details: object, message: string): void;
  warn(details: object, message: string): void;
  error(details: object, message: string): void;
}

/** What a firewall has to know of its own disk when it starts without a quorum. Raft stores neither the commit index nor a time. */
export interface Stamp {
  readonly applied: LogId;
  /** When the table last had all flows of the cluster, and under which kernel. null if it never had. */
  readonly synced: { readonly wallMs: number; readonly kernel: string } | null;
  /** When this firewall last forwarded without commits since then, and whether its saved flows have all deletes of that time. */
  readonly saved?: { readonly wallMs: number; readonly kernel: string; readonly isWhole: boolean };
  /** The last restore, and the kernel that it has filled. */
  readonly restored?: RestoreRecord & { readonly kernel: string };
}

export interface RestoreRecord {
  /** The log index of the stored table. */
  readonly index: number;
  /** Rows that the kernel has taken, and rows that had closed or expired. */
  readonly written: number;
  readonly ended: number;
  readonly outageSeconds: number;
}

/** A tenure lasts from when a kernel was filled from the table until the traffic leaves it. This records which rows it has had. */
export interface TenureRecord {
  /** The node's own activations after this log index belong to the tenure, and so do their batches. */
  readonly sinceIndex: number;
  /** The kernel has had every row up to this log index. */
  readonly filledIndex: number;
  /** The VIPs with their creation times. null if a restored kernel has yet to become MASTER. */
  readonly vips: readonly string[] | null;
}

/** By traffic group. null: the kernel follows the table. */
export type TenureRecords = Readonly<Record<string, TenureRecord | null>>;

export interface StoredTenures {
  readonly kernel: string;
  readonly groups: TenureRecords;
}

export interface SavedPage {
  readonly bytes: Uint8Array;
  /** It is stored twice, because its loss would undo a delete. */
  readonly isCopied: boolean;
}

/** Stores the flows and deletes of a MASTER that are not in the log. Page writes run one at a time, and resolve when they are durable. */
export interface MasterStore {
  /** As the previous run has left them. */
  readonly tenures: StoredTenures | null;
  /** The records must survive a restart of the daemon, but need not survive a reboot. */
  writeTenures(tenures: StoredTenures): void;
  /** For messages. */
  readonly pagesPath: string;
  /** The first write of pages that has failed, wholly or in part, since their last replacement. */
  readonly pagesError: Error | null;
  /** It leaves out the pages that are torn or damaged. @throws {Error} If a copied one may be among them. */
  readPages(): Promise<readonly Uint8Array[]>;
  /** @throws {Error} If a copied page is not stored. */
  appendPages(pages: readonly SavedPage[]): Promise<void>;
  /** A crash or a failure leaves either the old pages or the new ones. */
  replacePages(pages: readonly SavedPage[]): Promise<void>;
}

/** A firewall's own disk and wall clock. */
export interface LocalDisk {
  /** As the previous run has left it; null if it is missing or damaged. */
  readonly stamp: Stamp | null;
  readonly log: LogReader;
  /** For the changes that are made without a quorum. */
  readonly master: MasterStore;
  /** false if the wall clock may have stopped or gone back since the stamp's last time. */
  readonly isClockReliable: boolean;
  /** Updates `isClockReliable`, because NTP may have set the clock since. */
  checkClock(): Promise<void>;
  wallMs(): number;
  /** The last entry that the state machine has applied. */
  applied(): LogId;
  /** Resolves when the stamp is durable. @param isUrgent it names a new entry that may be a ban */
  write(stamp: Stamp, isUrgent?: boolean): Promise<void>;
}
