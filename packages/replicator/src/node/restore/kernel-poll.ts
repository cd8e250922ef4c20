import { isWitness } from '../../log/cluster-state.ts';
import type { NodeContext } from '../../log/node-context.ts';
import {
  encodePeerMessage,
  type PeerMessage,
  PeerMessageKind,
} from '../../table/relay/messages.ts';

/** An answer counts for this long. A firewall that has lost its power since has no flows. */
const validMs = 1_500;

/** Asks the other firewalls whether their running kernels have the flows. It needs no quorum. */
export class KernelPoll {
  readonly #node: string;
  readonly #context: NodeContext;
  readonly #hasFlows: () => boolean;
  /** By firewall: until when it counts as having the flows. */
  readonly #answers = new Map<string, number>();

  constructor(node: string, context: NodeContext, hasFlows: () => boolean) {
    this.#node = node;
    this.#context = context;
    this.#hasFlows = hasFlows;
  }

  /** A firewall whose kernel has the flows. */
  get holder(): string | undefined {
    const nowMs = this.#context.clock.nowMs();
    return this.#others.find((id) => (this.#answers.get(id) ?? 0) > nowMs);
  }

  get isAnswered(): boolean {
    return this.#others.every((id) => this.#answers.has(id));
  }

  ask(): void {
    for (const id of this.#others) this.#send(id, PeerMessageKind.kernelQuery);
  }

  /** A query says the same of its sender as an answer does. */
  onMessage({ kind, node, isInSync }: PeerMessage): void {
    if (!this.#others.includes(node)) return;
    this.#answers.set(node, isInSync ? this.#context.clock.nowMs() + validMs : 0);
    if (kind === PeerMessageKind.kernelQuery) this.#send(node, PeerMessageKind.kernelAnswer);
  }

  get #others(): readonly string[] {
    const { consensus, state } = this.#context;
    const ids = consensus.status().members.map(({ id }) => id);
    return ids.filter((id) => id !== this.#node && !isWitness(state.member(id)));
  }

  #send(to: string, kind: number): void {
    const fields = { kind, node: this.#node, id: '', operations: new Uint8Array() };
    const message = encodePeerMessage({ ...fields, isInSync: this.#hasFlows() });
    this.#context.consensus.sendDirect?.(to, message);
  }
}
