import { Admin } from '../../src/operator/admin/admin.ts';
import { PeerDocuments } from '../../src/operator/admin/peer-documents.ts';
import type { FakeCluster } from './fake-cluster.ts';

/** The operator's side of each member of a started cluster. They exchange documents as the daemons do. */
export class Admins {
  /** By member: how long the messages to it wait. */
  readonly delaysMs = new Map<string, number>();
  readonly #cluster: FakeCluster;
  readonly #admins = new Map<string, Admin>();

  /** @param older members that know no document, as release 0.4.0 knows none about flows */
  constructor(cluster: FakeCluster, older: readonly string[] = []) {
    this.#cluster = cluster;
    const { clock } = cluster;
    const listeners = new Map<string, (bytes: Uint8Array) => void>();
    for (const node of cluster.nodes) {
      const consensus = {
        onDirect: (listener: (bytes: Uint8Array) => void) => void listeners.set(node.id, listener),
        sendDirect: (to: string, bytes: Uint8Array): boolean => {
          if (!node.connected || !cluster.node(to).connected) return false;
          clock.setTimer(this.delaysMs.get(to) ?? 0, () => listeners.get(to)!(bytes));
          return true;
        },
      };
      const documents = new PeerDocuments(node.id, { consensus, clock });
      if (older.includes(node.id)) continue;
      const options = { vrrpMode: 'follow', transferTimeoutMs: 1_000 } as const;
      const member = node.isWitness ? node.witness : node.replicator;
      const sources = { documents, contactOf: () => null, problems: () => [] };
      this.#admins.set(node.id, new Admin(options, member, undefined, undefined, sources));
    }
  }

  /** Advances the clock until the member has answered, and no further. */
  async ask<T>(id: string, request: (admin: Admin) => Promise<T>): Promise<T> {
    let isOver = false;
    const answer = request(this.#admins.get(id)!);
    void Promise.allSettled([answer]).then(() => {
      isOver = true;
    });
    while (!isOver) await this.#cluster.clock.advance(10);
    return await answer;
  }
}
