import type { FlowFields } from '@raftwall/flow-table';
import type { NodeContext } from '../dependencies.ts';
import type { Domain } from '../flows/domain.ts';
import type { Applier } from '../inject/applier.ts';
import { CommandKind } from '../log/command.ts';
import { isAgreed } from '../log/feature-level.ts';
import type { ArrivalQueue, Kernel, ReplyQueue } from '../ports.ts';
import type { Turns } from '../turns.ts';
import { ArrivalAnswers } from './arrival-answers.ts';
import { ArrivalGate } from './arrival-gate.ts';
import type { GateOptions } from './first-replies.ts';
import { type PeerMessage, PeerMessageKind, questionKinds } from './messages.ts';
import { RefusalGate } from './refusal-gate.ts';
import { Restarts } from './restarts.ts';

/** The parts of a flow's traffic group. */
interface Parts {
  readonly domain: Domain;
  readonly applier: Applier;
  readonly kernelEvents: {
    handle(kind: number, flow: FlowFields, portId: number): void;
    handleClaim(flow: FlowFields): void;
    handleCopy(flow: FlowFields): void;
    settle(flow: FlowFields): boolean;
  };
}

export interface AsymmetricPathsDependencies extends NodeContext {
  readonly kernel: Kernel;
  readonly arrivalQueue: ArrivalQueue;
  readonly refusalQueue: ReplyQueue | null;
  readonly peerWrites: Turns;
  readonly partsOf: (flow: FlowFields) => Parts | undefined;
  /** Whether this kernel has every flow of the table that still lives. */
  readonly isInSync: () => boolean;
}

/** The parts that `replication.asymmetric` adds to a firewall: they hold first replies, and answer the others that do. */
export class AsymmetricPaths {
  readonly #arrivals: ArrivalGate;
  readonly #refusals: RefusalGate | null;
  readonly #answers: ArrivalAnswers;
  readonly #restarts: Restarts;

  constructor(options: GateOptions, dependencies: AsymmetricPathsDependencies) {
    const { partsOf, refusalQueue, state, peerWrites } = dependencies;
    const shared = {
      ...dependencies,
      isReplicated: (flow: FlowFields): boolean => partsOf(flow)?.domain.contains(flow) ?? false,
      isAgreed: (): boolean => isAgreed(state, CommandKind.question),
      onChange: (kind: number, flow: FlowFields): void =>
        partsOf(flow)?.kernelEvents.handle(kind, flow, 0),
    };
    this.#answers = new ArrivalAnswers(options.node, {
      ...shared,
      onClaim: (flow) => {
        this.#restarts.note(flow);
        partsOf(flow)?.kernelEvents.handleClaim(flow);
      },
      onCopy: (flow) => partsOf(flow)?.kernelEvents.handleCopy(flow),
    });
    this.#restarts = new Restarts(options, {
      ...shared,
      grant: (flows) => peerWrites.take(() => this.#answers.grant(flows)),
      hasFollowed: (flow, index) => !partsOf(flow)?.applier.isWriting(index),
      settle: (flow) => partsOf(flow)?.kernelEvents.settle(flow) ?? true,
    });
    this.#arrivals = new ArrivalGate(options, { ...shared, restarts: this.#restarts });
    this.#refusals = refusalQueue && new RefusalGate(options, { ...shared, refusalQueue });
  }

  start(): void {
    this.#arrivals.start();
    this.#refusals?.start();
  }

  stop(): void {
    this.#arrivals.stop();
    this.#refusals?.stop();
  }

  onFlowRemoved(flow: FlowFields): void {
    this.#restarts.note(flow);
  }

  /** Ignores the kinds that are for other parts. */
  async onMessage(message: PeerMessage): Promise<void> {
    if (questionKinds.has(message.kind)) await this.#answers.answer(message);
    else if (message.kind === PeerMessageKind.restart) await this.#restarts.answer(message);
    else if (message.kind === PeerMessageKind.answer) {
      this.#restarts.onAnswer(message);
      await Promise.all([this.#arrivals.onAnswer(message), this.#refusals?.onAnswer(message)]);
    }
  }
}
