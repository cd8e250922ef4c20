import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { TcpState } from '@raftwall/netlink/constants';
import type { Admission } from '../capture/admission.ts';
import type { NodeContext } from '../dependencies.ts';
import { replyKeyOf, sameReply } from '../flows/flow-place.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { SlotFlag } from '../flows/local-flag.ts';
import { mergeFlow } from '../flows/merge-flow.ts';
import { copyOfFlow, unpackFlows } from '../flows/packed-flows.ts';
import { isClosedTcp, isHalfOpenTcp, isOpenTcp, isReplied } from '../flows/tcp-tracking.ts';
import type { Applier } from '../inject/applier.ts';
import type { Kernel } from '../ports.ts';
import { Alarm } from '../tasks.ts';
import { Contests } from './contests.ts';
import { quietMsMax } from './forwarding.ts';
import { KernelRepairs } from './kernel-repairs.ts';
import {
  encodePeerMessage,
  flowsPerMessageMax,
  type PeerMessage,
  PeerMessageKind,
} from './messages.ts';
import { type Change, ReportWriter } from './report-writer.ts';

export interface RelayDependencies extends NodeContext {
  readonly kernel: Kernel;
  readonly applier: Applier;
  readonly admission: Admission;
  /** Whether this kernel has what the log has, and all members understand reports. */
  readonly mayReport: () => boolean;
}

interface Report {
  readonly id: string;
  readonly changes: readonly Change[];
  bytes: Uint8Array | null;
  resendAtMs: number;
}

/** A resync finds the changes beyond it. */
const changesMax = 65_536;
const reportsInFlightMax = 4;
const resendMs = 100;
/** The tuple may have a new connection on another firewall by then, which a late close would end. */
const closeAgeMsMax = 10_000;

/** Reports the flows that packets change in a standby's kernel to the active node, and keeps them until they are committed (ADR 16). */
export class Relay {
  readonly repairs: KernelRepairs;
  readonly #self: { readonly group: string; readonly node: string };
  readonly #dependencies: RelayDependencies;
  readonly #alarm: Alarm;
  readonly #contests: Contests<Change>;
  readonly #probe = new FlowKeyProbe();
  readonly #row = new FlowRecord();
  readonly #changes = new Map<string, Change>();
  /** Each change is in one of these three, and may be unsent again as well. */
  readonly #unsent = new Set<Change>();
  readonly #reports = new Map<string, Report>();
  readonly #received = new Set<Change>();
  /** Closes whose tuple has a new connection with another NAT port. They go first, or the active node would refuse that as a rival. */
  readonly #superseded = new Set<Change>();
  readonly #writer: ReportWriter;
  #epoch = 0;
  #isGreetingDue = false;

  constructor(
    self: { readonly group: string; readonly node: string },
    dependencies: RelayDependencies,
  ) {
    this.#self = self;
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => this.flush());
    this.#contests = new Contests(dependencies.clock, (change) => this.#decide(change));
    this.repairs = new KernelRepairs({
      ...dependencies,
      seenOf: (flow) => this.#changeOf(flow)?.flow,
      onRepaired: (flow) => this.repeat(flow),
    });
    this.#writer = new ReportWriter({ ...dependencies, repairs: this.repairs });
  }

  /** Whether a change that is due for the log is not committed yet. */
  get hasUnreported(): boolean {
    return this.#unreceived + this.#received.size > 0;
  }

  /** Whether the entry is ahead of the log, so that neither a commit nor a resync may change it. */
  isAhead(entry: FlowFields): boolean {
    return this.#changeOf(entry) !== undefined;
  }

  /** Whether a change of the tuple has yet to reach the active node. */
  isUnreceived(entry: FlowFields): boolean {
    const name = this.#probe.set(entry).text();
    const change = this.#changes.get(name);
    if (change !== undefined && this.#unsent.has(change)) return true;
    const lists = [[...this.#superseded], ...[...this.#reports.values()].map((it) => it.changes)];
    return lists.some((changes) => changes.some((it) => it.name === name));
  }

  /** The row is due for the kernel. @returns whether its entry is ahead; the row is then queued later */
  deferRow(slot: number): boolean {
    if (this.#changes.size === 0) return false;
    const change = this.#changes.get(this.#dependencies.table.readProbe(slot, this.#probe).text());
    if (change !== undefined && this.#isEarly(change)) this.#contests.add(change);
    return change !== undefined;
  }

  /** Whether it is of a connection that the table does not have yet. */
  isNew(entry: FlowFields): boolean {
    return this.#changeOf(entry)?.isNew ?? false;
  }

  /** Call `flush` after the last. */
  note(entry: FlowFields, isNew = false): void {
    const { clock, counters, table } = this.#dependencies;
    const name = this.#probe.set(entry).text();
    let change = this.#changes.get(name);
    if (change === undefined) {
      if (this.#isFull) {
        counters.relayDropped += 1;
        return;
      }
      const isFirstUse = isNew && table.find(entry) < 0;
      change = { name, flow: copyOfFlow(entry), isNew, isFirstUse, notedAtMs: 0, sequence: 0 };
      this.#changes.set(name, change);
    } else if (isNew) {
      change.isFirstUse = false;
      change.followsClose ||= isClosingTcp(change.flow);
      if (isClosingTcp(change.flow) && !sameReply(change.flow, entry)) this.#supersede(change);
      change.flow.copyFrom(entry);
    } else mergeFlow(change.flow, entry);
    change.isNew ||= isNew;
    change.notedAtMs = clock.nowMs();
    if (isNew && table.find(entry) >= 0) this.repairs.check(change.flow);
    this.repeat(entry);
  }

  /** A claim has put another firewall's new connection into this kernel. */
  noteCopy(flow: FlowFields): void {
    const change = this.#changeOf(flow);
    if (change === undefined) return;
    // The close of the tuple's earlier use is on its way, and would end this connection.
    if (sameReply(change.flow, flow)) this.note(flow, true);
    else {
      this.#drop(change);
      if (isClosingTcp(change.flow)) this.#supersede(change);
    }
    this.flush();
  }

  /** The active node has sent an early copy of a flow whose entry is ahead of the log. */
  onOvertaken(copy: FlowFields): void {
    const change = this.#changeOf(copy);
    if (change === undefined || !sameReply(change.flow, copy)) return;
    if (!isHalfOpenTcp(change.flow) || !isOpenTcp(copy)) return;
    this.repairs.completeHandshake(change.flow, copy);
    // The row that follows is of this connection. If it shows a close, a report must not reopen it.
    if (change.isFirstUse) change.isNew = false;
  }

  /** Reports a change again. */
  repeat(entry: FlowFields): void {
    const change = this.#changeOf(entry)!;
    change.sequence = Number.POSITIVE_INFINITY;
    this.#received.delete(change);
    if (this.#isEarly(change)) this.#unsent.delete(change);
    else this.#unsent.add(change);
    this.#alarm.set(this.#dependencies.clock.nowMs() + resendMs);
  }

  /** The entry has left this kernel. A close is still reported. */
  onDestroy(entry: FlowFields): void {
    const change = this.#changeOf(entry);
    if (change === undefined) return;
    // The DESTROY of a closed connection may come after the first events of the next one.
    const isNext = !isReplied(change.flow) || !sameReply(change.flow, entry);
    const isOfAnother = isClosedTcp(entry) && !isClosingTcp(change.flow) && isNext;
    if (!isOfAnother && (this.#isEarly(change) || !isClosingTcp(change.flow))) this.#drop(change);
  }

  forget(entry: FlowFields): void {
    const change = this.#changeOf(entry);
    if (change !== undefined) this.#drop(change);
  }

  /** Tells the active node that this kernel forwards, even if nothing has changed. */
  greet(): void {
    const nowMs = this.#dependencies.clock.nowMs();
    for (const change of this.#changes.values()) {
      // Its DESTROY was lost, or this daemon has deleted the entry.
      const lifeMs = this.#isEarly(change) ? 1000 * (change.flow.timeoutSeconds + 1) : quietMsMax;
      if (nowMs - change.notedAtMs > lifeMs) this.#drop(change);
    }
    this.#isGreetingDue = true;
    this.flush();
  }

  /** This node may have the VIPs. A commit that an unanswered handshake kept out now would never reach its kernel. */
  dropHandshakes(): void {
    for (const change of this.#changes.values()) {
      if (!this.#isUnanswered(change)) continue;
      this.#drop(change);
      this.#injectAgain(this.#dependencies.table.find(change.flow));
    }
  }

  /** The kernel has become authoritative, or is about to. Its first resync logs what is left. */
  clear(): void {
    for (const changes of [
      this.#changes,
      this.#unsent,
      this.#reports,
      this.#received,
      this.#superseded,
      this.#contests,
    ]) {
      changes.clear();
    }
  }

  stop(): void {
    this.clear();
    this.#alarm.stop();
    this.#contests.stop();
  }

  flush(): void {
    if (this.#changes.size + this.#superseded.size === 0 && !this.#isGreetingDue) return;
    const { state, clock, newId, mayReport } = this.#dependencies;
    const { node, released, promoted } = state.group(this.#self.group);
    const nowMs = clock.nowMs();
    this.follow();
    if (this.#unreceived > 0) this.#alarm.set(nowMs + resendMs);
    if (node === null || node === this.#self.node || released || !promoted || !mayReport()) return;
    for (const report of this.#reports.values()) {
      if (report.resendAtMs <= nowMs) this.#send(node, report);
    }
    while (this.#reports.size < reportsInFlightMax) {
      const changes = this.#takeUnsent(nowMs);
      if (changes.length === 0 && !this.#isGreetingDue) return;
      this.#isGreetingDue = false;
      const report = { id: newId(), changes, bytes: null, resendAtMs: Number.POSITIVE_INFINITY };
      this.#reports.set(report.id, report);
      void this.#fill(report).then(() => this.#send(node, report));
    }
  }

  /** @throws {FlowCodecError} If its operations are malformed. */
  onReceipt({ id, epoch, sequence, operations }: PeerMessage): void {
    const report = this.#reports.get(id);
    if (report === undefined || epoch !== this.#epoch) return;
    const refused = unpackFlows(operations);
    this.#reports.delete(id);
    for (const change of report.changes) {
      this.#superseded.delete(change);
      if (this.#changes.get(change.name) !== change) continue;
      if (this.#unsent.has(change) || this.#isEarly(change)) continue;
      change.sequence = sequence;
      this.#received.add(change);
    }
    for (const flow of refused) this.#yield(flow);
    this.flush();
  }

  /** Call it when a batch or an activation is applied. */
  follow(): void {
    const { epoch, nextSequence } = this.#dependencies.state.group(this.#self.group);
    if (epoch !== this.#epoch) {
      this.#epoch = epoch;
      this.#reports.clear();
      for (const { flow } of this.#changes.values()) this.repeat(flow);
    }
    for (const change of this.#received) {
      if (change.sequence >= nextSequence) return;
      this.#drop(change);
      this.#followRow(change.flow);
    }
  }

  get #unreceived(): number {
    return this.#superseded.size + this.#unsent.size + this.#reports.size;
  }

  get #isFull(): boolean {
    return this.#changes.size + this.#superseded.size >= changesMax;
  }

  #supersede(change: Change): void {
    const flow = copyOfFlow(change.flow);
    flow.tcpState = Math.max(flow.tcpState, TcpState.timeWait);
    if (!this.#isFull) this.#superseded.add({ ...change, flow, isNew: false });
  }

  #changeOf(entry: FlowFields): Change | undefined {
    return this.#changes.size === 0 ? undefined : this.#changes.get(this.#probe.set(entry).text());
  }

  #replyNameOf({ flow }: Change): string {
    return this.#probe.set(replyKeyOf(flow)).text();
  }

  /** A new use of a tuple that is not admitted yet. It is only kept from the commits of the earlier use. */
  #isEarly({ isNew, flow }: Change): boolean {
    return isNew && !this.#dependencies.admission.isAdmitted(flow);
  }

  #isUnanswered(change: Change): boolean {
    return this.#isEarly(change) && (!isReplied(change.flow) || isHalfOpenTcp(change.flow));
  }

  #drop(change: Change): void {
    this.#changes.delete(change.name);
    this.#unsent.delete(change);
    this.#received.delete(change);
    this.#contests.delete(change);
  }

  /** An open connection in the table wins over a handshake that has not ended here. */
  #decide(change: Change): void {
    const { table } = this.#dependencies;
    const { flow } = change;
    const slot = table.find(flow);
    if (slot < 0 || !this.#isUnanswered(change)) return;
    table.read(slot, this.#row);
    if (!isClosingTcp(this.#row)) this.#yield(flow);
  }

  /** A flow is in one report at a time, so its changes cannot overtake each other. */
  #takeUnsent(nowMs: number): readonly Change[] {
    if (this.#unsent.size + this.#superseded.size === 0) return [];
    const reports = [...this.#reports.values()];
    const inFlight = new Set(reports.flatMap((it) => it.changes.map(({ name }) => name)));
    const changes: Change[] = [];
    for (const close of this.#superseded) {
      if (inFlight.has(close.name)) continue;
      if (nowMs - close.notedAtMs > closeAgeMsMax) this.#superseded.delete(close);
      else if (changes.push(close) === flowsPerMessageMax) return changes;
    }
    for (const { name } of changes) inFlight.add(name);
    // The active node would refuse a flow that has got the NAT port of one of these closes.
    const closing = new Set([...this.#superseded].map((it) => this.#replyNameOf(it)));
    for (const change of this.#unsent) {
      if (inFlight.has(change.name)) continue;
      if (closing.size > 0 && closing.has(this.#replyNameOf(change))) continue;
      this.#unsent.delete(change);
      if (isClosingTcp(change.flow) && nowMs - change.notedAtMs > closeAgeMsMax) this.#drop(change);
      else if (changes.push(change) === flowsPerMessageMax) break;
    }
    return changes;
  }

  async #fill(report: Report): Promise<void> {
    const operations = await this.#writer.write(report.changes);
    const message = { ...this.#self, id: report.id, epoch: this.#epoch, operations };
    report.bytes = encodePeerMessage({ kind: PeerMessageKind.report, ...message });
  }

  #send(to: string, report: Report): void {
    const { consensus, clock } = this.#dependencies;
    if (!this.#reports.has(report.id)) return;
    report.resendAtMs = clock.nowMs() + resendMs;
    this.#alarm.set(report.resendAtMs);
    consensus.sendDirect?.(to, report.bytes!);
  }

  /** The commits of this time were not injected. Without a row the flow is not replicated yet, or has closed and is left to the resync. */
  #followRow(flow: FlowRecord): void {
    const { table, applier } = this.#dependencies;
    const slot = table.find(flow);
    if (slot < 0) return;
    const row = this.#row;
    table.read(slot, row);
    const isSame = sameReply(row, flow);
    const flags = table.localFlags(slot) & ~SlotFlag.inKernel;
    table.setLocalFlags(slot, flags | (isSame ? SlotFlag.inKernel : 0));
    // The tuple may be in use again, and its event not read yet.
    if (!(isSame && isClosedTcp(row) && isClosedTcp(flow))) applier.enqueue(slot);
  }

  /** The cluster has another flow with one of its tuples. */
  #yield(flow: FlowRecord): void {
    const { table, applier } = this.#dependencies;
    const change = this.#changeOf(flow);
    if (change === undefined || !sameReply(change.flow, flow)) return;
    this.#drop(change);
    applier.deleteKernelEntry(flow);
    const reply = this.#probe.set(replyKeyOf(flow));
    for (const slot of [table.find(flow), table.findOpposite(reply)]) this.#injectAgain(slot);
  }

  #injectAgain(slot: number): void {
    const { table, applier } = this.#dependencies;
    if (slot < 0) return;
    table.setLocalFlags(slot, table.localFlags(slot) & ~SlotFlag.inKernel);
    applier.enqueue(slot);
  }
}
