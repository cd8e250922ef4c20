import type { FlowRecord } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import type { Clock, KernelView } from '../../base/ports.ts';
import { pause } from '../../base/tasks.ts';
import { sameKey } from '../../replication/flows/flow-place.ts';
import { copyOfFlow } from '../../replication/flows/packed-flows.ts';
import { isReplied } from '../../replication/flows/tcp-tracking.ts';
import { type UnrepliedCandidates, YoungestUnreplied } from './unreplied-candidates.ts';

export interface UnrepliedSampleDependencies {
  readonly kernel: KernelView;
  readonly clock: Clock;
  readonly unreplied: UnrepliedCandidates;
}

/** Of TCP, and again of the other protocols. */
export const sampleSize = 16;
/** A timeout that no packet renews falls by at least two seconds in this time. */
const waitMs = 2_500;
const pauseMs = 3_000;

/** Picks flows of this kernel that get no reply here. */
export class UnrepliedSample {
  readonly #dependencies: UnrepliedSampleDependencies;
  #dueAtMs = Number.NEGATIVE_INFINITY;
  #taking: Promise<readonly FlowRecord[]> | null = null;

  constructor(dependencies: UnrepliedSampleDependencies) {
    this.#dependencies = dependencies;
  }

  /** Callers share a sample that is under way. During the pause after it, the sample is empty. */
  take(): Promise<readonly FlowRecord[]> {
    if (this.#taking === null && this.#dependencies.clock.nowMs() >= this.#dueAtMs) {
      this.#taking = this.#sample().finally(() => {
        this.#taking = null;
      });
    }
    return this.#taking ?? Promise.resolve([]);
  }

  /** Without a handshake, only repeated requests show that a flow still takes this path. */
  async #sample(): Promise<readonly FlowRecord[]> {
    const { kernel, clock } = this.#dependencies;
    const flows = await this.#youngest();
    if (flows.length === 0) return [];
    await pause(clock, waitMs);
    const waiting: FlowRecord[] = [];
    await kernel.lookup(flows, 'original', (position, entry) => {
      const flow = flows[position]!;
      if (isReplied(entry) || !sameKey(entry, flow)) return;
      const isRepeated = entry.timeoutSeconds >= flow.timeoutSeconds - 1;
      if (entry.protocol === Protocol.tcp || isRepeated) waiting.push(copyOfFlow(entry));
    });
    return waiting;
  }

  async #youngest(): Promise<readonly FlowRecord[]> {
    const { kernel, clock, unreplied } = this.#dependencies;
    const [keys, youngest] = [unreplied.take(), new YoungestUnreplied(sampleSize)];
    this.#dueAtMs = clock.nowMs() + pauseMs;
    await kernel.lookup(keys, 'original', (position, entry) => {
      if (sameKey(entry, keys[position]!) && unreplied.keep(entry)) youngest.offer(entry);
    });
    return youngest.flows;
  }
}
