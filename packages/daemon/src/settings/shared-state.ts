import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { kernelIncarnation } from '@raftwall/netlink';
import {
  type AdminPort,
  type NodeStatus,
  type Problem,
  problem,
  Replicator,
  type SettingsRevision,
  SharedLog,
  type Witness,
} from '@raftwall/replicator';
import type { DaemonConfig } from '../config/options.ts';
import { setName } from '../config/set-options.ts';
import { setChangesName, setPositionsName } from '../config/state-names.ts';
import type { Host } from '../host/host.ts';
import type { ManagedRules } from '../managed-rules/managed-rules.ts';
import { PendingChange } from '../managed-rules/pending-change.ts';
import { RulesRollout } from '../managed-rules/rules-rollout.ts';
import { rulesetOf } from '../managed-rules/ruleset.ts';
import type { Logger } from '../runtime/logger.ts';
import { checkSets } from '../sets/kernel-sets.ts';
import { ReplicatedSets } from '../sets/replicated-sets.ts';
import { HostSettings } from './host-settings.ts';
import { RevisionLog } from './revision-log.ts';
import { RulesChanges } from './rules-changes.ts';
import type { RunningConfig } from './running-config.ts';
import { SettingsChanges } from './settings-changes.ts';

export interface SharedStateDependencies {
  readonly member: Replicator | Witness;
  readonly host: Host | null;
  readonly running: RunningConfig;
  readonly rules: ManagedRules;
  readonly logger: Logger;
}

/** A firewall that forwards without its flows and sets is better than one that does not. */
const restoreMsMax = 20_000;

/** What the log holds for this machine beside the flows: the cluster settings with the rules, and the sets. */
export class SharedState {
  readonly sets: ReplicatedSets;
  readonly pendingRules: PendingChange;
  readonly #rollout: RulesRollout;
  readonly #dependencies: SharedStateDependencies;
  readonly #log: SharedLog;
  readonly #host: HostSettings | null;

  constructor(dependencies: SharedStateDependencies) {
    const { member, host, running, logger } = dependencies;
    const { id, dataDir } = running.current.node;
    this.#dependencies = dependencies;
    this.#log = new SharedLog(member);
    this.#host =
      host && member instanceof Replicator
        ? new HostSettings(running.current, host, member, logger)
        : null;
    this.sets = new ReplicatedSets(
      {
        node: id,
        kernelIncarnation: host ? kernelIncarnation() : '',
        positionsFile: join(dataDir, setPositionsName),
        changesFile: join(dataDir, setChangesName),
      },
      { member, logger, log: this.#log },
    );
    this.sets.watch(setsOf(running.current));
    const reachable = (): readonly string[] => this.#connected;
    this.#rollout = new RulesRollout({
      calls: { ask: (...call) => member.parts.calls.ask(...call) },
      reachable,
    });
    this.pendingRules = new PendingChange({
      ask: () => this.#rollout.unconfirmed(),
      reachable,
      confirmed: () => rulesetOf(this.#newest)?.id,
    });
  }

  get status(): Pick<NodeStatus, 'settings' | 'sets' | 'unconfirmedRules'> {
    const { revision, sections } = this.#dependencies.running.settings;
    return {
      settings: { revision, sections: Object.keys(sections) },
      sets: this.sets.status,
      unconfirmedRules: this.pendingRules.status,
    };
  }

  get problems(): readonly Problem[] {
    const { current } = this.#dependencies.running;
    const error = this.#error;
    const text = `${current.node.id} cannot apply revision ${this.#newest?.revision ?? 0} of the cluster settings: ${error}`;
    return [
      ...(error === null ? [] : [problem('settings-not-applied', current.node.id, text)]),
      ...this.#dependencies.rules.problems,
      ...this.sets.problems,
    ];
  }

  get rulesLack(): string | null {
    return this.#dependencies.rules.boot.lack;
  }

  /** From now on this node checks settings for the others too. */
  serveChanges(
    node: AdminPort,
    warn: (message: string) => void,
  ): { settings: SettingsChanges; rules: RulesChanges } {
    const { running, member } = this.#dependencies;
    const { state } = member.dependencies;
    const log = this.#log;
    const check = async (config: DaemonConfig): Promise<readonly string[]> => [
      ...((await this.#host?.check(running.current, config)) ?? []),
      ...checkSets(setsOf(config).filter((it) => !this.sets.names.includes(it))),
    ];
    const follow = async (): Promise<string | null> => {
      await Promise.all([running.follow(this.#newest), this.#dependencies.rules.follow()]);
      return this.#error;
    };
    const revisions = new RevisionLog({ node, log, follow, history: () => state.settings });
    const unconfirmed = (): PendingChange['status'] => this.pendingRules.status;
    return {
      settings: new SettingsChanges({
        revisions,
        running,
        check,
        log,
        unconfirmedRules: unconfirmed,
      }),
      rules: new RulesChanges({ revisions, rollout: this.#rollout, unconfirmed, warn }),
    };
  }

  /** systemd starts keepalived and the routing daemons when the node is up. After a boot, the kernel needs its flows and sets before that. */
  async awaitRestore(): Promise<void> {
    const { member, running, logger } = this.#dependencies;
    const restore = member.parts.firewall?.restore;
    if (!restore?.status) return;
    const endMs = performance.now() + restoreMsMax;
    // The power may have failed before the copy of the settings was written.
    if (running.settings.revision < (this.#newest?.revision ?? 0))
      await running.follow(this.#newest);
    while (restore.status.outcome === 'running' || this.sets.isRestoring) {
      if (performance.now() >= endMs)
        return logger.warn(
          `The restore takes more than ${restoreMsMax / 1_000} s, and goes on while the firewall forwards`,
        );
      void this.sets.poll();
      await delay(20);
    }
  }

  /** Old revisions in a replayed log are skipped. */
  poll(): void {
    const { running, member, rules } = this.#dependencies;
    this.#host?.poll();
    rules.poll();
    this.pendingRules.poll();
    if (member.isCaughtUp) void running.follow(this.#newest);
    void this.sets.poll();
  }

  async apply(config: DaemonConfig): Promise<void> {
    await this.#host?.apply(config);
    this.sets.watch(setsOf(config));
  }

  /** A firewall that cannot apply the settings is still better than none. */
  lack(isReady: boolean): string | null {
    const { settings, error } = this.#dependencies.running;
    const isDue = !isReady && error === null && settings.revision < (this.#newest?.revision ?? 0);
    if (isDue) return 'the cluster settings are being applied';
    return this.#dependencies.rules.lack(isReady) ?? this.sets.lack(isReady);
  }

  get #error(): string | null {
    const { running, rules } = this.#dependencies;
    return running.error ?? rules.error;
  }

  get #connected(): readonly string[] {
    const { options, parts } = this.#dependencies.member;
    const { members } = parts.consensus.status();
    return members.flatMap(({ id, connected }) => (connected || id === options.node ? id : []));
  }

  get #newest(): SettingsRevision | undefined {
    return this.#dependencies.member.dependencies.state.settings.at(-1);
  }
}

function setsOf({ sets, node, kernel }: DaemonConfig): readonly string[] {
  return node.witness || !kernel.apply ? [] : (sets ?? []).map(setName);
}
