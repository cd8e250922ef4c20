import type { FlowFields } from '@raftwall/flow-table';
import type { PeerMessage } from '../../cluster/calls/messages.ts';
import { isWitness } from '../../cluster/log/cluster-state.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import type { ProofResult } from '../../views/health.ts';
import { FlowSample, type FlowSampleDependencies } from './flow-sample.ts';
import { type ProofFailure, proofDeadlineMs } from './proof-messages.ts';
import { StandbyProof } from './standby-proof.ts';
import type { SyntheticEntry } from './synthetic-entry.ts';

export interface ProverDependencies extends NodeContext, FlowSampleDependencies {
  readonly synthetic: SyntheticEntry;
  /** Whether it captures the flows of a group. */
  readonly isActive: () => boolean;
  /** Whether packets pass it as a standby. */
  readonly forwards: () => boolean;
  readonly oldestUncommittedMs: () => number;
}

const intervalMs = 1_900;
/** After this time the next new flow starts the round, so that the delay is that of a real flow. */
const earliestMs = 1_400;
const uncommittedMsMax = 2_000;

/** While this firewall carries traffic, it checks every two seconds that the other kernels have its flows. */
export class Prover {
  readonly #node: string;
  readonly #dependencies: ProverDependencies;
  readonly #sample: FlowSample;
  /** A proof starts over when its `basis` changes. */
  #standbys = new Map<string, { readonly basis: string; readonly proof: StandbyProof }>();
  /** null while it is stopped. */
  #onChange: (() => void) | null = null;
  #responsiveForMs: (member: string) => number = () => 0;
  #lastMs = Number.NEGATIVE_INFINITY;
  #lastIndex = 0;
  #runningSinceMs: number | null = null;
  #awaitsFlow = false;
  #kernelFailure: ProofFailure | null = null;
  #announced = '';

  constructor(node: string, dependencies: ProverDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
    this.#sample = new FlowSample(dependencies);
  }

  /** By standby. */
  get results(): Record<string, ProofResult> {
    const own = this.#ownFailure;
    const all = [...this.#standbys].map(([id, { proof }]) => [id, { ...proof.result, ...own }]);
    return Object.fromEntries(all);
  }

  /** @param onChange a proof has begun to pass or to fail */
  start(onChange: () => void, responsiveForMs: (member: string) => number): void {
    this.#responsiveForMs = responsiveForMs;
    this.#onChange = onChange;
  }

  stop(): void {
    this.#onChange = null;
  }

  /** At least twice a second. */
  check(): void {
    if (this.#onChange === null) return;
    this.#followMembers();
    const sinceMs = this.#dependencies.clock.nowMs() - this.#lastMs;
    const mayRun = this.#runningSinceMs === null && this.#standbys.size > 0;
    this.#awaitsFlow = mayRun && sinceMs >= earliestMs;
    if (mayRun && sinceMs >= intervalMs) void this.#run();
  }

  /** A flow is new or has changed. */
  onEvent(flow: FlowFields): void {
    if (!this.#awaitsFlow && (this.#sample.isFull || this.#standbys.size === 0)) return;
    if (this.#sample.add(flow) && this.#awaitsFlow) void this.#run();
  }

  onAnswer(message: PeerMessage): void {
    this.#standbys.get(message.node)?.proof.onAnswer(message);
  }

  /** No standby can have the newest flows. */
  get #ownFailure(): ProofFailure | null {
    const { clock, synthetic, oldestUncommittedMs } = this.#dependencies;
    const [node, nowMs] = [this.#node, clock.nowMs()];
    if (nowMs - (this.#runningSinceMs ?? nowMs) > 2 * proofDeadlineMs) {
      return { reason: 'kernel', failure: `the kernel of ${node} does not answer` };
    }
    if (this.#kernelFailure !== null) return this.#kernelFailure;
    if (synthetic.areEventsLate)
      return { reason: 'no-events', failure: `the conntrack events of ${node} are lost or late` };
    const isStalled = oldestUncommittedMs() > uncommittedMsMax;
    return isStalled
      ? { reason: 'uncommitted', failure: `the flows of ${node} are not being committed` }
      : null;
  }

  #followMembers(): void {
    const { state, isActive, forwards } = this.#dependencies;
    const before = this.#standbys;
    const carries = isActive() || forwards();
    if (!carries && before.size === 0) return;
    this.#standbys = new Map();
    const epochs = state.groups().map(({ epoch }) => epoch);
    for (const member of carries ? state.members() : []) {
      const { id, ready, kernelIncarnation } = member;
      if (id === this.#node || isWitness(member)) continue;
      const basis = `${isActive()} ${epochs} ${ready} ${kernelIncarnation}`;
      const known = before.get(id);
      this.#standbys.set(id, known?.basis === basis ? known : { basis, proof: this.#begin(id) });
    }
  }

  #begin(standby: string): StandbyProof {
    this.#lastMs = Number.NEGATIVE_INFINITY;
    this.#lastIndex = 0;
    return new StandbyProof(this.#node, standby, {
      ...this.#dependencies,
      sample: this.#sample,
      responsiveForMs: this.#responsiveForMs,
    });
  }

  async #run(): Promise<void> {
    const { clock } = this.#dependencies;
    this.#awaitsFlow = false;
    this.#lastMs = clock.nowMs();
    this.#runningSinceMs = this.#lastMs;
    await this.#round(this.#lastMs).catch((error: Error) => {
      this.#kernelFailure = {
        reason: 'kernel',
        failure: `the kernel of ${this.#node} returned an error: ${error.message}`,
      };
    });
    this.#runningSinceMs = null;
    this.check();
  }

  async #round(startMs: number): Promise<void> {
    const { synthetic, isActive, appliedIndex } = this.#dependencies;
    const sample = this.#sample;
    const proofs = [...this.#standbys.values()].map(({ proof }) => proof);
    const index = this.#lastIndex;
    this.#lastIndex = appliedIndex();
    const chosen = [
      ...proofs.flatMap(({ missing }) => missing),
      ...sample.takeNewest(),
      ...(isActive() ? sample.takeOlder() : []),
    ];
    const [isWritten, flows] = await Promise.all([synthetic.write(), sample.read(chosen)]);
    this.#kernelFailure = isWritten
      ? null
      : { reason: 'refusing', failure: `the kernel of ${this.#node} refuses new entries` };
    if (this.#ownFailure !== null) return;
    const round = { startMs, flows, index };
    await Promise.all(proofs.map((proof) => proof.run(round).then(() => this.#announce())));
  }

  #announce(): void {
    const states = [...this.#standbys.values()].map(({ basis, proof: { result } }) => [
      basis,
      result.failure === null && result.ageMs !== null,
    ]);
    if (String(states) !== this.#announced) this.#onChange?.();
    this.#announced = String(states);
  }
}
