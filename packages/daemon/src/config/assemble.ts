import { fastFailover as fast } from '@raftwall/keepalived';
import { TIMING_PROFILES } from './cluster-options.ts';
import type { DraftConfig, DraftVrrp } from './draft.ts';
import { groupOfAddress } from './group-addresses.ts';
import { peerListen } from './listen-address.ts';
import type { DaemonConfig } from './options.ts';
import { bareAddresses } from './virtual-address.ts';
import {
  DEFAULT_TRACK_FILE,
  type TrafficGroupOptions,
  type VrrpInstanceOption,
  type VrrpOptions,
} from './vrrp-options.ts';

/** A draft in which every key is present, in every depth. */
type Complete<T> = T extends readonly (infer E)[]
  ? readonly Complete<E>[]
  : T extends object
    ? { [K in keyof T]-?: Complete<Exclude<T[K], undefined>> }
    : T;

/** @param draft Without faults, so that no key is missing. */
export function assemble(draft: DraftConfig): DaemonConfig {
  const { cluster, node, vrrp, ...rest } = draft as Complete<DraftConfig>;
  const timing = TIMING_PROFILES[cluster.timing];
  const listen = peerListen(draft);
  const { id } = node;
  if (listen === undefined || id === null)
    throw new TypeError('A valid configuration has a first member and an id');
  const virtualAddressPlacements = cluster.virtualAddresses;
  const virtualAddresses = bareAddresses(virtualAddressPlacements);
  return deepFreeze({
    ...rest,
    cluster: { ...cluster, timing, virtualAddresses, virtualAddressPlacements },
    node: { ...node, id, listen },
    vrrp: vrrp === null ? null : assembleVrrp(vrrp, virtualAddresses),
  });
}

function assembleVrrp(vrrp: Complete<DraftVrrp>, addresses: readonly string[]): VrrpOptions {
  const { mode, fifo, fastFailover, priority } = vrrp;
  const advertIntervalMs = vrrp.advertIntervalMs ?? (fastFailover ? fast.advertIntervalMs : null);
  const groups = vrrp.groups?.map((group, index, all) => ({
    ...assembleGroup(group),
    virtualAddresses:
      all.length === 1 && !group.virtualAddresses
        ? addresses
        : addresses.filter((it) => groupOfAddress(all, it) === index),
  }));
  return {
    mode,
    fifo,
    advertIntervalMs,
    ...(fastFailover && { fastFailover }),
    ...(priority && { priority }),
    groups: groups ?? [onlyGroup(vrrp, addresses)],
  };
}

function onlyGroup(
  { instance, trackFile }: Complete<DraftVrrp>,
  virtualAddresses: readonly string[],
): TrafficGroupOptions {
  if (instance === null) throw new TypeError('A valid vrrp section names what moves');
  return {
    name: 'default',
    instance: assembleInstance(instance),
    trackFile: trackFile ?? DEFAULT_TRACK_FILE,
    select: null,
    virtualAddresses,
  };
}

type DraftGroup = NonNullable<Complete<DraftVrrp>['groups']>[number];

function assembleGroup(group: DraftGroup): Omit<TrafficGroupOptions, 'virtualAddresses'> {
  const { name, trackFile, select } = group;
  return { name, trackFile, select, instance: assembleInstance(group.instance) };
}

function assembleInstance(instance: DraftGroup['instance']): VrrpInstanceOption {
  if (instance.group !== null) return { kind: 'GROUP', name: instance.group };
  if (instance.instance !== null) return { kind: 'INSTANCE', name: instance.instance };
  throw new TypeError('A valid instance names a group or an instance');
}

function deepFreeze<T>(value: T): T {
  if (typeof value === 'object' && value !== null && !Object.isFrozen(value)) {
    for (const child of Object.values(value)) deepFreeze(child);
    Object.freeze(value);
  }
  return value;
}
