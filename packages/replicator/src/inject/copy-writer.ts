import {
  type FlowFields,
  FlowKeyProbe,
  type FlowRecord,
  OperationKind,
  OperationReader,
} from '@raftwall/flow-table';
import type { Domain } from '../flows/domain.ts';
import { sameKey, sameReply } from '../flows/flow-place.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { SlotFlag } from '../flows/local-flag.ts';
import { copyOfFlow } from '../flows/packed-flows.ts';
import { checksWindows, isReplied } from '../flows/tcp-tracking.ts';
import { countBy, type ReplicatorCounters } from '../metrics.ts';
import { copiesPerMessageMax } from '../options.ts';
import { type Clock, Errno, type Kernel, type KernelBatch } from '../ports.ts';
import type { Applier } from './applier.ts';
import type { InjectedTable } from './injector.ts';
import { isInjectable } from './refused-attributes.ts';
import type { Room } from './room.ts';

export interface CopyWriterDependencies {
  readonly kernel: Kernel;
  readonly table: InjectedTable;
  readonly domain: Domain;
  readonly applier: Applier;
  readonly room: Room;
  readonly clock: Clock;
  /** Whether packets may use this kernel's entries. */
  readonly isForwarding: () => boolean;
  /** Resolves when the kernel's events so far are handled. */
  readonly readEvents: () => Promise<void>;
  /** Whether packets have changed the entry here, and the log does not have that yet. */
  readonly isAhead: (entry: FlowFields) => boolean;
  /** The kernel has refused this copy for such an entry. */
  readonly onOvertaken: (copy: FlowFields) => void;
  readonly counters: ReplicatorCounters;
}

/** One message of the active node. */
export interface Copies {
  /** Of the batch that will have these flows; 0 if there is none. */
  readonly sequence: number;
  readonly operations: Uint8Array;
  readonly count: number;
  /** `sent`: the kernel may have some of them. `written`: it has taken all but `overtaken`. `applied`: the log has overtaken them. */
  state: 'queued' | 'sent' | 'written' | 'applied';
  /** By the hash of their keys: the flows that an entry made by packets has kept out. */
  overtaken?: Set<number>;
}

/** A flow that the kernel has not taken. */
interface Refused {
  readonly errno: number;
  readonly flow: FlowRecord;
  readonly copies: Copies;
}

/** Each takes up to three messages of one batch. The log brings the others. */
const displacementsMax = 80;

/** Creates early copies in a standby's kernel, one batch at a time. */
export class CopyWriter {
  readonly #dependencies: CopyWriterDependencies;
  readonly #batch: KernelBatch;
  readonly #reader = new OperationReader();
  readonly #probe = new FlowKeyProbe();
  readonly #queued: Copies[] = [];
  #isWriting = false;

  constructor(dependencies: CopyWriterDependencies) {
    this.#dependencies = dependencies;
    this.#batch = dependencies.kernel.newBatch();
  }

  /** Also while the VIPs arrive: the last flows of the former MASTER are the first whose replies come here. */
  get mayCreate(): boolean {
    const { mode } = this.#dependencies.applier;
    return mode === 'standby' || mode === 'addOnly';
  }

  get waiting(): number {
    return this.#queued.length;
  }

  add(copies: Copies): void {
    this.#queued.push(copies);
    if (!this.#isWriting) void this.#write();
  }

  /** Whether the operation is one that it writes. */
  isCreate({ kind, fields }: OperationReader): boolean {
    const { domain } = this.#dependencies;
    return kind === OperationKind.create && domain.contains(fields) && isInjectable(fields);
  }

  async #write(): Promise<void> {
    this.#isWriting = true;
    // Messages that arrived together go to the kernel together.
    await Promise.resolve();
    while (this.#queued.length > 0) {
      await this.#writeBatch().catch(() =>
        countBy(this.#dependencies.counters.kernelFailures, 'send'),
      );
    }
    this.#isWriting = false;
  }

  async #writeBatch(): Promise<void> {
    const { kernel, counters } = this.#dependencies;
    const sent = this.#fillBatch();
    if (this.#batch.count === 0) return;
    const errnos = await kernel.execute(this.#batch);
    const isClean = errnos.every((errno) => errno === Errno.none);
    counters.earlyCopies += isClean ? errnos.length : errnos.filter((it) => it === 0).length;
    const failed = isClean ? [] : await this.#displace(this.#failedOf(sent, errnos));
    for (const copies of sent) {
      const isWritten = copies.state === 'sent' && !failed.some((it) => it.copies === copies);
      if (isWritten) copies.state = 'written';
    }
  }

  /** @returns the messages whose flows are in the batch */
  #fillBatch(): readonly Copies[] {
    const { counters, room, clock } = this.#dependencies;
    const sent: Copies[] = [];
    let taken = 0;
    this.#batch.reset();
    for (const copies of this.#queued) {
      if (this.#batch.count + copies.count > copiesPerMessageMax) break;
      taken += 1;
      if (
        copies.state !== 'queued' ||
        !this.mayCreate ||
        !room.takeRoughly(copies.count, clock.nowMs())
      ) {
        counters.earlyCopiesSkipped += copies.count;
        continue;
      }
      for (const reader = this.#reader.reset(copies.operations); reader.next(); ) {
        if (this.isCreate(reader)) this.#create(reader.fields);
      }
      copies.state = 'sent';
      sent.push(copies);
    }
    this.#queued.splice(0, taken);
    return sent;
  }

  /** Without a standby's extended timeout: the commit sets that, and a copy that is never committed expires by itself. */
  #create(flow: FlowFields): void {
    const timeoutSeconds = this.#dependencies.applier.hold.rearmedSeconds(flow);
    this.#batch.create(flow, { timeoutSeconds, withStatus: true });
  }

  #failedOf(sent: readonly Copies[], errnos: Int32Array): readonly Refused[] {
    const failed: Refused[] = [];
    let position = 0;
    for (const copies of sent) {
      for (const reader = this.#reader.reset(copies.operations); reader.next(); ) {
        if (!this.isCreate(reader)) continue;
        const errno = errnos[position++]!;
        if (errno === Errno.none || copies.sequence === 0) continue;
        if (this.#dependencies.isAhead(reader.fields)) {
          copies.overtaken ??= new Set();
          copies.overtaken.add(this.#probe.set(reader.fields).hash);
          this.#dependencies.onOvertaken(reader.fields);
        } else failed.push({ errno, flow: copyOfFlow(reader.fields), copies });
      }
    }
    return failed;
  }

  /**
   * The active node has given these tuples to new flows, so the entries that have them here are of closed ones. Their deletes are still
   * on their way through the log.
   *
   * @returns the flows that the kernel may still lack
   */
  async #displace(failed: readonly Refused[]): Promise<readonly Refused[]> {
    const { kernel, table, domain, applier, counters, isForwarding, isAhead } = this.#dependencies;
    const tried = failed.filter(({ errno }) => errno === Errno.eexist).slice(0, displacementsMax);
    if (tried.length === 0) return failed;
    const flows = tried.map(({ flow }) => flow);
    const inTheWay = flows.map((): FlowRecord[] => []);
    const note = (position: number, entry: FlowFields): void => {
      if (domain.contains(entry)) inTheWay[position]!.push(copyOfFlow(entry));
    };
    await Promise.all([
      kernel.lookup(flows, 'original', note),
      kernel.lookup(flows, 'reply', note),
    ]);
    // Packets have made it, and its events may be unread.
    if (isForwarding() && inTheWay.flat().some(checksWindows))
      await this.#dependencies.readEvents();
    if (applier.mode !== 'standby') return failed;
    const positions = new Map<Refused, number>();
    const present = new Set<Refused>();
    this.#batch.reset();
    for (const [at, refused] of tried.entries()) {
      if (refused.copies.state !== 'sent' || inTheWay[at]!.some(isAhead)) continue;
      // The claim of the port has yet to find this clash.
      if (isForwarding() && inTheWay[at]!.some((it) => isRival(it, refused.flow))) continue;
      if (isForwarding() && inTheWay[at]!.some((it) => isOpenCopy(it, refused.flow))) {
        present.add(refused);
        continue;
      }
      for (const entry of inTheWay[at]!) {
        const slot = table.find(entry);
        if (slot >= 0) table.setLocalFlags(slot, table.localFlags(slot) & ~SlotFlag.inKernel);
        this.#batch.delete(entry);
      }
      positions.set(refused, this.#batch.count);
      this.#create(refused.flow);
    }
    const errnos = positions.size === 0 ? [] : await kernel.execute(this.#batch);
    const left = failed.filter(
      (it) => !present.has(it) && errnos[positions.get(it) ?? -1] !== Errno.none,
    );
    counters.earlyCopies += failed.length - left.length;
    return left;
  }
}

function isRival(entry: FlowFields, flow: FlowFields): boolean {
  return !isReplied(entry) && !sameKey(entry, flow);
}

function isOpenCopy(entry: FlowFields, flow: FlowFields): boolean {
  return sameKey(entry, flow) && sameReply(entry, flow) && !isClosingTcp(entry);
}
