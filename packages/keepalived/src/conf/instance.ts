import { isOwnFile } from './own-files.ts';
import type { Place } from './remarks.ts';
import { all, type Statement } from './statements.ts';
import type { Tracker } from './tracking.ts';
import type { Values, VirtualAddress } from './values.ts';

/** A `preempt_delay` that the setup has overridden or disabled. */
export interface FailbackDelay {
  /** How long raftwalld delays a failback. 0 if keepalived ignored the line, or has an active one. */
  readonly ms: number;
  /** The disabled lines. Empty if the delay is overridden, or if only the backup has it. */
  readonly places: readonly Place[];
}

/** A `vrrp_instance`, with keepalived's defaults and corrections applied. */
export interface VrrpInstance extends Tracker {
  /** The initial state. */
  readonly state: 'MASTER' | 'BACKUP';
  readonly priority: number;
  readonly version: number;
  /** `virtual_router_id`. Missing if it is not set. */
  readonly routerId?: number;
  /** `advert_int` as written. */
  readonly writtenAdvertMs: number;
  /** `advert_int` as keepalived rounds it for the VRRP version. */
  readonly advertIntervalMs: number;
  readonly nopreempt: boolean;
  readonly preemptDelayMs: number;
  readonly failbackDelay?: FailbackDelay;
  /** `higher_prio_send_advert`, unless keepalived's strict mode forbids it: as MASTER it answers the advert that it yields to. */
  readonly answersHigherPriority: boolean;
  readonly addresses: readonly VirtualAddress[];
  /** Its `interface`. */
  readonly device: string | null;
  /** `notify_priority_changes`; null if it is not set. */
  readonly notifiesPriority: boolean | null;
  /** Without the lines of raftwall's files. Missing if it includes none. */
  readonly written?: WrittenSettings;
}

/** The settings of an instance that raftwall's files can override. */
export type WrittenSettings = Pick<
  VrrpInstance,
  'priority' | 'nopreempt' | 'preemptDelayMs' | 'notifiesPriority'
>;

/** The settings of `global_defs` that instances inherit. */
export interface InstanceDefaults {
  readonly version: number;
  readonly isStrict: boolean;
  readonly answersHigherPriority: boolean;
}

/** The priority of the address owner, which no weight changes. */
export const OWNER_PRIORITY = 255;
const version3AdvertMsMax = 40_950;

export function instanceOf(
  tracker: Tracker,
  body: readonly Statement[],
  defaults: InstanceDefaults,
  values: Values,
): VrrpInstance {
  const instance = settingsOf(tracker, body, defaults, values);
  const lines = body.filter(({ file }) => !isOwnFile(file));
  if (lines.length === body.length) return instance;
  return { ...instance, written: settingsOf(tracker, lines, defaults, values) };
}

/** The settings as the operator wrote them. */
export function asWritten(instance: VrrpInstance): WrittenSettings {
  return instance.written ?? instance;
}

function settingsOf(
  tracker: Tracker,
  body: readonly Statement[],
  defaults: InstanceDefaults,
  values: Values,
): VrrpInstance {
  const last = (...keywords: readonly string[]): Statement | undefined =>
    all(body, ...keywords).at(-1);
  const device = values.only(last('interface'));
  const { isIPv6, addresses } = addressesOf(body, device, values);
  const version = values.number('version', last('version')) ?? (isIPv6 ? 3 : defaults.version);
  const isStrict = values.switch(last('strict_mode')) ?? defaults.isStrict;
  const written = stateOf(body, values);
  const priority =
    values.number('priority', last('priority')) ??
    (written === 'MASTER' && !last('priority') ? OWNER_PRIORITY : 100);
  const isOwner = priority === OWNER_PRIORITY;
  const state = (isStrict ? null : written) ?? (isOwner ? 'MASTER' : 'BACKUP');
  const nopreempt =
    last('preempt', 'nopreempt')?.keyword === 'nopreempt' && state === 'BACKUP' && !isOwner;
  const delay = values.number('preempt_delay', last('preempt_delay')) ?? 0;
  const advertMs = Math.round(1000 * (values.number('advert_int', last('advert_int')) ?? 1));
  const answers = values.switch(last('higher_prio_send_advert')) ?? defaults.answersHigherPriority;
  const routerId = values.number('virtual_router_id', last('virtual_router_id'));
  return {
    ...tracker,
    ...(routerId !== null && { routerId }),
    ...{ state, priority, version, nopreempt, addresses, device },
    notifiesPriority: values.switch(last('notify_priority_changes')),
    writtenAdvertMs: advertMs,
    advertIntervalMs:
      version === 2
        ? 1000 * Math.max(1, Math.round(advertMs / 1000))
        : Math.min(version3AdvertMsMax, 10 * Math.round(advertMs / 10)),
    preemptDelayMs: nopreempt || isStrict || state === 'MASTER' ? 0 : Math.round(1000 * delay),
    answersHigherPriority: answers && !isStrict,
  };
}

function stateOf(body: readonly Statement[], values: Values): VrrpInstance['state'] | null {
  const states = all(body, 'state').map((it) => {
    const word = values.only(it);
    if (word === 'MASTER' || word === 'BACKUP') return word;
    return values.ignore(it, `${it.text}: the state must be MASTER or BACKUP, in upper case`);
  });
  if (states.length === 0) return null;
  return states.includes('MASTER') ? 'MASTER' : 'BACKUP';
}

/** The first address of an instance sets its family. Only `virtual_ipaddress_excluded` may have addresses of the other one. */
function addressesOf(
  body: readonly Statement[],
  device: string | null,
  values: Values,
): { readonly isIPv6: boolean; readonly addresses: readonly VirtualAddress[] } {
  let isIPv6: boolean | undefined;
  const addresses: VirtualAddress[] = [];
  for (const { keyword, words, body: lines } of body) {
    if (keyword === 'native_ipv6') isIPv6 ??= true;
    if (/^(unicast_peer|(unicast|mcast)_src_ip)$/.test(keyword)) {
      isIPv6 ??= (lines[0]?.keyword ?? words[0])?.includes(':');
    }
    if (!keyword.startsWith('virtual_ipaddress')) continue;
    const isAdvertised = keyword === 'virtual_ipaddress';
    for (const line of lines) {
      const it = values.address(line, device);
      if (it === null) continue;
      if (isAdvertised) isIPv6 ??= it.address.includes(':');
      if (!isAdvertised || isIPv6 === it.address.includes(':')) addresses.push(it);
      else values.ignore(line, `${it.address} in an IPv${isIPv6 ? 6 : 4} instance`);
    }
  }
  return { isIPv6: isIPv6 ?? false, addresses };
}
