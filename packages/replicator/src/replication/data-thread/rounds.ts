/**
 * Terms: a round is one pass of the data thread's loop (see `Rounds`). A record is a connection of which this node knows more than the log
 * does (`records/pending.ts`). It is `covered` once the log has all of its state. A row is a committed flow in the replicated table.
 */
import {
  type ExpectationFields,
  FlowCodecError,
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
} from '@raftwall/flow-table';
import { TcpState } from '@raftwall/netlink/constants';
import { type KernelEventCursor, KernelEventKind, type LookupBy } from '../../base/ports.ts';
import { Alarm, pause, readEvents } from '../../base/tasks.ts';
import { Arrivals } from './arrivals.ts';
import { Commits } from './commits.ts';
import type { DataContext } from './context.ts';
import type { FlowBatch } from './flow-batch.ts';
import { FreezeWatch } from './freeze-watch.ts';
import { KernelWriter } from './kernel-writer.ts';
import { LocalEvents } from './local-events.ts';
import { DataEvent } from './messages/channel.ts';
import {
  type DataMessage,
  decodeDataMessage,
  MessageKind,
  repeatMs,
} from './messages/peer-message.ts';
import { flowsOf, RecordWriter } from './messages/record-list.ts';
import { OneWayFlows } from './one-way-flows.ts';
import { PeerRecords } from './peer-records.ts';
import { Peers } from './peers.ts';
import { Reports } from './reports.ts';
import { SyncReplies } from './sync-replies.ts';

type Task = () => Promise<void> | void;

/**
 * With this many waiting tasks, further messages of other firewalls are dropped. The senders repeat them, or their flows arrive by the log.
 */
const tasksMax = 4_096;
/**
 * With steering, the shortest time between two sends of records. A message starts a round on its receiver, which reads its own events and
 * sends their records. Without a gap, the firewalls' messages would keep causing each other.
 */
const ownerGapMs = 5;
/**
 * The time between two sweeps, which resend and expire records, on a firewall without peers and quorum. Its records pile up, and there is
 * nobody to repeat them to.
 */
const aloneSweepMs = 2_000;

/**
 * The data thread's parts, and the order of their work. A round reads the kernel's events, runs the waiting tasks, writes the kernel, and
 * answers the other firewalls. Only one round runs at a time, so a round can race only with packets.
 */
export class Rounds {
  readonly context: DataContext;
  readonly peers: Peers;
  readonly commits: Commits;
  readonly local: LocalEvents;
  readonly #batch: FlowBatch;
  readonly reports: Reports;
  readonly #freeze: FreezeWatch;
  readonly #writer: KernelWriter;
  readonly peerRecords: PeerRecords;
  readonly #oneWay: OneWayFlows;
  readonly #sync: SyncReplies | null;
  readonly #arrivals: Arrivals;
  readonly #alarm: Alarm;
  readonly #sendAlarm: Alarm;
  readonly #found = new RecordWriter();
  readonly #key = new FlowKeyProbe();
  #tasks: Task[] = [];
  #sendAtMs = 0;
  #isRunning = false;
  #isStopped = false;

  constructor(context: DataContext, batch: FlowBatch) {
    const { replyQueue, clock } = context.ports;
    this.context = context;
    this.#batch = batch;
    this.peers = new Peers(context, (bytes) => this.onPeerMessage(bytes));
    this.commits = new Commits(context);
    this.reports = new Reports(context, this.peers);
    this.#freeze = new FreezeWatch(clock, () => this.sweep());
    this.local = new LocalEvents(context, this.reports, this.#freeze, (key, kind, entry) => {
      this.#writer.onEvent(key, kind, entry);
      if (kind !== KernelEventKind.new) return;
      this.#oneWay.onNew(key, entry);
      if (context.admission.rules.hasSync) this.#sync?.onNew(entry);
    });
    this.#writer = new KernelWriter(context, batch, this.local);
    this.peerRecords = new PeerRecords(context, this.commits, this.peers);
    this.#oneWay = new OneWayFlows(context, this.local);
    this.#sync = replyQueue ? new SyncReplies(context, replyQueue, this.local, this.peers) : null;
    this.#arrivals = new Arrivals(context, this.peers, (copies, done) =>
      this.add(() => this.write(copies).then(done, done)),
    );
    this.#alarm = new Alarm(clock, () => this.sweep());
    this.#sendAlarm = new Alarm(clock, () => {
      context.nowMs = clock.nowMs();
      this.#sendAtMs = 0;
      this.#flush();
    });
  }

  async start(): Promise<void> {
    const { ports, feed } = this.context;
    await ports.kernel.listen({
      onEvents: (events) => this.#onEvents(events),
      onExpectation: (kind, it) => this.#onExpectation(kind, it),
      onMalformed: (messages) => {
        feed.counts.malformedMessages += messages;
        feed.flush();
      },
      onOverrun: (times) => this.onOverrun(times),
    });
    this.#sync?.gate.listen(
      () => this.context.deadlineMs,
      (held) => this.add(() => this.#sync!.onHeld(held)),
    );
    if (ports.arrivalQueue) this.#arrivals.holdReplies(ports.arrivalQueue);
    if (ports.refusalQueue) this.#arrivals.holdRefusals(ports.refusalQueue);
    if (ports.challengeQueue) this.#arrivals.holdChallenges(ports.challengeQueue);
  }

  stop(): void {
    this.#isStopped = true;
    for (const alarm of [this.#alarm, this.#sendAlarm, this.#freeze.alarm, this.peerRecords.alarm])
      alarm.stop();
    for (const part of [this.#sync, this.#arrivals, this.context.feed]) part?.stop();
  }

  /** Queues a task. It runs in a round, after the kernel's events so far have been read, and after earlier tasks. */
  add(task: Task): void {
    this.#tasks.push(task);
    this.#wake();
  }

  sweep(): void {
    this.add(() => {
      this.reports.sweep();
      // If the look-up fails, a resync finds the one-way flows.
      return this.#oneWay.check().catch(() => undefined);
    });
  }

  onPeerMessage(bytes: Uint8Array): void {
    void this.#start(() => {
      const message = decodeDataMessage(bytes);
      if (message.kind === MessageKind.answer && message.from !== this.context.options.node)
        this.#onAnswer(message);
      else if (this.#tasks.length >= tasksMax) this.context.feed.counts.earlyCopiesSkipped += 1;
      else this.add(() => this.#onMessage(message));
    });
  }

  /**
   * Handles another firewall's answer at once, outside a round: held packets may be waiting for the answer, and handling it changes no
   * kernel entry.
   */
  #onAnswer(answer: DataMessage): void {
    const { context } = this;
    context.nowMs = context.ports.clock.nowMs();
    context.generations.observe(answer.clock);
    this.peers.onAnswer(answer.id, answer.from, answer);
    this.#sync?.check();
    context.feed.check(context.nowMs);
  }

  /** Writes the waiting records, and then a page of rows or explicit orders (delete, mark, copy). Call it only from a task of a round. */
  async write(rows: Uint8Array, outageSeconds: number | null = null): Promise<Int32Array> {
    if (this.context.records.unwritten.size > 0) await this.#writer.writeRecords();
    this.peerRecords.answer();
    this.context.timeouts.outageSeconds = outageSeconds;
    return await this.#writer.writeRows(rows).finally(() => {
      this.context.timeouts.outageSeconds = null;
      // These rows are part of the restore after a boot, which reports how many flows it has written. So the counters are passed on at
      // once.
      if (outageSeconds !== null) this.context.feed.flush();
    });
  }

  /** Call it only from a task of a round. It writes the waiting records first, because an expectation's master flow may be among them. */
  async expect(expectations: Uint8Array): Promise<Int32Array> {
    await this.#writer.writeRecords();
    return await this.#batch.writeExpectations(expectations);
  }

  /**
   * Looks flows up in the kernel. Call it only from a task of a round.
   *
   * @returns the entries, each with its key's position as the tag. The value is 1 for an open entry that has changes which the log lacks.
   */
  async lookUp(
    keys: Uint8Array,
    by: LookupBy,
    isWanted?: (entry: FlowFields) => boolean,
  ): Promise<Uint8Array> {
    const { ports, records } = this.context;
    const flows = flowsOf(keys);
    if (records.unwritten.size > 0) await this.#writer.writeRecords();
    this.#found.reset();
    await ports.kernel.lookup(flows, by, (position, entry) => {
      const record = records.find(this.#key.set(entry));
      const isAhead =
        record?.entry === 'present' && !record.isCovered && record.phase < TcpState.lastAck;
      if (isWanted?.(entry) ?? true) this.#found.add(entry, position, Number(isAhead));
    });
    return this.#found.take();
  }

  #onMessage(message: DataMessage): Promise<void> | undefined {
    const { kind, id, from, clock, body } = message;
    this.context.generations.observe(clock);
    if (kind === MessageKind.state) this.peerRecords.onState(message);
    else if (kind === MessageKind.answer) this.peers.onAnswer(id, from, message);
    if (kind !== MessageKind.ask) return undefined;
    // If the look-up fails, no answer is sent, and the asking firewall releases its held packets at their deadline.
    return this.lookUp(body, 'original', (entry) => this.context.groupOf(entry) >= 0).then(
      (found) => this.peers.answer(message, found),
      () => undefined,
    );
  }

  #onEvents(events: KernelEventCursor): void {
    if (this.#isStopped) return;
    this.context.nowMs = this.context.ports.clock.nowMs();
    while (events.next()) this.local.onEvent(events.kind, events.entry, events.portId);
    this.#flush();
    if (this.#hasWork) this.#wake();
  }

  #onExpectation(kind: number, expectation: ExpectationFields): void {
    const { feed, settings } = this.context;
    const isGone = kind === KernelEventKind.destroy;
    feed.addExpectation(isGone ? DataEvent.unexpected : DataEvent.expected, expectation);
    const forwards = settings.groups.some((it) => it.forwards);
    if (isGone || !forwards || this.#tasks.length >= tasksMax) return;
    const master = new FlowRecord();
    master.copyKeyFrom(expectation.master);
    this.add(() => this.local.readOffsets(master).catch(() => undefined));
  }

  /**
   * While events are lost, the kernel may delete an entry without notice. A pending record goes before its row, so a record that still
   * believes in such an entry would keep the row from restoring it. When the loss ends, covered and closing records are therefore removed.
   * The other records are written again if they came from another firewall, or if packets pass this standby.
   *
   * @param times how often the event socket has overrun; 0 when the loss ends
   */
  onOverrun(times: number): void {
    const { records, feed } = this.context;
    feed.noteLoss(times);
    this.context.isLosingEvents = times > 0;
    if (times > 0) return;
    this.add(() =>
      records.forEach((record) => {
        // The main thread may have missed the record's events. So the record is marked as unreported, and is passed on again.
        if (this.context.isActive(record.group)) record.openedIn = record.reportedIn = 0;
        if (record.isCovered || record.phase > TcpState.established) records.remove(record);
        else if (
          record.entry === 'present' &&
          (!record.isLocal || this.context.role(record.group).forwards)
        )
          records.unwritten.add(record);
      }),
    );
  }

  get #hasWork(): boolean {
    return (
      this.#tasks.length > 0 || this.local.hasPartial || this.context.records.unwritten.size > 0
    );
  }

  #wake(): void {
    if (this.#isRunning || this.#isStopped) return;
    this.#isRunning = true;
    // The round starts in a microtask, because the caller may be in the middle of reading events, and may add more tasks.
    void Promise.resolve().then(() => this.#run());
  }

  async #run(): Promise<void> {
    const { ports, records } = this.context;
    while (!this.#isStopped && this.#hasWork) {
      const tasks = this.#tasks;
      this.#tasks = [];
      await readEvents(ports.kernel, ports.clock);
      this.context.nowMs = ports.clock.nowMs();
      while (this.local.hasPartial) await this.local.complete();
      this.#freeze.end();
      for (const task of tasks) {
        const work = this.#start(task);
        if (work !== undefined) await work;
      }
      if (records.unwritten.size > 0) await this.#writer.writeRecords();
      this.peerRecords.answer();
      this.#sync?.check();
      this.#flush();
      // With a backlog, the loop yields between rounds, because messages of other firewalls arrive only while the thread waits.
      if (this.#writer.hasBacklog && records.unwritten.size > 0) await pause(ports.clock, 0);
    }
    this.#isRunning = false;
  }

  #start(task: Task): ReturnType<Task> {
    try {
      return task();
    } catch (error) {
      // A newer release may send messages that this release cannot decode. They are skipped, because their flows also arrive by the log.
      if (!(error instanceof FlowCodecError)) throw error;
      this.context.feed.counts.earlyCopiesSkipped += 1;
    }
  }

  #flush(): void {
    const { records, feed, settings, nowMs } = this.context;
    if (settings.needsLog && records.unsent.size > 0) feed.expedite();
    if (nowMs >= this.#sendAtMs) {
      if (settings.isSteered && records.unsent.size > 0) this.#sendAtMs = nowMs + ownerGapMs;
      this.reports.send();
    } else if (records.unsent.size > 0) this.#sendAlarm.set(this.#sendAtMs);
    feed.check(nowMs);
    const sweepMs = this.context.isAlone ? aloneSweepMs : repeatMs;
    this.#alarm.set(records.size > 0 || feed.hasUnreported ? nowMs + sweepMs : this.#oneWay.dueMs);
  }
}
