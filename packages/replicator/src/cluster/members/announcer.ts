import { CommandKind, encodeCommand } from '../log/command.ts';
import { ownFeatureLevel } from '../log/feature-level.ts';
import type { NodeContext } from '../log/node-context.ts';
import type { FirewallAddresses } from './address-roles.ts';

export interface AnnouncerOptions {
  readonly node: string;
  readonly kernelIncarnation: string;
}

/** The changing part of what a node announces. */
export interface Announcement extends Required<FirewallAddresses> {
  readonly ready: boolean;
  /** Its kernel has all flows of the table. */
  readonly isInSync: boolean;
  /** Its kernel has got the stored flows after a boot. */
  readonly isRestored?: boolean;
}

/** Commits what the other members must know of this node, whenever the log has something else. */
export class Announcer {
  readonly #options: AnnouncerOptions;
  readonly #context: NodeContext;
  readonly #current: () => Announcement;
  /** An announcement is wanted even if nothing has changed. */
  #isAsked = false;

  constructor(options: AnnouncerOptions, context: NodeContext, current: () => Announcement) {
    this.#options = options;
    this.#context = context;
    this.#current = current;
  }

  /** Answers a liveness probe, or makes the active nodes send a heartbeat. */
  repeat(): void {
    this.#isAsked = true;
    this.#context.wake();
  }

  /** Call it only with a quorum. */
  check(): void {
    const { state, consensus, tasks } = this.#context;
    const { node, kernelIncarnation } = this.#options;
    const known = state.member(node);
    const own = this.#current();
    const isNew =
      known?.kernelIncarnation !== kernelIncarnation ||
      known.ready !== own.ready ||
      known.featureLevel !== ownFeatureLevel ||
      known.addresses.join() !== own.addresses.join() ||
      known.interfaces.join() !== own.interfaces.join() ||
      known.floating.join() !== own.floating.join();
    const isSettled = !isNew && !this.#isAsked;
    if (!isSettled) tasks.run('member', () => this.#announce(own));
    // Another node's activation may follow the announcement at once, and would empty the table. So a restored node sends both together.
    const hasFlows = own.isRestored || (own.isInSync && isSettled);
    if (hasFlows && !state.hasSynced(node, kernelIncarnation)) {
      const command = encodeCommand({ kind: CommandKind.synced, node, kernelIncarnation });
      tasks.run('synced', () => consensus.propose(command));
    }
  }

  async #announce(own: Announcement): Promise<void> {
    const fields = { ...this.#options, ...own, featureLevel: ownFeatureLevel };
    this.#isAsked = false;
    try {
      await this.#context.consensus.propose(encodeCommand({ kind: CommandKind.member, ...fields }));
    } catch (error) {
      this.#isAsked = true;
      throw error;
    }
  }
}
