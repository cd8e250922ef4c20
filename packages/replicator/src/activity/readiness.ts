import type { ReadinessOptions } from '../options.ts';
import type { Clock, Consensus, Logger } from '../ports.ts';
import type { ActiveWatch } from './active-watch.ts';

export interface ReadinessDependencies {
  readonly consensus: Consensus;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Log index that this node's kernel is level with. */
  readonly kernelIndex: () => number;
  readonly appliedIndex: () => number;
  /** What keeps the kernel from being level, in words, or null. */
  readonly obstacle: () => string | null;
  /** What the kernel lacks for carrying the flows at all, in words, or null (rule K15). */
  readonly lack: () => string | null;
  /** Why the kernel does not have all flows, in words, or null (rule K15). */
  readonly shortage: () => string | null;
  readonly activeWatch: Pick<ActiveWatch, 'gap' | 'awaited' | 'completeAfter'>;
  /** Makes the active node send a heartbeat. */
  readonly askActive: () => void;
  readonly onChange: (ready: boolean) => void;
}

/**
 * Whether this node may take the virtual address. Rule V1: the node asks the leader for a commit index that a quorum has confirmed, waits
 * for the active node to report after that index that its kernel is in the log, and is ready when its own kernel has reached that report.
 * Rule V2: readiness is sticky, and what ends it is named here.
 */
export class Readiness {
  readonly #options: ReadinessOptions;
  readonly #dependencies: ReadinessDependencies;
  #ready = false;
  #failure: string | null = null;
  #targetIndex: number | null = null;
  /** The log up to the target has all flows of the active node. */
  #isTargetComplete = false;
  #asking = false;
  #askedAtMs = Number.NEGATIVE_INFINITY;
  #quorumSeenMs: number;
  #levelSeenMs: number;
  #unreadySinceMs: number;
  #isDrained = false;

  constructor(options: ReadinessOptions, dependencies: ReadinessDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#quorumSeenMs = dependencies.clock.nowMs();
    this.#levelSeenMs = this.#quorumSeenMs;
    this.#unreadySinceMs = this.#quorumSeenMs;
  }

  get ready(): boolean {
    return this.#ready;
  }

  /** One sentence that says what is missing, or null when ready. */
  get reason(): string | null {
    if (this.#ready) return null;
    if (this.#failure !== null) return this.#failure;
    if (this.#isDrained) return 'drained by a person; `raftwall undrain` ends it';
    const obstacle = this.#obstacle();
    if (obstacle !== null) return obstacle;
    if (this.#targetIndex === null)
      return 'no leader confirmed by a quorum has named a commit index yet';
    if (!this.#isTargetComplete) return this.#dependencies.activeWatch.awaited;
    const kernelIndex = this.#dependencies.kernelIndex();
    return `the kernel is level with index ${kernelIndex} of ${this.#targetIndex}`;
  }

  /** Whether this node may carry no traffic, also when nobody else can. */
  get isBarred(): boolean {
    return this.#failure !== null || this.#isDrained || this.#dependencies.lack() !== null;
  }

  /** It would be ready if its kernel had room for all flows (rule K15). */
  get lacksOnlyRoom(): boolean {
    const { obstacle, lack, shortage, kernelIndex } = this.#dependencies;
    if (this.#failure !== null || this.#isDrained || this.#targetIndex === null) return false;
    const isLevel = kernelIndex() >= this.#targetIndex;
    return isLevel && obstacle() === null && lack() === null && shortage() !== null;
  }

  /** This node can never be ready again in this life. */
  fail(reason: string): void {
    this.#failure = reason;
    this.#set(false);
  }

  /** A person wants this node to carry nothing, or again what may come. */
  setDrained(isDrained: boolean): void {
    this.#isDrained = isDrained;
    if (isDrained) this.#forget();
    else this.check();
  }

  /** Another node is active: its kernel is the truth, of which this one may lack something. */
  onOtherActivation(): void {
    const { kernelIndex, appliedIndex } = this.#dependencies;
    if (kernelIndex() < appliedIndex()) this.#forget();
  }

  /** Looks once; called at every progress of the kernel and at a pace. */
  check(): void {
    if (this.#failure !== null || this.#isDrained) return;
    // What the leader named before this node was cut off says nothing any more.
    if (this.#ready ? this.#isSpoilt() : this.#isCutOff()) this.#forget();
    if (this.#dependencies.activeWatch.gap !== null) this.#forget();
    else if (!this.#ready) this.#seek();
  }

  #isSpoilt(): boolean {
    const { clock, consensus, kernelIndex } = this.#dependencies;
    const { lagEntriesMax, lagMsMax } = this.#options;
    const nowMs = clock.nowMs();
    if (consensus.status().commitIndex - kernelIndex() <= lagEntriesMax) this.#levelSeenMs = nowMs;
    const isBehind = nowMs - this.#levelSeenMs >= lagMsMax;
    return this.#isCutOff() || isBehind || this.#impairment !== null;
  }

  #isCutOff(): boolean {
    const { clock, consensus } = this.#dependencies;
    const nowMs = clock.nowMs();
    if (consensus.status().quorum) this.#quorumSeenMs = nowMs;
    return nowMs - this.#quorumSeenMs >= this.#options.quorumLostMs;
  }

  /** Says once why it takes so long. */
  warnIfOverdue(): void {
    const { clock, logger } = this.#dependencies;
    if (this.#ready || clock.nowMs() - this.#unreadySinceMs < this.#options.deadlineMs) return;
    this.#unreadySinceMs = Number.POSITIVE_INFINITY;
    logger.warn({ reason: this.reason }, 'this node is not ready in time');
  }

  /** The kernel may lack something again: start over. */
  reset(): void {
    this.#forget();
  }

  #forget(): void {
    this.#targetIndex = null;
    this.#isTargetComplete = false;
    this.#set(false);
  }

  #obstacle(): string | null {
    const { obstacle, activeWatch } = this.#dependencies;
    return obstacle() ?? this.#impairment ?? activeWatch.gap;
  }

  /** What makes this node unfit to carry traffic even if it was ready. */
  get #impairment(): string | null {
    return this.#dependencies.lack() ?? this.#dependencies.shortage();
  }

  #seek(): void {
    const { kernelIndex, clock, activeWatch } = this.#dependencies;
    if (this.#targetIndex !== null) {
      if (!this.#isTargetComplete) {
        const completeIndex = activeWatch.completeAfter(this.#targetIndex);
        if (completeIndex === null) return;
        this.#targetIndex = completeIndex;
        this.#isTargetComplete = true;
      }
      if (this.#obstacle() === null && kernelIndex() >= this.#targetIndex) this.#set(true);
      return;
    }
    if (this.#asking || clock.nowMs() - this.#askedAtMs < this.#options.askIntervalMs) return;
    void this.#ask();
  }

  async #ask(): Promise<void> {
    this.#asking = true;
    this.#askedAtMs = this.#dependencies.clock.nowMs();
    try {
      this.#targetIndex = await this.#dependencies.consensus.readIndex();
      this.#dependencies.askActive();
    } catch {
      // No leader, or it lost its quorum meanwhile: asked again at the next check.
    }
    this.#asking = false;
    this.check();
  }

  #set(ready: boolean): void {
    if (this.#ready === ready) return;
    this.#ready = ready;
    this.#quorumSeenMs = this.#dependencies.clock.nowMs();
    this.#levelSeenMs = this.#quorumSeenMs;
    this.#unreadySinceMs = this.#quorumSeenMs;
    this.#dependencies.onChange(ready);
  }
}
