import type { Clock, KernelView, RouteSignals, RouteSink } from '../base/ports.ts';
import { pause, readEvents, until } from '../base/tasks.ts';

export interface RouteAnnouncerOptions {
  /** Whether VRRP decides which node is active. */
  readonly movesVips: boolean;
  /** How long the last changes of this kernel may take to be committed. */
  readonly settleMs: number;
}

/** The outputs of the role machines of all traffic groups. */
interface RouteFacts {
  readonly isReady: boolean;
  /** It is not ready for a reason that a quorum would not remove. */
  readonly isDisqualified: boolean;
  /** Of the first group. */
  readonly isMaster: boolean;
}

export interface RouteAnnouncerDependencies {
  readonly routeSink: RouteSink;
  readonly clock: Clock;
  readonly kernel: Pick<KernelView, 'caughtUp'>;
  readonly facts: () => RouteFacts;
  /** Whether a standby's kernel has changes that the log lacks. */
  readonly hasUnreported: () => boolean;
}

const attracting = ['active', 'ready', 'wasReady'] as const;

/** Decides how much the routers should prefer this firewall (ADR 17). */
export class RouteAnnouncer {
  readonly #options: RouteAnnouncerOptions;
  readonly #dependencies: RouteAnnouncerDependencies;
  #signals: RouteSignals;
  /** A drain can be taken back, an exit cannot. */
  #withdrawnFor: 'drain' | 'exit' | null = null;
  #loweredAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: RouteAnnouncerOptions, dependencies: RouteAnnouncerDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#signals = dependencies.routeSink.signals;
  }

  get attractsTraffic(): boolean {
    return attracting.some((name) => this.#signals[name]);
  }

  check(): void {
    const { routeSink, clock, facts } = this.#dependencies;
    const { isReady, isDisqualified, isMaster } = facts();
    const before = this.#signals;
    // A node that starts is disqualified until it has checked its kernel, which says nothing about its flows.
    const isUnfit = (isDisqualified && before.wasReady) || (before.withdrawn && !isReady);
    const withdrawn = this.#withdrawnFor !== null || isUnfit;
    const ready = isReady && !withdrawn;
    // VIPs attract traffic whether the node is ready or not, and its replies have to take the same way.
    const active = isMaster && (ready || this.#options.movesVips);
    const signals = {
      active,
      ready,
      wasReady: !withdrawn && (isReady || before.wasReady),
      withdrawn,
    };
    if (withdrawn === before.withdrawn && attracting.every((it) => signals[it] === before[it]))
      return;
    if (attracting.some((it) => before[it] && !signals[it])) this.#loweredAtMs = clock.nowMs();
    this.#signals = signals;
    routeSink.set(signals);
  }

  /** Resolves as `settle` does. */
  withdraw(reason: 'drain' | 'exit'): Promise<void> {
    if (this.#withdrawnFor !== 'exit') this.#withdrawnFor = reason;
    return this.settle();
  }

  startDrained(): void {
    this.#withdrawnFor = 'drain';
  }

  undrain(): void {
    if (this.#withdrawnFor === 'drain') this.#withdrawnFor = null;
    this.check();
  }

  /** Resolves when the routers have had their time since a signal last went off, and the flows of that time are committed or overdue. */
  async settle(): Promise<void> {
    const { routeSink, clock, kernel, hasUnreported } = this.#dependencies;
    const { settleMs } = this.#options;
    this.check();
    const leftMs = this.#loweredAtMs + routeSink.withdrawMs - clock.nowMs();
    if (leftMs < 0) return;
    await pause(clock, leftMs);
    await readEvents(kernel, clock, settleMs);
    await until(clock, () => !hasUnreported(), { timeoutMs: settleMs });
  }
}
