import type { ExpectationFields, FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import type { Capture } from '../capture/capture.ts';
import type { ForeignDeletes } from '../capture/foreign-deletes.ts';
import { isSuspectDestroy } from '../capture/held-destroys.ts';
import { SlotFlag } from '../flows/local-flag.ts';
import { isClosedTcp } from '../flows/tcp-tracking.ts';
import type { Applier } from '../inject/applier.ts';
import type { EarlyCopies } from '../inject/early-copies.ts';
import { KernelEventKind } from '../ports.ts';
import type { ForwardedFlows } from '../relay/forwarded-flows.ts';
import type { Relay } from '../relay/relay.ts';
import type { StrayFlows } from '../relay/stray-flows.ts';
import type { Reconciler } from './reconciler.ts';

/** Rows by key, and the local flags beside each row. */
interface ObservedTable {
  find(flow: FlowFields): number;
  localFlags(slot: number): number;
  setLocalFlags(slot: number, flags: number): void;
}

export interface KernelEventsDependencies {
  readonly table: ObservedTable;
  readonly capture: Capture;
  readonly reconciler: Reconciler;
  readonly applier: Applier;
  readonly earlyCopies: Pick<EarlyCopies, 'noteClosed'>;
  readonly foreignDeletes: ForeignDeletes;
  readonly forwarded: ForwardedFlows;
  readonly relay: Relay;
  readonly strays: StrayFlows;
  /** Whether the changes that packets make are for the active node. */
  readonly isRelaying: () => boolean;
  readonly isForwarding: () => boolean;
}

/**
 * Of two first packets of one flow, worked on at once and translated otherwise, the second has an
 * entry of its own for a second, of the same tuple. The flow is the other one.
 */
const { natClash } = ConntrackStatus;

/** What a kernel destroys it had. */
const ended = SlotFlag.destroyedHere | SlotFlag.seenInKernel;

/** What this kernel reports of a group's flows: to capture while this node is active, else only for the repair of this kernel. */
export class KernelEvents {
  readonly #dependencies: KernelEventsDependencies;

  constructor(dependencies: KernelEventsDependencies) {
    this.#dependencies = dependencies;
  }

  /** One event. Call `flush` behind the last of a batch. */
  handle(kind: number, entry: FlowFields, portId: number): void {
    if (entry.status & natClash) return;
    const { applier, capture, reconciler, forwarded, strays, isRelaying } = this.#dependencies;
    reconciler.noteEvent(entry);
    if (kind === KernelEventKind.new && applier.truth === null) applier.outlived.noteNew(entry);
    if (portId === 0 && isRelaying()) forwarded.onEvent(kind, entry);
    if (capture.running) capture.handle(kind, entry, portId);
    else if (kind === KernelEventKind.destroy) this.#onDestroyHere(entry, portId);
    else if (portId === 0) strays.onEvent(entry);
  }

  handleClaim(flow: FlowFields): void {
    this.#dependencies.forwarded.noteClaim(flow);
  }

  /** A new flow of other firewalls, which this daemon has written. The active node logs it, and a standby leaves that to them. */
  handleCopy(flow: FlowFields): void {
    const { capture, reconciler, relay } = this.#dependencies;
    reconciler.noteEvent(flow);
    relay.noteCopy(flow);
    if (!capture.running) return;
    capture.handle(KernelEventKind.new, flow, 0);
    capture.flushEvents();
  }

  /** Sends the flow's changes on at once. @returns whether the active node has them all, and has committed its own */
  settle(flow: FlowFields): boolean {
    const { capture, relay } = this.#dependencies;
    this.flush();
    if (!capture.isPending(flow)) return !relay.isUnreceived(flow);
    capture.hurry();
    return false;
  }

  flush(): void {
    this.#dependencies.capture.flushEvents();
    this.#dependencies.relay.flush();
    this.#dependencies.strays.flush();
  }

  /** What helpers expect, between the events of the batch that is being handled. */
  handleExpectation(kind: number, expectation: ExpectationFields): void {
    const { capture, applier } = this.#dependencies;
    if (capture.running) capture.handleExpectation(kind, expectation);
    else if (kind === KernelEventKind.destroy) applier.expectations.noteEnded(expectation);
  }

  /**
   * A flow left this kernel while another node's, or nobody's, is the truth. Once this node may be carrying traffic that is
   * the flow's end (rule K8), unless it may have gone with an address (rule K6); before, it is a hold that ran out or somebody's delete,
   * and the kernel follows the table.
   */
  #onDestroyHere(entry: FlowFields, portId: number): void {
    const { table, applier, earlyCopies, foreignDeletes } = this.#dependencies;
    const slot = table.find(entry);
    const isEnd = applier.mode === 'addOnly';
    const isSuspect = isSuspectDestroy(entry, portId);
    // A row may be of the tuple's earlier use.
    if (isEnd && !isSuspect) earlyCopies.noteClosed(entry);
    if (slot < 0) return;
    const flags = table.localFlags(slot) & ~SlotFlag.inKernel;
    const noted = isSuspect ? SlotFlag.cutShort : ended;
    table.setLocalFlags(slot, isEnd ? flags | noted : flags);
    if (portId !== 0) foreignDeletes.note(portId, isEnd ? 'replicated' : 'restored');
    // A SYN has ended it, or its own time.
    const isOver = portId === 0 && isClosedTcp(entry) && this.#dependencies.isForwarding();
    if (!isEnd && !isOver) applier.enqueue(slot);
  }
}
