import type { ReplicatorOptions } from '../../base/options.ts';
import { pause } from '../../base/tasks.ts';
import { CommandKind, encodeCommand } from '../../cluster/log/command.ts';
import type { Effect, Input, Role } from '../../cluster/role/state.ts';
import type { FirewallContext, GroupParts } from './group-parts.ts';

/** A data thread with a longer backlog must not delay the promotion. */
const backlogMs = 200;

interface Group {
  readonly name: string;
  readonly role: Role;
  readonly parts: GroupParts;
  dispatch(input: Input): void;
  settle(): Promise<boolean>;
}

/** The role's effects that wait for the log or the kernel. Their results return to the role as inputs. */
export class RoleRequests {
  readonly #group: Group;
  readonly #options: ReplicatorOptions;
  readonly #context: FirewallContext;

  constructor(group: Group, options: ReplicatorOptions, context: FirewallContext) {
    this.#group = group;
    this.#options = options;
    this.#context = context;
  }

  async claim({ attempt, expectedEpoch }: Extract<Effect, { kind: 'claim' }>): Promise<void> {
    const { consensus, rollCall } = this.#context;
    const { node, kernelIncarnation } = this.#options;
    const rollCallIndex = await rollCall.run();
    if (this.#group.role.name !== 'claiming' || this.#group.role.attempt !== attempt) return;
    const fields = { group: this.#group.name, node, attempt, expectedEpoch, kernelIncarnation };
    const command = encodeCommand({ kind: CommandKind.activate, ...fields, rollCallIndex });
    const outcome = await consensus.propose(command);
    if (outcome.kind === 'refused') this.#group.dispatch({ kind: 'refused', attempt });
  }

  async promote(epoch: number): Promise<void> {
    try {
      await this.#group.parts.promotion.run();
      // An active node takes every commit for its own, and would skip the former MASTER's last closes.
      await Promise.race([
        this.#context.dataThread.written(),
        pause(this.#context.clock, backlogMs),
      ]);
    } catch (error) {
      this.#context.logger.error({ err: error }, 'Could not become active; trying again');
      throw error;
    }
    this.#group.dispatch({ kind: 'promoted', epoch });
  }

  async demote(epoch: number): Promise<void> {
    await this.#group.settle();
    this.#group.dispatch({ kind: 'settled', epoch });
  }

  async release(epoch: number): Promise<void> {
    const fields = {
      group: this.#group.name,
      node: this.#options.node,
      epoch,
      reason: 'left',
    } as const;
    this.#group.parts.capture.flushAll();
    await this.#context.consensus.propose(encodeCommand({ kind: CommandKind.release, ...fields }));
  }

  async askCommitIndex(request: number): Promise<void> {
    const index = await this.#context.consensus.readIndex();
    this.#group.dispatch({ kind: 'commit-index', request, index });
  }
}
