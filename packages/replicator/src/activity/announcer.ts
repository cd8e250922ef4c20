import { CommandKind, encodeCommand, type MemberCommand } from '../command/command.ts';
import { ownFeatureLevel } from '../command/feature-level.ts';
import type { FirewallAddresses } from '../flows/address-roles.ts';
import { countBy, type ReplicatorCounters } from '../metrics.ts';
import type { Consensus } from '../ports.ts';
import type { ClusterState } from '../state/cluster-state.ts';

export interface AnnouncerOptions {
  readonly node: string;
  readonly kernelIncarnation: string;
}

export interface AnnouncerDependencies {
  readonly consensus: Consensus;
  readonly state: ClusterState;
  readonly ownAddresses: { readonly current: Required<FirewallAddresses> };
  readonly counters: ReplicatorCounters;
  /** It may take over what anybody carries. */
  readonly isReady: () => boolean;
  /** Its kernel has all flows of the table (rule K9). */
  readonly isLevel: () => boolean;
}

/**
 * Commits what the others must know of this node: its own addresses (rule K1), whether it is ready, its kernel's
 * incarnation, that this kernel is level (rule K9), and what this program understands in the log (ADR 5). It compares what is committed with what is so, again and
 * again: nothing depends on one proposal.
 */
export class Announcer {
  readonly #options: AnnouncerOptions;
  readonly #dependencies: AnnouncerDependencies;
  readonly #running = new Set<string>();
  /** It is to be said again. */
  #isAsked = false;

  constructor(options: AnnouncerOptions, dependencies: AnnouncerDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Looks once. */
  check(): void {
    this.#announce();
  }

  /** This node's kernel is to be named anew, changed or not (rule K9). */
  repeat(): void {
    this.#isAsked = true;
    this.#announce();
  }

  /** Runs the action unless the last one of that name still runs; a failure is left to the next look. */
  once(name: string, action: () => Promise<void>): void {
    if (this.#running.has(name)) return;
    this.#running.add(name);
    void action()
      .catch(() => countBy(this.#dependencies.counters.retries, name))
      .finally(() => this.#running.delete(name));
  }

  #announce(): void {
    const { state, ownAddresses, consensus, isReady, isLevel } = this.#dependencies;
    const { node, kernelIncarnation } = this.#options;
    if (!consensus.status().quorum) return;
    const known = state.member(node);
    const own = ownAddresses.current;
    const ready = isReady();
    const isNew =
      known?.kernelIncarnation !== kernelIncarnation ||
      known.ready !== ready ||
      known.featureLevel !== ownFeatureLevel ||
      !sameTexts(known.addresses, own.addresses) ||
      !sameTexts(known.floating, own.floating);
    if (isNew || this.#isAsked) {
      this.once('member', async () => {
        this.#isAsked = false;
        const said = { ...own, kernelIncarnation, ready, featureLevel: ownFeatureLevel };
        const command: MemberCommand = { kind: CommandKind.member, node, ...said };
        await consensus.propose(encodeCommand(command)).catch((error) => {
          this.#isAsked = true;
          throw error;
        });
      });
    } else if (!known.level && isLevel()) {
      this.#propose('level', { kind: CommandKind.level, node, kernelIncarnation });
    }
  }

  #propose(name: string, command: Parameters<typeof encodeCommand>[0]): void {
    this.once(name, async () => {
      await this.#dependencies.consensus.propose(encodeCommand(command));
    });
  }
}

function sameTexts(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((text, i) => text === right[i]);
}
