import type { NodeContext } from '../dependencies.ts';
import { CommandKind } from '../log/command.ts';
import { isAgreed } from '../log/feature-level.ts';
import type { Questions } from '../log/questions.ts';
import type { AddressSource, FailoverManager, HookCall } from '../ports.ts';
import { activeOf } from '../role/state.ts';

export interface FailoverHookDependencies extends NodeContext {
  readonly manager: FailoverManager;
  readonly addresses: AddressSource;
  readonly questions: Questions;
  readonly virtualAddresses: () => readonly string[];
  readonly group: { readonly name: string; readonly isReady: boolean };
}

const topic = 'hook';
/** Between two questions to an active node whose hook has not succeeded. */
const askMs = 500;
const retryMs = 2_000;

/** Asks another failover manager to move the traffic to the active node. Until its hook has succeeded, the traffic stays where it is. */
export class FailoverHook {
  /** Of the last call. */
  failure: string | null = null;
  readonly #node: string;
  readonly #dependencies: FailoverHookDependencies;
  #last: HookCall | null = null;
  #isRunning = false;
  /** The last one in which another node has taken the traffic. */
  #takenEpoch = 0;
  #retryAtMs = 0;
  #askAtMs = 0;

  constructor(node: string, dependencies: FailoverHookDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
    dependencies.questions.serve(topic, async () => {
      const hasSucceeded = !this.#isRunning && this.failure === null;
      return Uint8Array.of(Number(hasSucceeded && this.#last?.action === 'take'));
    });
  }

  /** Null if no VIP is configured, as with a cloud's route table. */
  get hasVips(): boolean | null {
    const { virtualAddresses, addresses } = this.#dependencies;
    const vips = virtualAddresses();
    return vips.length === 0 ? null : addresses.current().some((it) => vips.includes(it));
  }

  /** Whether the traffic may be on this firewall. */
  get carries(): boolean {
    return (
      this.hasVips ?? (this.#isRunning || this.failure !== null || this.#last?.action === 'take')
    );
  }

  check(): void {
    const call = this.#isRunning ? null : this.#wanted();
    if (call === null) return;
    const [last, nowMs] = [this.#last, this.#dependencies.clock.nowMs()];
    const isNew =
      call.action !== last?.action || (call.action === 'take' && call.epoch !== last.epoch);
    const isRetry = this.failure !== null && nowMs >= this.#retryAtMs;
    if (!isNew && !isRetry) return;
    if (call.action === 'take' || call.epoch === this.#takenEpoch) void this.#run(call);
    else if (nowMs >= this.#askAtMs) void this.#ask(call);
  }

  async #ask({ active, epoch }: HookCall): Promise<void> {
    const { questions, clock } = this.#dependencies;
    this.#askAtMs = clock.nowMs() + askMs;
    const answers = await questions.ask([active], topic, new Uint8Array()).catch(() => null);
    if (answers?.get(active)?.[0] === 1) this.#takenEpoch = epoch;
  }

  #wanted(): HookCall | null {
    const { consensus, state, group } = this.#dependencies;
    const { quorum, leader } = consensus.status();
    const logged = state.group(group.name);
    const [node, active] = [this.#node, activeOf(logged)];
    // An active node that does not lead is about to be replaced.
    if (!quorum || active === null || active !== leader) return null;
    if (!(active === node ? group.isReady : isAgreed(state, CommandKind.question))) return null;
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
