import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import type { ReplyQueue } from '../../base/ports.ts';
import { Alarm } from '../../base/tasks.ts';
import { afterReply, reopened } from '../flows/first-reply.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { isReplied } from '../flows/tcp-tracking.ts';
import type { DataContext } from './context.ts';
import type { LocalEvents } from './local-events.ts';
import { DataEvent, releaseReasons } from './messages/channel.ts';
import { recordsMax, WriteResult } from './messages/peer-message.ts';
import { type Held, PacketGate } from './packet-gate.ts';
import type { Peers } from './peers.ts';
import type { Pending } from './records/pending.ts';

type Reason = (typeof releaseReasons)[number];

interface Waiting {
  readonly record: Pending;
  /** The firewalls whose kernels have the flow, and those that have refused it or could not be reached. */
  readonly takenBy: string[];
  readonly missedBy: string[];
  /** If the standbys have not all taken the flow by this time, the active node is asked to commit it at once. */
  readonly patientUntilMs: number;
  isUrged: boolean;
}

/**
 * The share of the deadline for which a held reply waits only for the standbys' answers. After that a commit is requested too, because a
 * standby that takes longer may be dead.
 */
const patienceShare = 0.25;
/** Without a quorum, a standby that has answered nothing for so long counts as gone, however long the deadline is. */
const silenceMsMax = 500;
const handshakeSeconds = 60;
const zonesRemembered = 65_536;

/**
 * The replication mode `sync`: holds a flow's first reply until every standby that can take over has the flow in its kernel, or until the
 * flow is committed. The kernel sends no event for a packet that it holds, so the flow is looked up.
 */
export class SyncReplies {
  readonly gate: PacketGate;
  readonly #context: DataContext;
  readonly #local: LocalEvents;
  readonly #peers: Peers;
  readonly #alarm: Alarm;
  readonly #waiting = new Map<Held, Waiting>();
  /** A held packet does not show its conntrack zone. So this map has the zones of the newest flows by tuple, except for zone 0. */
  readonly #zones = new Map<string, number>();
  readonly #probe = new FlowKeyProbe();
  readonly #tuple = new FlowRecord();
  /** Reused buffers for the keys of a look-up. Only one look-up runs at a time. */
  readonly #keys: FlowRecord[] = [];

  constructor(context: DataContext, queue: ReplyQueue, local: LocalEvents, peers: Peers) {
    const { clock } = context.ports;
    this.#context = context;
    this.#local = local;
    this.#peers = peers;
    this.#alarm = new Alarm(clock, () => this.check());
    this.gate = new PacketGate(queue, clock, () => this.check());
  }

  onNew(entry: FlowFields): void {
    if (entry.zone === 0 && this.#zones.size === 0) return;
    this.#tuple.copyKeyFrom(entry);
    this.#tuple.zone = 0;
    const name = this.#probe.set(this.#tuple).text();
    this.#zones.delete(name);
    if (entry.zone !== 0) this.#zones.set(name, entry.zone);
    if (this.#zones.size > zonesRemembered) this.#zones.delete(this.#zones.keys().next().value!);
  }

  /**
   * Looks up the flows of newly held replies, and sends them to the other firewalls. Call it after the kernel's events are read: a flow's
   * NEW event that came later would look like the tuple's next connection.
   */
  async onHeld(tuples: readonly Held[]): Promise<void> {
    const context = this.#context;
    const found: Waiting[] = [];
    const onFound = (position: number, entry: FlowFields): void => {
      const [held, group] = [tuples[position]!, context.groupOf(entry)];
      if (held.isDecided || group < 0 || !context.admission.isSync(entry)) return;
      if (!isReplied(entry) || (isClosingTcp(entry) && !(entry.status & ConntrackStatus.assured)))
        return;
      if (context.role(group).isTableFull) {
        this.#count(entry, 'table-full');
        return;
      }
      const record = this.#open(entry, group);
      const waiting = {
        record,
        takenBy: [],
        missedBy: [],
        isUrged: false,
        patientUntilMs: context.nowMs + patienceShare * context.deadlineMs,
      };
      context.records.unsent.delete(record);
      this.#waiting.set(held, waiting);
      found.push(waiting);
    };
    while (this.#keys.length < tuples.length) this.#keys.push(new FlowRecord());
    const keys = tuples.map((held, at) => this.#keyOf(held, this.#keys[at]!));
    // If the look-up fails, the replies are released. Their flows are then replicated from the kernel's events, and counted as unprotected.
    await context.ports.kernel.lookup(keys, 'original', onFound).catch(() => undefined);
    while (found.length > 0)
      this.#send(found.splice(0, recordsMax).filter((it) => !it.record.isRemoved));
    this.gate.release(tuples.filter((it) => !this.#waiting.has(it)));
  }

  /** Releases the replies that need not wait any longer. Call it after answers, commits and new settings. */
  check(): void {
    if (this.#waiting.size === 0) return;
    const { feed, ports } = this.#context;
    const nowMs = ports.clock.nowMs();
    const goneAtMs = this.#standbyGoneAtMs();
    if (goneAtMs > nowMs) this.#alarm.set(goneAtMs);
    const passing: Held[] = [];
    const urged = new Set<string>();
    for (const [held, waiting] of this.#waiting) {
      const decision = this.#decide(waiting, nowMs, goneAtMs, nowMs >= held.deadlineMs);
      if (decision === 'wait' && nowMs < waiting.patientUntilMs)
        this.#alarm.set(waiting.patientUntilMs);
      else if (decision === 'wait' || decision === 'commit') {
        const writer = waiting.isUrged ? null : this.#writerOf(waiting.record);
        if (writer !== null) urged.add(writer);
        waiting.isUrged ||= writer !== null;
      } else {
        if (decision === 'safe') feed.counts.syncProtected += 1;
        else this.#count(this.#keyOf(held, this.#tuple), decision);
        this.#waiting.delete(held);
        passing.push(held);
      }
    }
    if (urged.delete(this.#context.options.node)) feed.urge();
    else feed.check(nowMs);
    for (const active of urged) this.#peers.urge(active);
    this.gate.release(passing);
  }

  stop(): void {
    this.#alarm.stop();
    this.gate.stop();
  }

  /**
   * Makes the `Pending` record, the flow's uncommitted state, for a held reply. If the entry is closing, it is of the tuple's earlier
   * connection: the kernel has missed the SYN, or a late close has overwritten the handshake. The record is then made as a new handshake,
   * and is written over the closing entry.
   */
  #open(entry: FlowFields, group: number): Pending {
    if (!isClosingTcp(entry)) return this.#local.open(entry, group, DataEvent.held);
    const record = this.#local.open(
      afterReply(reopened(entry, handshakeSeconds)),
      group,
      DataEvent.held,
    );
    record.entry = 'missing';
    this.#context.records.unwritten.add(record);
    return record;
  }

  #keyOf({ name, key }: Held, into: FlowRecord): FlowRecord {
    into.copyKeyFrom(key);
    into.zone = this.#zones.get(name) ?? 0;
    return into;
  }

  /** The node that can commit the record now. */
  #writerOf({ group, openedIn }: Pending): string | null {
    const { forwards, active } = this.#context.role(group);
    if (openedIn > 0) return this.#context.options.node;
    return forwards ? active : null;
  }

  #send(page: readonly Waiting[]): void {
    const records = page.map(({ record }) => record);
    this.#peers.sendState(this.#context.settings.peers, records, (from, answer) => {
      for (let at = 0; at < page.length; at += 1) {
        const { record, takenBy, missedBy } = page[at]!;
        if (answer?.body[at] === WriteResult.taken) record.result = WriteResult.taken;
        (answer?.body[at] === WriteResult.taken ? takenBy : missedBy).push(from);
      }
    });
  }

  /**
   * When the standby that has been silent longest counts as gone. With a quorum it never does, because a commit protects the flow in place
   * of a silent standby. Without a quorum, as during an election, replies keep waiting for the standbys only while those still answer.
   */
  #standbyGoneAtMs(): number {
    const { settings, deadlineMs } = this.#context;
    if (settings.hasQuorum) return Number.POSITIVE_INFINITY;
    const answers = settings.standbys.map((id) => this.#peers.answeredAtMs(id));
    return Math.min(...answers) + Math.min(deadlineMs, silenceMsMax);
  }

  #decide(
    { record, takenBy, missedBy, patientUntilMs }: Waiting,
    nowMs: number,
    goneAtMs: number,
    isLate: boolean,
  ): 'safe' | 'wait' | 'commit' | Reason {
    const { standbys, peers, hasQuorum } = this.#context.settings;
    if (record.isLogged) return 'safe';
    if (standbys.length > 0 && standbys.every((id) => takenBy.includes(id))) return 'safe';
    const { mode, isMaster, forwards, active } = this.#context.role(record.group);
    const mayTake = (id: string): boolean => peers.includes(id) && !missedBy.includes(id);
    const isOver = isLate || nowMs >= Math.max(patientUntilMs, goneAtMs);
    if (!isOver && standbys.length > 0 && standbys.every(mayTake)) return 'wait';
    if (!hasQuorum) return 'no-quorum';
    // A MASTER that is not the active node yet is about to become active, so its replies wait for a commit until their deadline.
    const hasWriter = mode === 'active' || (forwards && active !== null && mayTake(active));
    if (!hasWriter && (isLate || !isMaster)) return 'not-active';
    return isLate ? 'deadline' : 'commit';
  }

  #count(flow: FlowFields, reason: Reason): void {
    this.#context.feed.add(DataEvent.unprotected, flow, releaseReasons.indexOf(reason));
    this.#context.feed.expedite();
  }
}
