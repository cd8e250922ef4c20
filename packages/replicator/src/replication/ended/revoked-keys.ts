import { type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import type { ReplicatorOptions } from '../../base/options.ts';
import { isWitness } from '../../cluster/log/cluster-state.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import type { DataThreadClient } from '../data-thread/client.ts';
import type { KeyChange } from '../data-thread/messages/channel.ts';
import { isOfMember, memberNumberOf } from '../data-thread/records/generation-clock.ts';
import { noteEnded } from '../flows/row-flags.ts';
import { isClosedTcp, isReplied } from '../flows/tcp-tracking.ts';

export interface RevokedKeysContext
  extends Pick<NodeContext, 'appliedIndex' | 'clock' | 'state' | 'table'> {
  readonly options: ReplicatorOptions;
  readonly dataThread: DataThreadClient;
  /** Tells the resync of the delete, because a running dump may still show the flow. */
  readonly onRevoked: (flow: FlowFields) => void;
}

/** What is known of a delete, to distinguish the deleted connection from a later one with the same tuple. */
interface Delete {
  readonly atMs: number;
  /**
   * `index`: the applied log index at the time of the delete. `generation`: the number that distinguishes the deleted connection from
   * others with its tuple. It comes from the connection's row (its committed flow in the table), and is 0 if unknown.
   */
  readonly index: number;
  readonly generation: number;
  /** The key was loaded from disk. It may be outdated: a new connection may have taken the tuple just before the daemon exited. */
  readonly isLoaded: boolean;
}

/**
 * Beyond this number, the oldest keys are dropped. Their rows are still not written to this kernel again, because `Tenure` records that the
 * kernel has had them.
 */
const keysMax = 131_072;

/**
 * The *revoked* keys: those of the connections that a program or an operator has deleted on this MASTER. A key is kept until every firewall
 * has deleted its entry of the connection. Only packets through this kernel may bring such a connection back: a row, another firewall or a
 * restore must not.
 */
export class RevokedKeys {
  /** Gets each change that has to reach the disk. */
  onChange: (change: KeyChange) => void = () => {};
  readonly #context: RevokedKeysContext;
  readonly #probe = new FlowKeyProbe();
  /** Oldest first. */
  readonly #keys = new Map<string, Delete>();
  /** The changes that are still to be sent to the data thread, which has a copy of the keys. */
  readonly #unposted: KeyChange[] = [];

  constructor(context: RevokedKeysContext) {
    this.#context = context;
  }

  get size(): number {
    return this.#keys.size;
  }

  keys(): Iterable<string> {
    return this.#keys.keys();
  }

  all(): KeyChange[] {
    return Array.from(this.#keys, ([key, { index }]) => [key, true, index]);
  }

  has(flow: FlowFields): boolean {
    return this.#keys.size > 0 && this.#keys.has(this.#probe.set(flow).text());
  }

  /**
   * Whether the row is of a deleted connection. A revoked key alone does not prove that: while another node is active, it may commit a new
   * connection with the same tuple.
   */
  hasRow(slot: number): boolean {
    const { table } = this.#context;
    if (this.#keys.size === 0) return false;
    const known = this.#keys.get(table.readProbe(slot, this.#probe).text());
    if (known === undefined) return false;
    if (table.localIndex(slot) <= known.index) return true;
    const generation = table.generation(slot);
    if (generation === 0) return false;
    // A row that was committed after the delete is still the deleted connection if it has the same generation. The same holds if this node
    // assigned its generation, because a later connection in this kernel would have removed the key.
    return generation === known.generation || (!known.isLoaded && this.#isOwn(generation));
  }

  /** @returns the slot of the deleted connection's row, or -1 */
  rowOf(key: string): number {
    const { buffer, byteOffset } = Buffer.from(key, 'latin1');
    const slot = this.#context.table.findProbe(this.#probe.read(new DataView(buffer), byteOffset));
    return slot >= 0 && this.hasRow(slot) ? slot : -1;
  }

  /** Revokes the key of a flow that was deleted in this kernel. That is not needed for an unreplied or closed flow without a row. */
  add(flow: FlowFields): void {
    const { table, appliedIndex, onRevoked } = this.#context;
    const slot = table.findProbe(this.#probe.set(flow));
    if (slot < 0 && (!isReplied(flow) || isClosedTcp(flow))) return;
    const key = this.#probe.text();
    if (slot >= 0) noteEnded(table, slot);
    onRevoked(flow);
    const generation = slot < 0 ? 0 : table.generation(slot);
    this.#remember(key, { index: appliedIndex(), generation, isLoaded: false });
    this.onChange([key, true, appliedIndex()]);
  }

  /** Adds a key that was read from disk, so `onChange` is not called. */
  load(key: string, index: number): void {
    this.#remember(key, { index, generation: 0, isLoaded: true });
  }

  /** Forgets the key, because the kernel has a new connection with this tuple. */
  forget(flow: FlowFields): void {
    if (this.has(flow)) this.#forget(this.#probe.text());
  }

  /** Forgets the keys that were revoked up to this time, once they are no longer needed. */
  forgetUntil(atMs: number): void {
    for (const [key, known] of this.#keys) {
      if (known.atMs > atMs) return;
      this.#forget(key);
    }
  }

  #remember(key: string, known: Omit<Delete, 'atMs'>): void {
    this.#keys.delete(key);
    this.#keys.set(key, { atMs: this.#context.clock.nowMs(), ...known });
    this.#post([key, true]);
    if (this.#keys.size > keysMax) this.#dropOldest();
  }

  #isOwn(generation: number): boolean {
    const { state, options } = this.#context;
    const firewalls = state.members().filter((it) => !isWitness(it));
    return isOfMember(generation, memberNumberOf(options.node, firewalls));
  }

  #forget(key: string): void {
    this.#drop(key);
    this.onChange([key, false]);
  }

  /** Drops many keys at once, because each new iteration of a Map first has to skip its deleted keys. */
  #dropOldest(): void {
    for (const key of this.#keys.keys()) {
      if (this.#keys.size <= keysMax - 4_096) return;
      this.#drop(key);
    }
  }

  #drop(key: string): void {
    this.#keys.delete(key);
    this.#post([key, false]);
  }

  #post(change: KeyChange): void {
    if (this.#unposted.push(change) > 1) return;
    queueMicrotask(() =>
      this.#context.dataThread.post({ kind: 'revoked', changes: this.#unposted.splice(0) }),
    );
  }
}
