import { Admin } from '../../src/operator/admin.ts';
import type { FakeCluster } from './fake-cluster.ts';

/** The operator's side of each member of a started cluster. */
export class Admins {
  readonly #cluster: FakeCluster;
  readonly #admins = new Map<string, Admin>();

  constructor(cluster: FakeCluster) {
    this.#cluster = cluster;
    for (const node of cluster.nodes) {
      const options = { vrrpMode: 'follow', transferTimeoutMs: 1_000 } as const;
      const member = node.isWitness ? node.witness : node.replicator;
      this.#admins.set(node.id, new Admin(options, member));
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
