import type { FlowRecord } from '@raftwall/flow-table';
import { pause } from '../../base/tasks.ts';
import { type PeerMessage, PeerMessageKind } from '../../cluster/calls/messages.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { flowText } from '../../replication/flows/flow-text.ts';
import { packFlows } from '../../replication/flows/packed-flows.ts';
import type { ProofResult } from '../../views/health.ts';
import type { FlowSample } from './flow-sample.ts';
import {
  encodeProofMessage,
  type ProofFailure,
  proofDeadlineMs,
  StandbyState,
  stateFailures,
} from './proof-messages.ts';

export interface StandbyProofDependencies extends NodeContext {
  readonly sample: FlowSample;
  /** For how long that member's reports have arrived without a gap, and have shown a working kernel. */
  readonly responsiveForMs: (member: string) => number;
}

/** One check of all standbys. */
export interface Round {
  readonly startMs: number;
  /** As this kernel has them. */
  readonly flows: readonly FlowRecord[];
  /** A standby's kernel must have the log up to here. */
  readonly index: number;
}

const missingMax = 8;
const pauseMsMax = 100;

/** Checks the kernel of one other firewall, and keeps the result. */
export class StandbyProof {
  /** They stay in the sample, so that a partial loss does not pass by chance. */
  missing: readonly FlowRecord[] = [];
  readonly #node: string;
  readonly #standby: string;
  readonly #dependencies: StandbyProofDependencies;
  #passed: { readonly atMs: number; readonly delayMs: number } | null = null;
  #failure: ProofFailure | null = null;
  /** The start of the last round, if it got no answer. */
  #unansweredAtMs: number | null = null;
  #awaited: { readonly id: string; readonly take: (answer: Uint8Array) => void } | null = null;

  constructor(node: string, standby: string, dependencies: StandbyProofDependencies) {
    this.#node = node;
    this.#standby = standby;
    this.#dependencies = dependencies;
  }

  get result(): ProofResult {
    const passed = this.#passed;
    const ageMs = passed && Math.round(this.#dependencies.clock.nowMs() - passed.atMs);
    return { ageMs, delayMs: passed?.delayMs ?? null, failure: null, ...this.#failure };
  }

  async run(round: Round): Promise<void> {
    const { clock } = this.#dependencies;
    const isReady = this.#dependencies.state.member(this.#standby)?.ready === true;
    const found = this.#withCause(await this.#check(round), round);
    // A standby that is not ready does not claim to have the flows. Such a failure would still show when it has become ready.
    this.#failure = !isReady && found?.reason === 'missing' ? null : found;
    const delayMs = Math.round(10 * (clock.nowMs() - round.startMs)) / 10;
    if (found === null) this.#passed = { atMs: round.startMs, delayMs };
  }

  onAnswer({ id, operations }: PeerMessage): void {
    // Even a late answer shows that large messages pass.
    this.#unansweredAtMs = null;
    if (this.#awaited?.id === id) this.#awaited.take(operations);
  }

  /** A busy or stopped host answers nothing. Only if its short reports go on for two rounds does the size matter. */
  #withCause(found: ProofFailure | null, { startMs }: Round): ProofFailure | null {
    const { clock, responsiveForMs } = this.#dependencies;
    const lastMs = this.#unansweredAtMs;
    const isUnanswered = found?.reason === 'no-answer';
    this.#unansweredAtMs = isUnanswered ? startMs : null;
    const isRepeated = isUnanswered && lastMs !== null;
    if (!isRepeated || responsiveForMs(this.#standby) < clock.nowMs() - lastMs) return found;
    const failure = `it answers short messages from ${this.#node}, but no full-size ones (check the MTU of the member link)`;
    return { reason: 'large-messages', failure };
  }

  /** The newest flows are still under way, and others close meanwhile, so both kernels are read again until they agree. */
  async #check({ startMs, flows, index }: Round): Promise<ProofFailure | null> {
    const { clock, sample } = this.#dependencies;
    const endMs = startMs + proofDeadlineMs;
    let found: ProofFailure = {
      reason: 'no-answer',
      failure: `it did not answer ${this.#node} within a second`,
    };
    let left = flows;
    for (let pauseMs = 2; ; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
      const answer = await this.#ask(left, index, endMs);
      if (answer === null) return found;
      const state = answer[0]!;
      if (state !== StandbyState.ok)
        return stateFailures[state] ?? { reason: 'kernel', failure: 'it reports an error' };
      left = left.filter((_, at) => answer[1 + at] !== 1);
      this.missing = left.slice(0, missingMax);
      if (left.length === 0) return null;
      found = {
        reason: 'missing',
        failure: `${left.length} of ${flows.length} sampled flows of ${this.#node} are missing or differ in its kernel, such as ${flowText(left[0]!)}`,
      };
      if (clock.nowMs() + pauseMs >= endMs) return found;
      await pause(clock, pauseMs);
      left = await sample.read(left);
    }
  }

  #ask(flows: readonly FlowRecord[], sequence: number, endMs: number): Promise<Uint8Array | null> {
    const { clock, consensus, newId } = this.#dependencies;
    const request = { kind: PeerMessageKind.proofRequest, node: this.#node, id: newId(), sequence };
    const bytes = encodeProofMessage({ ...request, operations: packFlows(flows) });
    return new Promise((resolve) => {
      let cancel: (() => void) | undefined;
      // A connection with a backlog takes no message.
      const send = (): void => {
        const leftMs = Math.ceil(endMs - clock.nowMs());
        if (leftMs <= 0) resolve(null);
        else
          cancel = clock.setTimer(
            consensus.sendDirect(this.#standby, bytes) ? leftMs : pauseMsMax,
            send,
          );
      };
      const take = (answer: Uint8Array): void => {
        cancel?.();
        resolve(answer);
      };
      this.#awaited = { id: request.id, take };
      send();
    });
  }
}
