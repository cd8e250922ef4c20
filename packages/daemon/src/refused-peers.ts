import { type ApiLogger, LimitedLog } from '@raftwall/admin-api';
import { type Problem, problem } from '@raftwall/replicator';
import type { PeerRefusedError } from 'raft-ts';

/** A refused node tries again every second. */
const reportMs = 5_000;
const strangersMax = 3;

export interface RefusedPeersDependencies {
  readonly isMember: (id: string) => boolean;
  readonly logger: ApiLogger;
}

/** Reports the failed handshakes of nodes that are not members. The health check reports those of members. */
export class RefusedPeers {
  readonly #node: string;
  readonly #isMember: (id: string) => boolean;
  readonly #log: LimitedLog;
  /** The newest last. */
  #strangers: readonly { readonly id: string; readonly host: string; readonly atMs: number }[] = [];

  constructor({ node }: { readonly node: string }, { isMember, logger }: RefusedPeersDependencies) {
    this.#node = node;
    this.#isMember = isMember;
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

  onRefused({ peer, reason, message }: PeerRefusedError): void {
    if (peer !== null && this.#isMember(peer)) return;
    if (reason === 'not-member' && !this.#knowsMembers) return;
    const detail = peer === null ? message.replace(/^[^:]*: /, '') : message;
    this.#log.write(
      'warn',
      peer,
      { peer, reason },
      `A handshake on the member port failed: ${detail}`,
    );
  }

  onStrangerRefused(id: string, host: string): void {
    if (!this.#knowsMembers) return;
    const others = this.#strangers.filter((it) => it.id !== id);
    this.#strangers = [...others, { id, host, atMs: performance.now() }].slice(-strangersMax);
  }

  /** A joining node refuses some members until it has caught up. */
  get #knowsMembers(): boolean {
    return this.#isMember(this.#node);
  }
}
