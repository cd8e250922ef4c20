import type { NodeContext } from '../dependencies.ts';
import type { AddressSource, FailoverManager, HookCall } from '../ports.ts';
import { activeOf } from '../role/state.ts';

export interface FailoverHookDependencies extends NodeContext {
  readonly manager: FailoverManager;
  readonly addresses: AddressSource;
  readonly group: {
    readonly name: string;
    readonly isReady: boolean;
    readonly virtualAddresses: ReadonlySet<string>;
  };
}

const retryMs = 2_000;

/** Asks another failover manager to move the traffic to the active node. While none is ready, the traffic stays where it is. */
export class FailoverHook {
  /** Of the last call. */
  failure: string | null = null;
  readonly #node: string;
  readonly #dependencies: FailoverHookDependencies;
  #last: HookCall | null = null;
  #isRunning = false;
  #retryAtMs = 0;

  constructor(node: string, dependencies: FailoverHookDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  /** Null if no VIP is configured, as with a cloud's route table. */
  get hasVips(): boolean | null {
    const {
      group: { virtualAddresses },
      addresses,
    } = this.#dependencies;
    return virtualAddresses.size === 0
      ? null
      : addresses.current().some((it) => virtualAddresses.has(it));
  }

  /** Whether the traffic may be on this firewall. */
  get carries(): boolean {
    return this.hasVips || this.#isRunning || this.#last?.action === 'take';
  }

  check(): void {
    const call = this.#isRunning ? null : this.#wanted();
    if (call === null) return;
    const last = this.#last;
    const isNew =
      call.action !== last?.action || (call.action === 'take' && call.epoch !== last.epoch);
    const isRetry = this.failure !== null && this.#dependencies.clock.nowMs() >= this.#retryAtMs;
    if (isNew || isRetry) void this.#run(call);
  }

  #wanted(): HookCall | null {
    const { consensus, state, group } = this.#dependencies;
    const { quorum, leader } = consensus.status();
    const logged = state.group(group.name);
    const [node, active] = [this.#node, activeOf(logged)];
    // An active node that does not lead is about to be replaced.
    if (!quorum || active === null || active !== leader) return null;
    if (!(active === node ? group.isReady : state.member(active)?.ready)) return null;
    return { action: active === node ? 'take' : 'release', node, active, epoch: logged.epoch };
  }

  async #run(call: HookCall): Promise<void> {
    const { manager, logger, clock } = this.#dependencies;
    this.#last = call;
    this.#isRunning = true;
    try {
      await manager.run(call);
      this.failure = null;
      logger.info({ epoch: call.epoch }, `This firewall should ${call.action} the traffic`);
    } catch (error) {
      this.failure = `${call.node} could not ${call.action} the traffic: ${(error as Error).message}`;
      this.#retryAtMs = clock.nowMs() + retryMs;
    }
    this.#isRunning = false;
  }
}
