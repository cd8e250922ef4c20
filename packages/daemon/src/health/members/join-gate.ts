import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  type KeepalivedConf,
  KeepalivedConfError,
  priorityRuleOf,
  readKeepalivedSource,
  type VirtualAddress,
} from '@raftwall/keepalived/conf';
import type { NodeStatus, Problem } from '@raftwall/replicator';
import { withMasterVips } from '../../config/declared-vips.ts';
import { unitOf } from '../../config/keepalived-unit.ts';
import { wasLogOpened } from '../../config/machine-defaults.ts';
import type { DaemonConfig } from '../../config/options.ts';
import { joinMarkerName } from '../../config/state-names.ts';
import { messageOf } from '../../runtime/failure-text.ts';
import { JOIN_CHECK_FAILED } from '../../setup/join-checks.ts';
import { replaceFile } from '../../setup/replace-file.ts';
import type { FirewallSources } from '../compare/firewall-profile.ts';
import type { MemberComparison } from '../compare/member-comparison.ts';

type Comparison = Pick<MemberComparison, 'refresh' | 'differencesFrom'>;
type Outcome = 'passed' | 'unchecked' | { readonly failure: string };

const unchecked = 'it has joined, and has not been compared with another firewall yet';
/** The errors of this machine that count. Those of keepalived do not, because it is started or reloaded when the node is ready. */
const ownErrors = ['kernel-events-off', 'settings-not-applied', 'sync-rules-missing'];

/** Keeps a firewall that has joined from becoming ready until its checks have passed once. A file carries that over a restart. */
export class JoinGate {
  #outcome: Outcome = 'passed';
  /** The list is replaced only when it changes. */
  #vips: readonly VirtualAddress[] | null = null;
  readonly #config: DaemonConfig;
  readonly #marker: string;
  readonly #keepalivedFile: string | undefined;
  #isChecking = false;

  constructor(config: DaemonConfig, configFile: string | undefined) {
    this.#config = config;
    this.#marker = join(config.node.dataDir, joinMarkerName);
    this.#keepalivedFile = configFile && join(dirname(configFile), '../keepalived/keepalived.conf');
  }

  /** Why the firewall must not take traffic; null if it may. */
  get reason(): string | null {
    if (this.#outcome === 'passed') return null;
    return this.#outcome === 'unchecked' ? unchecked : JOIN_CHECK_FAILED + this.#outcome.failure;
  }

  get status(): Pick<NodeStatus, 'joinFailure'> {
    return typeof this.#outcome === 'string' ? {} : { joinFailure: this.#outcome.failure };
  }

  /** Call it before the log is opened. A firewall that has VIPs at its first start keeps its traffic. */
  async start(addresses: readonly string[], conf: KeepalivedConf | null = null): Promise<void> {
    const { node, cluster, kernel } = withMasterVips(this.#config, conf);
    // A firewall in a trial already has its place in VRRP, and `trial report` shows the differences.
    const isNew = node.join && kernel.apply && !wasLogOpened(node.dataDir);
    const carries = cluster.virtualAddresses.some((it) => addresses.includes(it));
    if (isNew && !carries)
      await replaceFile(this.#marker, 'This firewall takes no traffic until its checks pass.\n');
    if (existsSync(this.#marker)) this.#outcome = 'unchecked';
  }

  /** The host with the VIPs of keepalived.conf, so that they are compared before keepalived runs. */
  withVips(host: FirewallSources): FirewallSources {
    return { ...host, vrrp: { ...host.vrrp, vips: () => host.vrrp.vips() ?? this.#vips } };
  }

  /**
   * Never rejects.
   *
   * @param status Of a node that has caught up with the log.
   * @param own The facts of this machine. Its health would show them only after a wait.
   */
  async check(
    status: NodeStatus,
    comparison: Comparison,
    own: readonly Problem[] = [],
  ): Promise<void> {
    if (this.reason === null || this.#isChecking || !status.quorum) return;
    this.#isChecking = true;
    try {
      const vips = this.#readVips();
      if (!isDeepStrictEqual(vips, this.#vips)) this.#vips = vips;
      // Rules and sets are read in the background, so a pass has to be confirmed.
      let outcome = await outcomeOf(status, own, comparison);
      if (outcome === 'passed') {
        await comparison.refresh();
        outcome = await outcomeOf(status, own, comparison);
      }
      if (outcome === 'passed') await rm(this.#marker, { force: true });
      this.#outcome = outcome;
    } catch (error) {
      this.#outcome = { failure: messageOf(error) };
    }
    this.#isChecking = false;
  }

  /** Null unless it is certain that keepalived will read the file in this way. */
  #readVips(): readonly VirtualAddress[] | null {
    const [file, group] = [this.#keepalivedFile, this.#config.vrrp?.groups[0]];
    if (!file || !group || !existsSync(file)) return null;
    try {
      const { conf, conditionalIds } = readKeepalivedSource(file, undefined);
      // `raftwall up` edits the file only after the join.
      const isThisNodes = this.#config.peers.secretFile
        ? unitOf(conf, group).instances.length > 0
        : priorityRuleOf(conf, group.trackFile) !== null;
      if (conditionalIds.length > 0 || !isThisNodes) return null;
      return conf.instances.flatMap(({ addresses }) => addresses);
    } catch (error) {
      if (error instanceof KeepalivedConfError) return null;
      throw error;
    }
  }
}

async function outcomeOf(
  status: NodeStatus,
  own: readonly Problem[],
  comparison: Comparison,
): Promise<Outcome> {
  const differences = await differencesOf(status, comparison);
  if (differences === null) return 'unchecked';
  const problems = [...differences, ...own.filter(({ code }) => ownErrors.includes(code))];
  const error = problems.find(({ severity }) => severity === 'error');
  return error ? { failure: error.message.replace(/\.$/, '') } : 'passed';
}

/** The active node is the model, so a standby that differs blocks no join. @returns null if there is no result yet */
async function differencesOf(
  { node, members, groups }: NodeStatus,
  comparison: Comparison,
): Promise<readonly Problem[] | null> {
  if (!members.some(({ id }) => id === node)) return null;
  const others = members.filter(({ id, witness }) => id !== node && !witness);
  if (others.length === 0) return [];
  const reachable = others.filter((it) => it.reachable);
  const active = reachable.find(({ id }) => groups.some((it) => it.active === id));
  const model = active ?? reachable.find(({ ready }) => ready) ?? reachable[0];
  if (model === undefined) return null;
  return await comparison.differencesFrom(model.id);
}
