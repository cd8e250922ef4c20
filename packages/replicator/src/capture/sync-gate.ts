import {
  type FlowFields,
  type FlowKeyFields,
  FlowKeyProbe,
  FlowRecord,
  type FlowTable,
} from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import type { Domain } from '../flows/domain.ts';
import { markOf, sameReply } from '../flows/flow-place.ts';
import { copyOfFlow } from '../flows/packed-flows.ts';
import { isClosedTcp } from '../flows/tcp-tracking.ts';
import type { UnprotectedReason } from '../metrics.ts';
import type { Consensus, HeldReply, Kernel, ReplyQueue } from '../ports.ts';
import { Alarm } from '../tasks.ts';
import type { Capture, SyncEvents } from './capture.ts';
import { ExpectedReplies } from './expected-replies.ts';
import { UnprotectedFlows, type UnprotectedFlowsDependencies } from './unprotected-flows.ts';

/** What the gate needs of a flow's traffic group. */
interface GatedGroup {
  readonly domain: Domain;
  readonly parts: { readonly capture: Capture };
  readonly activity: { readonly mastering: boolean };
}

export interface SyncGateDependencies extends UnprotectedFlowsDependencies {
  readonly kernel: Kernel;
  readonly replyQueue: ReplyQueue;
  readonly consensus: Consensus;
  readonly table: FlowTable;
  readonly groupOf: (flow: FlowFields) => GatedGroup | undefined;
}

/** A flow whose replies the kernel holds. */
interface Held {
  readonly name: string;
  readonly key: FlowKeyFields;
  readonly packets: number[];
  readonly deadlineMs: number;
  /** null until it is looked up. */
  found: { readonly entry: FlowRecord; readonly group: GatedGroup } | null;
  isProposed: boolean;
}

const zonesRemembered = 65_536;

/**
 * Mode `sync`: releases a flow's first reply when the flow is in the committed table, so that no client knows of a connection that the
 * cluster does not. The kernel sends no event for a packet that it holds, so the flow is looked up. The kernel's queue limits their number.
 */
export class SyncGate implements SyncEvents {
  readonly #deadlineMs: number;
  readonly #dependencies: SyncGateDependencies;
  readonly #unprotected: UnprotectedFlows;
  readonly #expected: ExpectedReplies;
  readonly #alarm: Alarm;
  /** By tuple, oldest first. */
  readonly #held = new Map<string, Held>();
  /** A packet does not show its zone. These are the zones, other than 0, of the newest flows, by tuple. */
  readonly #zones = new Map<string, number>();
  readonly #probe = new FlowKeyProbe();
  readonly #row = new FlowRecord();
  #released: number[] = [];

  constructor(deadlineMs: number, dependencies: SyncGateDependencies) {
    this.#deadlineMs = deadlineMs;
    this.#dependencies = dependencies;
    this.#unprotected = new UnprotectedFlows(dependencies);
    this.#expected = new ExpectedReplies(dependencies.clock, (flow) =>
      this.#unprotected.count(flow, 'not-held'),
    );
    this.#alarm = new Alarm(dependencies.clock, () => this.check());
  }

  start(): void {
    this.#dependencies.replyQueue.listen((replies) => this.#onReplies(replies));
  }

  stop(): void {
    this.#alarm.stop();
    this.#expected.stop();
    for (const held of this.#held.values()) this.#release(held);
    this.#send();
  }

  onNew(flow: FlowFields): void {
    if (!this.#expected.isEmpty) this.#expected.giveUp(this.#nameOf(flow));
    this.#unprotected.onNew(flow);
    if (flow.zone === 0 && this.#zones.size === 0) return;
    const name = this.#nameOf(flow);
    this.#zones.delete(name);
    if (flow.zone !== 0) this.#zones.set(name, flow.zone);
    if (this.#zones.size > zonesRemembered) this.#zones.delete(this.#zones.keys().next().value!);
  }

  onReplied(flow: FlowFields): void {
    // A packet in the original direction delivers the event of a reply that is still held.
    const name = this.#nameOf(flow);
    if (this.#held.has(name)) return;
    // Every SYN-ACK is queued. Other replies are queued only until one has passed, so a queued one proves that none has.
    if (flow.protocol === Protocol.tcp) this.#unprotected.count(flow, 'not-held');
    else this.#expected.add(name, flow);
  }

  /** Call it when the table, a role or the quorum has changed. */
  check(): void {
    if (this.#held.size === 0 && this.#released.length === 0) return;
    const { clock, consensus } = this.#dependencies;
    const nowMs = clock.nowMs();
    const { quorum } = consensus.status();
    const captures = new Set<Capture>();
    for (const held of this.#held.values()) {
      if (!this.#decide(held, nowMs >= held.deadlineMs, quorum)) this.#propose(held, captures);
    }
    this.#send();
    for (const capture of captures) capture.hurry();
    const [oldest] = this.#held.values();
    if (oldest !== undefined) this.#alarm.set(oldest.deadlineMs);
  }

  #onReplies(replies: readonly HeldReply[]): void {
    const deadlineMs = this.#dependencies.clock.nowMs() + this.#deadlineMs;
    const added: Held[] = [];
    for (const { id, key } of replies) {
      const name = this.#nameOf(key);
      this.#expected.onHeld(name);
      let held = this.#held.get(name);
      if (held === undefined) {
        held = { name, key, packets: [], deadlineMs, found: null, isProposed: false };
        this.#held.set(name, held);
        added.push(held);
      }
      held.packets.push(id);
    }
    this.#alarm.set(deadlineMs);
    if (added.length > 0) void this.#lookUp(added);
  }

  async #lookUp(flows: readonly Held[]): Promise<void> {
    const { kernel, groupOf } = this.#dependencies;
    const onFound = (position: number, entry: FlowFields): void => {
      const group = groupOf(entry);
      if (!group?.domain.contains(entry) || !group.parts.capture.admission.isSync(entry)) return;
      flows[position]!.found = { entry: copyOfFlow(entry), group };
    };
    // Capture would take a NEW event that comes after the look-up for another flow, and delete this one.
    const lookedUp = kernel.caughtUp().then(() => {
      const keys = flows.map((held) => this.#keyOf(held));
      return kernel.lookup(keys, 'original', onFound);
    });
    // After a failure the flows' events have them counted and replicated.
    await lookedUp.catch(() => undefined);
    for (const held of flows) if (held.found === null) this.#release(held);
    this.check();
  }

  /** @returns whether its packets are released */
  #decide(held: Held, isLate: boolean, hasQuorum: boolean): boolean {
    const { found } = held;
    if (found === null) {
      if (!isLate) return false;
    } else if (this.#isCommitted(found.entry, found.group)) {
      this.#dependencies.counters.syncProtected += 1;
    } else {
      const reason = reasonToGiveUp(found.group, isLate, hasQuorum);
      if (reason === null) return false;
      this.#unprotected.count(found.entry, reason);
      if (held.isProposed) found.group.parts.capture.copy(found.entry);
    }
    this.#release(held);
    return true;
  }

  #propose(held: Held, captures: Set<Capture>): void {
    if (held.found === null || held.isProposed) return;
    const { capture } = held.found.group.parts;
    held.isProposed = capture.offer(held.found.entry);
    captures.add(capture);
  }

  /** The row may be from an earlier use of the tuple, or from before the reply. Only the active node knows that it stays. */
  #isCommitted(entry: FlowRecord, { parts }: GatedGroup): boolean {
    const { table } = this.#dependencies;
    const slot = table.find(entry);
    if (slot < 0 || !parts.capture.running || parts.capture.isEnding(entry)) return false;
    const row = this.#row;
    table.read(slot, row);
    const isReplied = (row.status & ConntrackStatus.seenReply) !== 0;
    return isReplied && sameReply(row, entry) && markOf(row) === markOf(entry) && !isClosedTcp(row);
  }

  #release(held: Held): void {
    if (this.#held.get(held.name) !== held) return;
    this.#held.delete(held.name);
    for (const id of held.packets) this.#released.push(id);
  }

  #send(): void {
    const released = this.#released;
    this.#released = [];
    if (released.length > 0) this.#dependencies.replyQueue.release(released);
  }

  #keyOf({ name, key }: Held): FlowRecord {
    const flow = new FlowRecord();
    flow.copyKeyFrom(key);
    flow.zone = this.#zones.get(name) ?? 0;
    return flow;
  }

  /** The tuple without its zone. */
  #nameOf(key: FlowKeyFields): string {
    this.#row.copyKeyFrom(key);
    this.#row.zone = 0;
    return this.#probe.set(this.#row).text();
  }
}

/** A MASTER that is not active yet is about to be. */
function reasonToGiveUp(
  { parts: { capture }, activity }: GatedGroup,
  isLate: boolean,
  hasQuorum: boolean,
): UnprotectedReason | null {
  if (!hasQuorum) return 'no-quorum';
  if (!capture.running) return isLate || !activity.mastering ? 'not-active' : null;
  if (capture.isFull) return 'table-full';
  return isLate ? 'deadline' : null;
}
