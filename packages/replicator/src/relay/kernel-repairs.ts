import type { FlowFields, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus, TcpState } from '@raftwall/netlink/constants';
import { sameReply } from '../flows/flow-place.ts';
import { addProgress, isClosingTcp, stageOf } from '../flows/flow-progress.ts';
import { copyOfFlow } from '../flows/packed-flows.ts';
import { checksWindows, isClosedTcp } from '../flows/tcp-tracking.ts';
import type { Applier } from '../inject/applier.ts';
import type { Clock, Kernel } from '../ports.ts';
import { readEvents } from '../until.ts';
import { BatchPool } from './first-replies.ts';
import { flowsPerMessageMax } from './messages.ts';

export interface KernelRepairsDependencies {
  readonly kernel: Kernel;
  readonly clock: Clock;
  readonly applier: Applier;
  /** The relay's own record of the flow, as its events have shown it. */
  readonly seenOf: (flow: FlowFields) => FlowRecord | undefined;
  /** Has the record reported again. */
  readonly onRepaired: (flow: FlowFields) => void;
}

const readEventsMsMax = 500;

/** Writes the entries that are ahead of the log, and that commits therefore leave alone (ADR 16). After a failure, a later commit does it. */
export class KernelRepairs {
  readonly #dependencies: KernelRepairsDependencies;
  readonly #batches: BatchPool;
  readonly #unwritten: FlowRecord[] = [];
  /** At most one for each of the relay's records. */
  readonly #suspects = new Set<FlowRecord>();
  #isChecking = false;

  constructor(dependencies: KernelRepairsDependencies) {
    this.#dependencies = dependencies;
    this.#batches = new BatchPool(dependencies.kernel);
  }

  /** The client's ACK has passed another firewall. If this node took over with the entry in SYN_RECV, an idle connection would expire. */
  completeHandshake(flow: FlowRecord, copy: FlowFields): void {
    addProgress(flow, copy);
    this.#write(flow);
  }

  /** Netlink has no conditional update, so a commit may have overwritten what packets did just before it. */
  check(seen: FlowRecord): void {
    this.#suspects.add(seen);
    if (!this.#isChecking) void this.#checkAll();
  }

  async #checkAll(): Promise<void> {
    this.#isChecking = true;
    // The rest of the events follows.
    await Promise.resolve();
    while (this.#suspects.size > 0) {
      const suspects = [...this.#suspects];
      this.#suspects.clear();
      await this.#compare(suspects).catch(() => undefined);
    }
    this.#isChecking = false;
  }

  async #compare(suspects: readonly FlowRecord[]): Promise<void> {
    const { kernel, clock, seenOf, onRepaired } = this.#dependencies;
    const before = suspects.map(copyOfFlow);
    const differing = new Map<number, FlowRecord>();
    await kernel.lookup(before, 'original', (position, entry) => {
      if (isOverwritten(entry, before[position]!)) differing.set(position, copyOfFlow(entry));
    });
    if (differing.size > 0) await readEvents(kernel, clock, readEventsMsMax);
    for (const [position, entry] of differing) {
      const seen = suspects[position]!;
      if (seenOf(seen) !== seen || !isOverwritten(entry, seen)) continue;
      // Events have come since the look-up.
      if (seen.tcpState !== before[position]!.tcpState) this.#suspects.add(seen);
      else if (isClosedTcp(seen)) this.#write(seen);
      else {
        // The overwritten entry has passed the rest of the handshake without an event.
        seen.status |= ConntrackStatus.seenReply | ConntrackStatus.assured;
        seen.tcpState = TcpState.established;
        this.#write(seen);
        onRepaired(seen);
      }
    }
  }

  #write(flow: FlowRecord): void {
    if (this.#unwritten.push(copyOfFlow(flow)) === 1) queueMicrotask(() => this.#flush());
  }

  #flush(): void {
    const { hold } = this.#dependencies.applier;
    while (this.#unwritten.length > 0) {
      const written = this.#batches.execute((batch) => {
        for (const flow of this.#unwritten.splice(0, flowsPerMessageMax)) {
          batch.update(flow, { timeoutSeconds: hold.timeoutSeconds(flow), withStatus: true });
        }
      });
      written.catch(() => undefined);
    }
  }
}

/** Whether this daemon has written the entry, and it has a state that the connection's events have not shown. */
export function isOverwritten(entry: FlowFields, seen: FlowFields): boolean {
  if (checksWindows(entry) || !sameReply(entry, seen)) return false;
  if (isClosingTcp(seen)) return isClosedTcp(seen) && !isClosingTcp(entry);
  return stageOf(entry) > Math.max(stageOf(seen), TcpState.synReceived);
}
