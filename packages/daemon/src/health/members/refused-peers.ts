import { type ApiLogger, LimitedLog } from '@raftwall/admin-api';
import { type Problem, problem } from '@raftwall/replicator';
import type { PeerRefusedError } from 'raft-ts';

/** A refused node tries again every second. */
const reportMs = 5_000;
const strangersMax = 3;
/** A member that leaves is removed first, and its daemon is stopped within this time. */
const leavingMs = 60_000;

export interface RefusedPeersDependencies {
  readonly members: () => readonly { readonly id: string; readonly connected: boolean }[];
  readonly logger: ApiLogger;
}

/** Reports the failed handshakes of nodes that are not members. The health check reports those of members. */
export class RefusedPeers {
  readonly #node: string;
  readonly #members: RefusedPeersDependencies['members'];
  /** When each was last seen as a member, if it was connected then. */
  readonly #connectedAtMs = new Map<string, number>();
  readonly #log: LimitedLog;
  /** The newest last. */
  #strangers: readonly { readonly id: string; readonly host: string; readonly atMs: number }[] = [];

  constructor({ node }: { readonly node: string }, { members, logger }: RefusedPeersDependencies) {
    this.#node = node;
    this.#members = members;
    this.#log = new LimitedLog('failed handshakes on the member port', logger);
  }

  get problems(): readonly Problem[] {
    const names = this.#strangers
      .filter(({ id, atMs }) => performance.now() - atMs < reportMs && !this.#isMember(id))
      .map(({ id, host }) => `${id.slice(0, 63).replace(/[^\w.-]/g, '?')} at ${host}`);
    if (names.length === 0) return [];
    const text = `${this.#node} refuses connections from outside the cluster: ${names.sort().join(', ')}.`;
    return [problem('non-member-refused', this.#node, text)];
  }

  /** Call it at every health check, so that it sees the members leave. */
  poll(): void {
    const nowMs = performance.now();
    for (const { id, connected } of this.#members()) {
      if (connected) this.#connectedAtMs.set(id, nowMs);
      else this.#connectedAtMs.delete(id);
    }
    for (const [id, atMs] of this.#connectedAtMs)
      if (nowMs - atMs > leavingMs) this.#connectedAtMs.delete(id);
  }

  onRefused({ peer, by, reason, message, detail }: PeerRefusedError): void {
    const isClone = reason === 'clone' && by === 'self';
    if (peer !== null && this.#isMember(peer) && !isClone) return;
    if (reason === 'not-member' && !this.#isStranger(peer ?? '')) return;
    this.#log.write(
      'warn',
      peer,
      { peer, reason },
      `A handshake on the member port failed: ${peer === null || isClone ? detail : message}`,
    );
  }

  onStrangerRefused(id: string, host: string): void {
    if (!this.#isStranger(id)) return;
    const others = this.#strangers.filter((it) => it.id !== id);
    this.#strangers = [...others, { id, host, atMs: performance.now() }].slice(-strangersMax);
  }

  /** A joining node refuses some members until it has caught up. */
  #isStranger(id: string): boolean {
    return this.#isMember(this.#node) && !this.#connectedAtMs.has(id);
  }

  #isMember(id: string): boolean {
    return this.#members().some((it) => it.id === id);
  }
}
