import type { DaemonConfig } from './options.ts';
import { writtenConfig } from './written-config.ts';

/** The difference between the running configuration and the file, by the keys of the file. */
export interface ReloadPlan {
  /** The running configuration after the reload. */
  readonly config: DaemonConfig;
  readonly applied: readonly string[];
  readonly needRestart: readonly string[];
}

/** Takes from `wanted` the keys that can change while the daemon runs. */
export function planReload(running: DaemonConfig, wanted: DaemonConfig): ReloadPlan {
  const { api, capture, cluster } = running;
  const members = cluster.members.map((it) => ({
    ...it,
    backupAddresses: wanted.cluster.members.find(({ id }) => id === it.id)?.backupAddresses ?? [],
  }));
  const reloaded: DaemonConfig = {
    ...running,
    cluster: { ...cluster, members },
    log: { ...running.log, level: wanted.log.level },
    capture: { ...capture, filter: wanted.capture.filter },
    sets: wanted.sets ?? null,
    rules: wanted.rules ?? null,
    comparison: wanted.comparison ?? { ignore: [] },
    // Only a restart turns authentication on or off.
    api: { ...api, tokensFile: api.tokensFile && (wanted.api.tokensFile ?? api.tokensFile) },
  };
  const config = wanted.peers.secretFile ? withAddressesOf(wanted, reloaded) : reloaded;
  return {
    config,
    applied: changedKeys(running, config),
    needRestart: changedKeys(config, wanted),
  };
}

/** A restart for new addresses would move the VIPs, just when the other firewalls may be cut off. */
function withAddressesOf(wanted: DaemonConfig, config: DaemonConfig): DaemonConfig {
  const { cluster, node, peers, api } = config;
  if (wanted.node.id !== node.id || !peers.tls?.caKey) return config;
  const isProtected = api.tls !== null && api.tokensFile !== null;
  const canMoveApi = isProtected && api.listen !== null && wanted.api.listen !== null;
  return {
    ...config,
    cluster: { ...cluster, members: wanted.cluster.members },
    // `join` counts only at the first start.
    node: { ...node, listen: wanted.node.listen, join: wanted.node.join },
    peers: { ...peers, secretFile: wanted.peers.secretFile ?? null },
    api: canMoveApi ? { ...api, listen: wanted.api.listen } : api,
  };
}

/** The keys whose values differ, such as `capture.filter.zones`. A list is one value. */
export function changedKeys(before: DaemonConfig, after: DaemonConfig): readonly string[] {
  return differences(writtenConfig(before), writtenConfig(after), []);
}

function differences(before: unknown, after: unknown, path: readonly string[]): string[] {
  if (!isMapping(before) || !isMapping(after)) {
    return JSON.stringify(before) === JSON.stringify(after) ? [] : [path.join('.')];
  }
  const keys = Object.keys({ ...before, ...after });
  return keys.flatMap((key) => differences(before[key], after[key], [...path, key]));
}

function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
