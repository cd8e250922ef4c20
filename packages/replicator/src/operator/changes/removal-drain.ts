import type { NodeStatus } from '../../views/status.ts';
import type { AdministeredNode } from '../member/administered-node.ts';

const topic = 'removal-drain';

/** After a transfer, a MASTER with a higher priority takes the VIPs back, with fast adverts even before its removal is committed. So it is drained. */
export class RemovalDrain {
  readonly #node: AdministeredNode;

  constructor(node: AdministeredNode) {
    this.#node = node;
    node.parts.questions.serve(topic, async ([drains]) => {
      // A member without a ready successor is removed all the same.
      if (drains) await node.drain().catch(() => undefined);
      else node.undrain();
      return new Uint8Array(0);
    });
  }

  /** @returns whether the member was asked to drain */
  async begin(id: string, { members, groups }: NodeStatus): Promise<boolean> {
    const member = members.find((it) => it.id === id && it.reachable);
    const preempts = groups.some(({ name, active }) => {
      const own = member?.vrrpPriorities?.[name]?.current ?? 0;
      return (
        active === id && members.some((it) => (it.vrrpPriorities?.[name]?.current ?? own) < own)
      );
    });
    if (!preempts) return false;
    await this.#node.parts.questions.ask([id], topic, Uint8Array.of(1));
    return true;
  }

  /** After a failed removal. Without a quorum the member stays drained, which `status` shows. */
  async undo(id: string): Promise<void> {
    await this.#node.parts.questions.ask([id], topic, Uint8Array.of(0)).catch(() => undefined);
  }
}
