import type { KeepalivedConf, SyncGroup } from './conf.ts';
import { OWNER_PRIORITY, type VrrpInstance } from './instance.ts';
import { OFFSET_NAME } from './own-files.ts';
import type { Check } from './tracking.ts';

export function syncGroupOf(conf: KeepalivedConf, { name }: VrrpInstance): SyncGroup | undefined {
  return conf.groups.find(({ members }) => members.includes(name));
}

/** The checks that act on an instance, its own and its sync group's, with the weights that keepalived gives them. */
export function checksInForce(conf: KeepalivedConf, instance: VrrpInstance): readonly Check[] {
  const group = syncGroupOf(conf, instance);
  const isOwner = instance.priority === OWNER_PRIORITY;
  const listed = instance.checks.filter(
    ({ kind, name }) => kind !== 'interface' || name !== instance.device,
  );
  const own = isOwner || group?.isWeighted === false ? listed.flatMap(unweighted) : listed;
  const checks = new Map<string, Check>();
  for (const check of [...own, ...(group?.checks ?? [])]) {
    const key = `${check.kind} ${check.name}`;
    // The group's weight replaces the instance's, unless that one means FAULT.
    if (checks.get(key)?.weight === 0) continue;
    checks.set(key, isVital(check, instance) ? { ...check, weight: 0, reverse: false } : check);
  }
  return [...checks.values()].filter(({ weight }) => !isOwner || weight === 0);
}

/** The constant that raftwall's files add to the `priority` line. */
export function offsetOf(conf: KeepalivedConf, instance: VrrpInstance): number {
  const files = [...(syncGroupOf(conf, instance)?.trackFiles ?? []), ...instance.trackFiles];
  return files.find(({ name }) => name === OFFSET_NAME)?.weight ?? 0;
}

/** What is left of a check where keepalived forbids weights. It says that it ignores an interface's weight, but applies it. */
function unweighted(check: Check): readonly Check[] {
  const { kind, weight } = check;
  if (kind === 'file' && weight === 1) return [{ ...check, weight: 0 }];
  return weight === 0 || kind === 'interface' || kind === 'process' ? [check] : [];
}

/** Without the interface of its adverts or of a VIP, an instance is in FAULT. */
function isVital({ kind, name }: Check, { device, addresses }: VrrpInstance): boolean {
  const hasVip = addresses.some((it) => it.device === name && !it.isUntracked);
  return kind === 'interface' && (name === device || hasVip);
}

/** The weight with the sign of its effect on the priority. */
export function signedWeight({ weight, reverse }: Check): number {
  return reverse ? 0 - weight : weight;
}

/** What checks add to the priority while each is in the better of its two states, and each track file holds 0. */
export function bonusOf(checks: readonly Check[]): number {
  const weights = checks.filter(({ kind }) => kind !== 'file').map(signedWeight);
  return weights.reduce((sum, weight) => sum + Math.max(0, weight), 0);
}
