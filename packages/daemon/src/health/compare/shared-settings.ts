import type { DaemonConfig } from '../../config/options.ts';
import { setName } from '../../config/set-options.ts';
import { writtenConfig } from '../../config/written-config.ts';
import type { Texts } from './profile.ts';

/** A difference in `replication.asymmetric` has its own problem. */
const sharedKeys =
  /^(?:cluster\.timing|capture\.(?:admit|foreignDeletes|destroyHoldMs|filter\..*)|replication\.(?!asymmetric).*|kernel\.(?:apply|tcpWindowTracking))$/;

/** The keys that must be equal on all members, with the values as the file has them. */
export function sharedSettings(config: DaemonConfig): Texts {
  const { cluster, node, kernel, vrrp } = config;
  const values = node.witness
    ? { 'cluster.timing': cluster.timing.name }
    : {
        ...Object.fromEntries(
          entriesOf(writtenConfig(config), '').filter(([key]) => sharedKeys.test(key)),
        ),
        // In their order: keepalived's router ids count up with it.
        'cluster.virtualAddresses': cluster.virtualAddresses,
        sets: config.sets?.map(setName).sort(),
        'kernel.maxEntries': kernel.maxEntries,
        'vrrp.mode': vrrp?.mode,
        'vrrp.groups': vrrp?.groups.map(({ name, select }) => ({ name, select })),
      };
  return Object.fromEntries(
    Object.entries(values).map(([key, value]) => {
      const isUnordered = Array.isArray(value) && key.startsWith('capture.filter.');
      return [`config ${key}`, JSON.stringify(isUnordered ? value.toSorted() : (value ?? null))];
    }),
  );
}

function entriesOf(value: unknown, key: string): [string, unknown][] {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return [[key, value]];
  return Object.entries(value).flatMap(([name, it]) =>
    entriesOf(it, key ? `${key}.${name}` : name),
  );
}
