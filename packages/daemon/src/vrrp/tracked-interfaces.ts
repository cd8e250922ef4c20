import type { KeepalivedConf } from '@raftwall/keepalived/conf';

/** The interfaces whose failure puts a VRRP instance into FAULT. */
export function trackedInterfaces({ instances, groups }: KeepalivedConf): string[] {
  const ofAddresses = instances
    .flatMap(({ addresses }) => addresses)
    .flatMap(({ device, isUntracked }) => (isUntracked ? [] : (device ?? [])));
  const ofChecks = [...instances, ...groups]
    .flatMap(({ checks }) => checks)
    .filter(({ kind, weight }) => kind === 'interface' && weight === 0)
    .map(({ name }) => name);
  return [
    ...new Set([...instances.flatMap(({ device }) => device ?? []), ...ofAddresses, ...ofChecks]),
  ];
}
