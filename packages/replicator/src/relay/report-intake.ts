import {
  FlowAttribute,
  type FlowFields,
  type FlowRecord,
  OperationKind,
  OperationReader,
} from '@raftwall/flow-table';
import type { Capture } from '../capture/capture.ts';
import type { NodeContext } from '../dependencies.ts';
import type { Domain } from '../flows/domain.ts';
import { markOf, nameByReply, sameKey, sameReply } from '../flows/flow-place.ts';
import { addProgress, isClosingTcp, stageOf } from '../flows/flow-progress.ts';
import { mergeFlow } from '../flows/merge-flow.ts';
import { copyOfFlow, packFlows } from '../flows/packed-flows.ts';
import { isClosedTcp, isHalfOpenTcp, isOpenTcp, isReplied } from '../flows/tcp-tracking.ts';
import type { Applier } from '../inject/applier.ts';
import { isInjectable } from '../inject/refused-attributes.ts';
import type { Room } from '../inject/room.ts';
import { countBy } from '../metrics.ts';
import { Errno, type Kernel, type KernelBatch, KernelEventKind } from '../ports.ts';
import type { Turns } from '../turns.ts';
import { readEvents } from '../until.ts';
import { isBegunHere } from './first-replies.ts';
import { quietMsMax } from './forwarding.ts';
import {
  encodePeerMessage,
  flowsPerMessageMax,
  type PeerMessage,
  PeerMessageKind,
} from './messages.ts';

export interface ReportIntakeDependencies extends NodeContext {
  readonly kernel: Kernel;
  readonly domain: Domain;
  readonly capture: Capture;
  readonly applier: Applier;
  readonly room: Room;
  readonly peerWrites: Turns;
  /** Takes a change as if packets had made it in this kernel, which sends no events for this daemon's own messages. */
  readonly onChange: (kind: number, entry: FlowFields) => void;
}

/** A reported flow, and the entries of this kernel that have its original tuple and its reply tuple. */
interface Reported {
  readonly flow: FlowRecord;
  readonly isNew: boolean;
  /** Its sender knows that an earlier connection with the tuple has closed. */
  readonly followsClose: boolean;
  same?: FlowRecord | undefined;
  other?: FlowRecord | undefined;
}

/** A message of the batch, and what capture learns if the kernel takes it. */
interface Step {
  readonly position: number;
  readonly onTaken: () => void;
}

/** Senders repeat the reports that found no room. */
const waitingMax = 64;
const receiptsRemembered = 256;
/** A standby reports a renewed timeout only with its next resync. */
export const graceSeconds = 15;
const catchUpMsMax = 500;
/** Besides the state and the mark, an update can change only these. */
const learnt =
  FlowAttribute.labels |
  FlowAttribute.sctp |
  FlowAttribute.dccp |
  FlowAttribute.sequenceAdjustOriginal |
  FlowAttribute.sequenceAdjustReply;

/** Writes the standbys' reports into the active node's kernel, one by one, and captures them there (ADR 16). */
export class ReportIntake {
  /** The members that have sent a report. */
  readonly reporters = new Set<string>();
  readonly #self: { readonly group: string; readonly node: string };
  readonly #dependencies: ReportIntakeDependencies;
  readonly #batch: KernelBatch;
  readonly #waiting: PeerMessage[] = [];
  /** By epoch and report; null while it waits. A report that is repeated must not be taken twice. */
  readonly #receipts = new Map<string, Uint8Array | null>();
  #reportAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    self: { readonly group: string; readonly node: string },
    dependencies: ReportIntakeDependencies,
  ) {
    this.#self = self;
    this.#dependencies = dependencies;
    this.#batch = dependencies.kernel.newBatch();
  }

  /** Whether other firewalls forward flows of this group too. */
  get isShared(): boolean {
    return this.#dependencies.clock.nowMs() - this.#reportAtMs < quietMsMax;
  }

  receive(report: PeerMessage): void {
    const { consensus, clock } = this.#dependencies;
    if (!this.#isCurrent(report)) return;
    this.#reportAtMs = clock.nowMs();
    this.reporters.add(report.node);
    const receipt = this.#receipts.get(nameOf(report));
    if (receipt) consensus.sendDirect?.(report.node, receipt);
    if (receipt !== undefined || this.#waiting.length >= waitingMax) return;
    this.#receipts.set(nameOf(report), null);
    if (this.#receipts.size > receiptsRemembered) {
      this.#receipts.delete(this.#receipts.keys().next().value!);
    }
    if (this.#waiting.push(report) === 1) void this.#takeAll();
  }

  /** A sender that was cut off names an old epoch, until it has caught up. */
  #isCurrent({ epoch }: PeerMessage): boolean {
    const { capture, state } = this.#dependencies;
    return capture.running && epoch === state.group(this.#self.group).epoch;
  }

  async #takeAll(): Promise<void> {
    for (let report = this.#waiting[0]; report !== undefined; report = this.#waiting[0]) {
      // Its sender repeats it after a second failure.
      const isTaken = (await this.#try(report)) || (await this.#try(report));
      if (!isTaken) this.#receipts.delete(nameOf(report));
      this.#waiting.shift();
    }
  }

  async #try(report: PeerMessage): Promise<boolean> {
    try {
      await this.#dependencies.peerWrites.take(() => this.#take(report));
      return true;
    } catch {
      countBy(this.#dependencies.counters.retries, 'report');
      return false;
    }
  }

  async #take(report: PeerMessage): Promise<void> {
    const { kernel, capture, consensus, room, clock } = this.#dependencies;
    const reported = await this.#lookUp(this.#read(report));
    if (!this.#isCurrent(report)) return;
    const refused = reported.filter((it) => this.#conflicts(it));
    const missing = reported.filter(({ isNew, same }) => isNew && same === undefined);
    const fitting = room.takeRoughly(missing.length, clock.nowMs());
    this.#batch.reset();
    const deleted: FlowRecord[] = [];
    const steps = reported.flatMap((it) =>
      refused.includes(it) ? [] : this.#write(it, fitting, deleted),
    );
    const errnos = steps.length > 0 ? await kernel.execute(this.#batch) : [];
    if (!this.#isCurrent(report)) return;
    const taken = steps.filter(({ position }) => errnos[position] === Errno.none);
    for (const { onTaken } of taken) onTaken();
    capture.flushEvents();
    // A packet has made or ended an entry in between.
    if (steps.some(({ position }) => errnos[position] === Errno.eexist)) throw new Error('raced');
    const receipt = encodePeerMessage({
      ...{ ...this.#self, kind: PeerMessageKind.receipt, id: report.id, epoch: report.epoch },
      sequence: capture.lastPending,
      operations: packFlows(refused.map(({ flow }) => flow)),
    });
    this.#receipts.set(nameOf(report), receipt);
    consensus.sendDirect?.(report.node, receipt);
  }

  #read({ operations }: PeerMessage): readonly Reported[] {
    const reported: Reported[] = [];
    const reader = new OperationReader(operations);
    while (reader.next()) {
      const followsClose = reader.kind === OperationKind.delete && reader.next();
      const { kind, fields } = reader;
      if (!this.#dependencies.domain.contains(fields) || !isInjectable(fields)) continue;
      reported.push({
        flow: copyOfFlow(fields),
        isNew: kind === OperationKind.create,
        followsClose,
      });
    }
    return reported.slice(0, flowsPerMessageMax);
  }

  async #lookUp(reported: readonly Reported[]): Promise<readonly Reported[]> {
    const { kernel, table, clock } = this.#dependencies;
    await this.#findEntries(reported);
    // An older event of this kernel would undo the reported change in the log.
    const mayHaveEvents = ({ flow, same }: Reported): boolean => {
      const hasRow = table.find(flow) >= 0;
      return same === undefined ? hasRow : !hasRow || stageOf(same) !== stageOf(flow);
    };
    if (!reported.some(mayHaveEvents)) return reported;
    await readEvents(kernel, clock, catchUpMsMax);
    // Meanwhile a handshake may have ended, or taken the place of a closing entry. A write would undo that.
    const mayBeStale = ({ flow, isNew, same }: Reported): boolean =>
      isHalfOpenTcp(flow) || (isNew && same !== undefined && isClosingTcp(same));
    await this.#findEntries(reported.filter((it) => mayBeStale(it) && mayHaveEvents(it)));
    return reported;
  }

  async #findEntries(reported: readonly Reported[]): Promise<void> {
    if (reported.length === 0) return;
    const { kernel } = this.#dependencies;
    const flows = reported.map(({ flow }) => flow);
    for (const it of reported) [it.same, it.other] = [undefined, undefined];
    const note = (position: number, entry: FlowFields): void => {
      const found = reported[position]!;
      found[sameKey(entry, found.flow) ? 'same' : 'other'] = copyOfFlow(entry);
    };
    await Promise.all([
      kernel.lookup(flows, 'original', note),
      kernel.lookup(flows, 'reply', note),
    ]);
  }

  /** Of two open flows with one tuple, the one that this kernel had first stays. */
  #conflicts({ flow, isNew, same, other }: Reported): boolean {
    const { counters, domain } = this.#dependencies;
    if (!isNew || isClosedTcp(flow)) return false;
    const isClash = other !== undefined && !(isClosedTcp(other) && domain.contains(other));
    const isTaken =
      same !== undefined && !sameReply(same, flow) && !isClosingTcp(same) && isReplied(same);
    if (isClash || isTaken) countBy(counters.relayConflicts, isClash ? 'reply' : 'original');
    return isClash || isTaken;
  }

  /** A connection may close here before another firewall's report of its handshake arrives. */
  #reopens({ flow, isNew, followsClose, same }: Reported): boolean {
    if (!isNew || same === undefined || !isClosingTcp(same) || isClosingTcp(flow)) return false;
    return followsClose || !this.#dependencies.capture.hasLogged(flow);
  }

  /** @param deleted the entries that the batch deletes so far. A second delete would hit the tuple's next connection. */
  #write(reported: Reported, hasRoom: boolean, deleted: FlowRecord[]): readonly Step[] {
    const { flow, isNew, same, other } = reported;
    const hasHandshake = same !== undefined && isBegunHere(same);
    // A late report of the tuple's earlier use.
    if (hasHandshake && isOpenTcp(flow) && this.#dependencies.capture.hasLogged(flow)) return [];
    const isSame = same !== undefined && sameReply(same, flow);
    if (isSame && !this.#reopens(reported)) return this.#merge(same, flow);
    if (!isNew || isClosedTcp(flow) || !hasRoom) return [];
    // Of two handshakes with one tuple, the one that completes stays.
    if (hasHandshake && isHalfOpenTcp(flow)) return [];
    const steps: Step[] = [];
    for (const entry of [same, other]) {
      if (entry === undefined || deleted.some((it) => sameKey(it, entry))) continue;
      deleted.push(entry);
      // With time left, its end would be deferred.
      entry.timeoutSeconds = 0;
      steps.push(this.#stepOf(KernelEventKind.destroy, entry));
      this.#batch.delete(entry);
    }
    flow.timeoutSeconds = this.#timeoutOf(flow);
    steps.push(this.#stepOf(KernelEventKind.new, flow));
    this.#batch.create(flow, { timeoutSeconds: flow.timeoutSeconds, withStatus: true });
    return steps;
  }

  /** Only what has changed is written, since packets may be changing the entry too. */
  #merge(entry: FlowRecord, flow: FlowRecord): readonly Step[] {
    const { table, capture, applier } = this.#dependencies;
    const { tcpState } = entry;
    // A new active node still has a standby's extended timeouts, until its first resync.
    const isHeld = applier.hold.isHeld(flow, entry);
    const hasProgress = addProgress(entry, flow);
    const hasNewState = entry.tcpState !== tcpState;
    if (hasNewState || stageOf(entry) === stageOf(flow)) {
      entry.timeoutSeconds = Math.max(
        this.#timeoutOf(flow),
        hasNewState || isHeld ? 0 : entry.timeoutSeconds,
      );
    }
    const news = copyOfFlow(flow);
    news.attributes &= markOf(flow) === markOf(entry) ? learnt : learnt | FlowAttribute.mark;
    mergeFlow(entry, news);
    const step = this.#stepOf(KernelEventKind.update, entry);
    const change = copyOfFlow(entry);
    nameByReply(change);
    if (!hasProgress && news.attributes === 0) {
      this.#batch.touch(change, entry.timeoutSeconds);
      return [table.find(entry) < 0 ? step : { ...step, onTaken: () => capture.touch(entry) }];
    }
    if (!hasNewState) change.attributes &= ~FlowAttribute.tcp;
    this.#batch.update(change, { timeoutSeconds: entry.timeoutSeconds, withStatus: true });
    return [step];
  }

  #stepOf(kind: number, entry: FlowRecord): Step {
    return { position: this.#batch.count, onTaken: () => this.#dependencies.onChange(kind, entry) };
  }

  #timeoutOf(flow: FlowFields): number {
    if (isOpenTcp(flow)) return this.#dependencies.applier.hold.rearmedSeconds(flow);
    return flow.timeoutSeconds + (isClosedTcp(flow) ? 1 : graceSeconds);
  }
}

function nameOf({ epoch, id }: PeerMessage): string {
  return `${epoch} ${id}`;
}
