import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { isPlainWord, type KeepalivedTextKind, keepalivedTextRule } from './config-text.ts';
import { fastFailover } from './fast-failover.ts';

/** `vrrp.mode` of raftwalld. */
type KeepalivedMode = 'follow' | 'lead' | 'strict';

/** A virtual address and where it belongs on this machine. */
export interface PlacedAddress {
  readonly address: string;
  readonly prefixLength: number;
  readonly device: string;
}

/** What moves as one: a sync group over several instances, or one instance. */
export interface KeepalivedGroup {
  readonly kind: 'GROUP' | 'INSTANCE';
  readonly name: string;
  /** Absolute path of the file that raftwalld writes. */
  readonly trackFile: string;
  readonly addresses: readonly PlacedAddress[];
  /** Priority without weights, 1 to 254. Default: 100, and in `strict` less with each node. */
  readonly priority?: number;
  /** Whether the node with the highest priority takes the addresses from another one. Default: but in `strict`. */
  readonly preempts?: boolean;
}

export interface KeepalivedConfigOptions {
  readonly mode: KeepalivedMode;
  readonly groups: readonly KeepalivedGroup[];
  /** Absolute path; null: keepalived tells nothing, and the addresses alone show what it does. */
  readonly fifo: string | null;
  /** The owner of the FIFO, unless that is root. It must exist, or keepalived ignores the FIFO. */
  readonly fifoUser?: string | null;
  /** Time between two adverts, in milliseconds. */
  readonly advertIntervalMs: number;
  /** Number of this node among the members, from 1: in `strict` it decides the priority. */
  readonly index: number;
  /** Of the first instance; the others count up. All nodes need the same. */
  readonly firstRouterId: number;
  /** Whether a script looks at the track file's age, the daemon's sign of life. Default true. */
  readonly checksLiveness?: boolean;
  /** For short adverts: keepalived runs in real time, and `index` decides the priority. Default false. */
  readonly isFast?: boolean;
}

/** Thrown when no configuration can be made; the message names what does not fit. */
export class KeepalivedConfigError extends Error {
  readonly code = 'RAFTWALL_KEEPALIVED_CONFIG';

  constructor(message: string) {
    super(message);
    this.name = 'KeepalivedConfigError';
  }
}

interface Instance {
  readonly name: string;
  readonly device: string;
  readonly isIPv6: boolean;
  readonly routerId: number;
  readonly addresses: readonly PlacedAddress[];
}

const basePriority = 100;
const strictPriorityMax = 254;
const usualWeight = 20;
const signOfLifeSeconds = 3;
/** A missed announcement is repaired while TCP still retransmits, and 200 VIPs cause only 20 broadcasts a second. */
const garpRefreshSeconds = 10;
const routerIdMax = 255;
/** A longer path does not fit twice into keepalived's line of 1,023 bytes. */
const repeatedPathBytesMax = 400;

/**
 * keepalived's configuration for a node.
 *
 * @throws {KeepalivedConfigError} If a group has no addresses or cannot be one instance, if there are too many instances, or if a
 * name or path cannot be written in keepalived's syntax.
 */
export function keepalivedConfig(options: KeepalivedConfigOptions): string {
  let routerId = options.firstRouterId;
  const groups = options.groups.map((group) => {
    const instances = instancesOf(group, routerId);
    routerId += instances.length;
    return { group, instances };
  });
  if (routerId - 1 > routerIdMax) {
    throw new KeepalivedConfigError(`virtual router ids end at ${routerIdMax}`);
  }
  const lines = [
    ...block('global_defs', [
      'vrrp_version 3',
      // Of two that become MASTER at once the loser may be the last to send gratuitous ARP: this has the winner send it again.
      'vrrp_higher_prio_send_advert true',
      `vrrp_garp_master_refresh ${garpRefreshSeconds}`,
      // Before the FIFO: at a reload keepalived 2.2 would look for its default user there, and drop FIFO and scripts without one.
      'script_user root',
      'enable_script_security',
      ...fifoLines(options),
      ...(options.isFast ? fastFailover.globalLines : []),
    ]),
    ...groups.flatMap(({ group, instances }, i) =>
      groupLines(options, group, instances, `ready${i === 0 ? '' : i + 1}`),
    ),
  ];
  return `${lines.join('\n')}\n`;
}

/** keepalived 2.4 uses an existing FIFO only if root or the named user owns it. */
function fifoLines({ fifo, fifoUser }: KeepalivedConfigOptions): readonly string[] {
  if (fifo === null) return [];
  return [`vrrp_notify_fifo ${word(fifo)}${fifoUser ? ` ${word(fifoUser)}` : ''}`];
}

/** One instance for each device and address family, in the order of the addresses; or the one that the group is. */
function instancesOf(group: KeepalivedGroup, firstRouterId: number): readonly Instance[] {
  if (group.addresses.length === 0) {
    throw new KeepalivedConfigError(`${group.name} has no virtual address`);
  }
  if (group.kind === 'INSTANCE') return [singleInstance(group, firstRouterId)];
  const byPlace = new Map<string, PlacedAddress[]>();
  for (const address of group.addresses) {
    const place = `${address.device} ${isIP(address.address)}`;
    byPlace.set(place, [...(byPlace.get(place) ?? []), address]);
  }
  return [...byPlace.values()].map((addresses, i) => {
    const [{ device, address }] = addresses as [PlacedAddress];
    const isIPv6 = isIP(address) === 6;
    const name = `${group.name}_${device}${isIPv6 ? '_6' : ''}`;
    return { name, device, isIPv6, routerId: firstRouterId + i, addresses };
  });
}

/** VRRP runs on the device of the first address; the others move with it, and keepalived looks at the links of all of them. */
function singleInstance({ name, addresses }: KeepalivedGroup, routerId: number): Instance {
  const [{ device, address }] = addresses as [PlacedAddress];
  const family = isIP(address);
  if (addresses.some((it) => isIP(it.address) !== family)) {
    throw new KeepalivedConfigError(
      `${name} is one instance, but has addresses of IPv4 and IPv6: name a sync group instead`,
    );
  }
  return { name, device, isIPv6: family === 6, routerId, addresses };
}

function groupLines(
  options: KeepalivedConfigOptions,
  group: KeepalivedGroup,
  instances: readonly Instance[],
  track: string,
): readonly string[] {
  const isStrict = options.mode === 'strict';
  const { checksLiveness = true } = options;
  const weight = options.isFast ? fastFailover.weight : usualWeight;
  const tracking = [
    ...block('track_file', [track]),
    ...(checksLiveness ? block('track_script', [`alive_${track}`]) : []),
  ];
  const own = group.kind === 'INSTANCE' ? tracking : [];
  return [
    '',
    ...block(`track_file ${track}`, [
      `file "${checked(group.trackFile, 'word')}"`,
      isStrict ? 'weight 0 reverse' : `weight ${weight}`,
    ]),
    ...(checksLiveness ? ['', ...scriptLines(group, track, isStrict ? null : weight)] : []),
    ...(group.kind === 'INSTANCE'
      ? []
      : ['', ...syncGroupLines(group, instances, tracking, isStrict)]),
    ...instances.flatMap((instance) => ['', ...instanceLines(options, group, instance, own)]),
  ];
}

function scriptLines(
  { trackFile }: KeepalivedGroup,
  track: string,
  weight: number | null,
): readonly string[] {
  const weighted = weight === null ? [] : [`weight ${weight}`];
  return block(`vrrp_script alive_${track}`, [...livenessScript(trackFile), ...weighted]);
}

/** The lines of a `vrrp_script` that fails when the track file is old, or from the future after the clock was set back. */
export function livenessScript(trackFile: string): readonly string[] {
  const isFresh = `-newermt -${signOfLifeSeconds}seconds ! -newermt +${signOfLifeSeconds}seconds`;
  // keepalived turns \042 into a double quote for the shell. After \" it would take braces in the path for its own.
  const file = isPlainWord(trackFile) ? trackFile : `\\042${checked(trackFile, 'shell')}\\042`;
  // keepalived 2.3 disables a script whose directory is a link, as /bin is where /usr is merged.
  const shell = existsSync('/usr/bin/sh') ? '/usr/bin/sh' : '/bin/sh';
  // raftwalld sees from this that the script runs.
  const opening = Buffer.byteLength(file) <= repeatedPathBytesMax ? `true <${file}; ` : '';
  return [
    `script "${shell} -c '${opening}find ${file} ${isFresh} | grep -q .'"`,
    'interval 1',
    'fall 3',
  ];
}

function syncGroupLines(
  group: KeepalivedGroup,
  instances: readonly Instance[],
  tracking: readonly string[],
  isStrict: boolean,
): readonly string[] {
  return block(`vrrp_sync_group ${word(group.name)}`, [
    ...block(
      'group',
      instances.map(({ name }) => word(name)),
    ),
    ...(isStrict ? [] : ['sync_group_tracking_weight']),
    ...tracking,
  ]);
}

function priorityOf({ mode, index, isFast }: KeepalivedConfigOptions): number {
  if (mode === 'strict') return strictPriorityMax - index;
  const { priorities } = fastFailover;
  return isFast ? priorities[(index - 1) % priorities.length]! : basePriority;
}

function instanceLines(
  options: KeepalivedConfigOptions,
  group: KeepalivedGroup,
  instance: Instance,
  tracking: readonly string[],
): readonly string[] {
  const { mode, advertIntervalMs } = options;
  const priority = group.priority ?? priorityOf(options);
  const preempts = group.preempts ?? mode !== 'strict';
  return block(`vrrp_instance ${word(instance.name)}`, [
    'state BACKUP',
    `interface ${word(instance.device)}`,
    `virtual_router_id ${instance.routerId}`,
    `priority ${priority}`,
    ...(preempts ? [] : ['nopreempt']),
    `advert_int ${advertIntervalMs / 1000}`,
    ...(instance.isIPv6 ? ['native_ipv6'] : []),
    ...tracking,
    ...block(
      'virtual_ipaddress',
      instance.addresses.map((it) => `${it.address}/${it.prefixLength} dev ${word(it.device)}`),
    ),
  ]);
}

/** `text` as one word of keepalived.conf. */
export function word(text: string): string {
  return isPlainWord(text) ? text : `"${checked(text, 'word')}"`;
}

function checked(text: string, kind: KeepalivedTextKind): string {
  const rule = keepalivedTextRule(text, kind);
  if (rule === null) return text;
  throw new KeepalivedConfigError(
    `${JSON.stringify(text)} cannot be written into keepalived.conf; allowed: ${rule}`,
  );
}

function block(head: string, body: readonly string[]): readonly string[] {
  return [`${head} {`, ...body.map((line) => `  ${line}`), '}'];
}
