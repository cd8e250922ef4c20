import {
  encodePeerMessage,
  type PeerMessage,
  PeerMessageKind,
} from '../../cluster/calls/messages.ts';
import { isWitness } from '../../cluster/log/cluster-state.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';

/** An answer counts for this long. A firewall that has lost its power since has no flows. */
const validMs = 1_500;

/** What a firewall reports of itself. */
export interface PollAnswer {
  readonly hasFlows: boolean;
  /** The wall time of the saved flows with which it is about to take the VIPs; otherwise 0. */
  readonly savedWallMs: number;
}

type Context = Pick<NodeContext, 'clock' | 'consensus' | 'state'>;

/** Asks the other firewalls whether their running kernels have the flows. It needs no quorum. */
export class KernelPoll {
  readonly #node: string;
  readonly #context: Context;
  readonly #own: () => PollAnswer;
  /** By firewall: its last answer. */
  readonly #answers = new Map<string, PollAnswer & { readonly untilMs: number }>();

  constructor(node: string, context: Context, own: () => PollAnswer) {
    this.#node = node;
    this.#context = context;
    this.#own = own;
  }

  /** A firewall whose kernel has the flows. */
  get holder(): string | undefined {
    return this.#find(({ hasFlows }) => hasFlows);
  }

  /** A booting firewall that has forwarded alone after this time. */
  savedAfter(wallMs: number): string | undefined {
    return this.#find(({ savedWallMs }) => savedWallMs > wallMs);
  }

  get isAnswered(): boolean {
    return this.#others.every((id) => this.#answers.has(id));
  }

  ask(): void {
    for (const id of this.#others) this.#send(id, PeerMessageKind.kernelQuery);
  }

  /** A query says the same of its sender as an answer does. */
  onMessage({ kind, node, isInSync: hasFlows, sequence: savedWallMs }: PeerMessage): void {
    if (!this.#others.includes(node)) return;
    const untilMs = this.#context.clock.nowMs() + validMs;
    this.#answers.set(node, { hasFlows, savedWallMs, untilMs });
    if (kind === PeerMessageKind.kernelQuery) this.#send(node, PeerMessageKind.kernelAnswer);
  }

  #find(matches: (answer: PollAnswer) => boolean): string | undefined {
    const nowMs = this.#context.clock.nowMs();
    return this.#others.find((id) => {
      const answer = this.#answers.get(id);
      return answer !== undefined && answer.untilMs > nowMs && matches(answer);
    });
  }

  get #others(): readonly string[] {
    const { consensus, state } = this.#context;
    const ids = consensus.status().members.map(({ id }) => id);
    return ids.filter((id) => id !== this.#node && !isWitness(state.member(id)));
  }

  #send(to: string, kind: number): void {
    const fields = { kind, node: this.#node, id: '', operations: new Uint8Array() };
    const { hasFlows, savedWallMs } = this.#own();
    const message = encodePeerMessage({ ...fields, isInSync: hasFlows, sequence: savedWallMs });
    this.#context.consensus.sendDirect(to, message);
  }
}
