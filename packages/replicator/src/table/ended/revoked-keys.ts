import { type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { changeFlags, SlotFlag } from '../../flows/local-flag.ts';
import { isClosedTcp, isReplied } from '../../flows/tcp-tracking.ts';
import type { NodeContext } from '../../log/node-context.ts';
import type { KeyChange } from '../../path/channel.ts';
import type { PathClient } from '../../path/path-client.ts';

export interface RevokedKeysContext extends NodeContext {
  readonly path: PathClient;
  /** A running dump may still show the flow. */
  readonly onRevoked: (flow: FlowFields) => void;
}

/** Beyond it the oldest are left to the tenure, which keeps their rows out of the kernel. */
const keysMax = 131_072;

/**
 * The keys of the connections that a program or an operator has deleted on this MASTER, until every firewall has followed. Only this
 * kernel's own packets may bring such a key back. No row, no other firewall and no restore may.
 */
export class RevokedKeys {
  /** Gets each change that has to reach the disk. */
  onChange: (change: KeyChange) => void = () => {};
  readonly #context: RevokedKeysContext;
  readonly #probe = new FlowKeyProbe();
  /** With the time of each delete, oldest first. */
  readonly #keys = new Map<string, number>();
  /** The data path has a copy of the keys. */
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

  has(flow: FlowFields): boolean {
    return this.#keys.size > 0 && this.#keys.has(this.#probe.set(flow).text());
  }

  /** The kernel has deleted the flow. */
  add(flow: FlowFields): void {
    const { table, onRevoked } = this.#context;
    const slot = table.findProbe(this.#probe.set(flow));
    if (slot < 0 && (!isReplied(flow) || isClosedTcp(flow))) return;
    const key = this.#probe.text();
    if (slot >= 0) changeFlags(table, slot, SlotFlag.seenInKernel | SlotFlag.destroyedHere);
    onRevoked(flow);
    this.load(key);
    this.onChange([key, true]);
  }

  /** Takes a key that is on the disk already. */
  load(key: string): void {
    this.#keys.delete(key);
    this.#keys.set(key, this.#context.clock.nowMs());
    this.#post([key, true]);
    if (this.#keys.size > keysMax) this.#dropOldest();
  }

  /** The kernel has the tuple's next connection. */
  forget(flow: FlowFields): void {
    if (this.has(flow)) this.#forget(this.#probe.text());
  }

  /** No firewall has the connections that were deleted until then. */
  forgetUntil(atMs: number): void {
    for (const [key, deletedAtMs] of this.#keys) {
      if (deletedAtMs > atMs) return;
      this.#forget(key);
    }
  }

  #forget(key: string): void {
    this.#drop(key);
    this.onChange([key, false]);
  }

  /** Many at once, because each walk of a Map first passes its deleted keys. */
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
      this.#context.path.post({ kind: 'revoked', changes: this.#unposted.splice(0) }),
    );
  }
}
