import { isLinkLocal, TIMING_PROFILES, timingMisfit } from '@raftwall/daemon/config';
import {
  type KeepalivedConf,
  KeepalivedConfError,
  placeText,
  readKeepalivedConf,
  visible,
} from '@raftwall/keepalived/conf';
import { CommandError } from '../errors.ts';

/** The settings that follow from a keepalived.conf. */
export interface KeepalivedImport {
  /** Bare addresses without repeats. */
  readonly virtualAddresses: readonly string[];
  /** The entries of `cluster.virtualAddresses`: a link-local VIP has one for each interface, as in `fe80::1%eth0`. */
  readonly addressEntries: readonly string[];
  /** Null: there are several sync groups, or no instance. */
  readonly instance: { readonly kind: 'group' | 'instance'; readonly name: string } | null;
  /** The longest `advert_int`. */
  readonly advertIntervalMs: number | null;
  /** Null where the default fits `advert_int`. */
  readonly destroyHoldMs: number | null;
  readonly timing: 'fast' | null;
  /** Lines for the operator about what needs attention. */
  readonly warnings: readonly string[];
}

const destroyHoldMsDefault = 1_000;
const destroyHoldMsMax = 60_000;

/** @throws {CommandError} If the file cannot be read, or exceeds a limit. */
export function importKeepalived(file: string, configId: string | undefined): KeepalivedImport {
  return importOf(read(file, configId), file);
}

/** @param file For the warnings. */
export function importOf(conf: KeepalivedConf, file: string): KeepalivedImport {
  const addresses = conf.instances.flatMap((it) => it.addresses);
  const entries = addresses.map(({ address, device }) =>
    isLinkLocal(address) && device !== null ? `${address}%${device}` : address,
  );
  const { instance, advice } = instanceOf(conf);
  return {
    virtualAddresses: [...new Set(addresses.map(({ address }) => address))],
    addressEntries: [...new Set(entries)],
    instance,
    ...timersOf(conf),
    warnings: [
      ...conf.remarks.map(({ text }) => text),
      ...(addresses.length === 0 ? [`${file} has no virtual IP.`] : []),
      ...unknownMembers(conf),
      ...advice,
    ].map(visible),
  };
}

function unknownMembers({ groups, instances }: KeepalivedConf): readonly string[] {
  const known = new Set(instances.map(({ name }) => name));
  return groups.flatMap(({ name, members, place }) =>
    members
      .filter((member) => !known.has(member))
      .map(
        (it) => `${placeText(place)}: sync group ${name} names ${it}, which is no vrrp_instance.`,
      ),
  );
}

/** The line of the section `cluster`, if one is needed. */
export function timingLine({ timing }: Partial<KeepalivedImport>): string {
  return timing ? `  timing: ${timing}  # for the short advert_int of keepalived.conf\n` : '';
}

/** The last lines of the section `vrrp`, with the warnings as comments. */
export function vrrpLines({ advertIntervalMs, warnings = [] }: Partial<KeepalivedImport>): string {
  const advert = advertIntervalMs ? `  advertIntervalMs: ${advertIntervalMs}  # advert_int\n` : '';
  return advert + warnings.map((line) => `  # ${line}\n`).join('');
}

function read(file: string, configId: string | undefined): KeepalivedConf {
  try {
    return readKeepalivedConf(file, configId);
  } catch (cause) {
    if (!(cause instanceof KeepalivedConfError)) throw cause;
    const next = 'Fix the file, or name another with --keepalived.';
    throw new CommandError(cause.message, next, { cause });
  }
}

function instanceOf({ groups, instances }: KeepalivedConf): {
  readonly instance: KeepalivedImport['instance'];
  readonly advice: readonly string[];
} {
  if (groups.length > 1) {
    const names = groups.map(({ name }) => name).join(', ');
    const advice = `There are several sync groups: ${names}. Merge them, or give each an entry in vrrp.groups.`;
    return { instance: null, advice: [advice] };
  }
  const [group] = groups;
  const names = instances.map(({ name }) => name);
  if (group === undefined && names.length <= 1) {
    const [name] = names;
    return { instance: name === undefined ? null : { kind: 'instance', name }, advice: [] };
  }
  const instance = { kind: 'group', name: group?.name ?? 'G1' } as const;
  const members = new Set(group?.members);
  const outside = names.filter((name) => !members.has(name));
  if (outside.length === 0) return { instance, advice: [] };
  const advice = [
    `A sync group is needed for ${outside.join(', ')}: without one, the VIPs can move to different firewalls.`,
    `${group ? `Extend the group list of ${group.name} in` : 'Add this to'} keepalived.conf on every firewall:`,
    `vrrp_sync_group ${quoted(instance.name)} {`,
    '  group {',
    ...names.map((name) => `    ${quoted(name)}`),
    '  }',
    '}',
    'If the instances are meant to move separately, give each an entry in vrrp.groups instead.',
  ];
  return { instance, advice };
}

function quoted(name: string): string {
  return /^[\w.-]+$/.test(name) ? name : `"${name}"`;
}

function timersOf({
  instances,
}: KeepalivedConf): Pick<KeepalivedImport, 'advertIntervalMs' | 'destroyHoldMs' | 'timing'> {
  const adverts = [...new Set(instances.map((it) => it.advertIntervalMs))];
  if (adverts.length === 0) return { advertIntervalMs: null, destroyHoldMs: null, timing: null };
  const advertIntervalMs = Math.max(...adverts);
  const holdMs = Math.min(3 * advertIntervalMs, destroyHoldMsMax);
  return {
    advertIntervalMs,
    destroyHoldMs: holdMs > destroyHoldMsDefault ? holdMs : null,
    timing: timingMisfit(TIMING_PROFILES.default, Math.min(...adverts)) === null ? null : 'fast',
  };
}
