import {
  isOutdatedScript,
  type KeepalivedConf,
  type PriorityRule,
  placeText,
  priorityRuleOf,
  type SyncGroup,
  scriptsReading,
  type Tracker,
  type TrackFile,
  type VrrpInstance,
} from '@raftwall/keepalived/conf';
import { listText } from '@raftwall/replicator/wording';
import type { DaemonConfig, VrrpOptions } from '../../config/index.ts';
import { type Unit, unitOf } from '../../config/keepalived-unit.ts';
import { type Finding, failed, ok, orOk } from '../host/finding.ts';
import { timerChecks } from './keepalived-timer-checks.ts';

type Group = VrrpOptions['groups'][number];

/** keepalived clamps the sum of priority and weights to this. */
const priorityMax = 254;
/** keepalived's default, and what `raftwall keepalived-config` gives to every firewall. */
const priorityUsual = 100;
/** keepalived's examples stay within this, but for one firewall that shall always be first. */
const priorityFar = 50;
const update = 'run `raftwall keepalived-update`';

/**
 * keepalived's configuration against raftwall's. Nothing is wrong with one that raftwall does not follow.
 * @param arePrioritiesKnown raftwalld compares the priorities of all firewalls, so no guess is needed.
 */
export function keepalivedChecks(
  conf: KeepalivedConf,
  config: DaemonConfig,
  arePrioritiesKnown = false,
): Finding[] {
  const { vrrp } = config;
  if (vrrp === null) return [];
  const remarks = conf.remarks.map(({ severity, text }) =>
    failed(severity === 'error' ? 'keepalived-misconfigured' : 'keepalived-settings', 'syntax', {
      found: text,
      meaning: 'keepalived may not behave as intended',
      remedy: 'correct that line of keepalived.conf, and run `keepalived --config-test`',
    }),
  );
  // `raftwall join` has aligned the priorities, so one that is far from the usual says nothing.
  const isRelevant = ({ reason }: Finding): boolean =>
    !(arePrioritiesKnown || config.peers.tls?.caKey) || reason !== 'unusual-priority';
  return [
    ...orOk('keepalived.syntax', remarks, 'keepalived.conf could be read'),
    ...addressChecks(conf, config, vrrp),
    fifoCheck(conf, vrrp),
    ...vrrp.groups.flatMap((group) => groupChecks(conf, vrrp, group)).filter(isRelevant),
    ...strayChecks(conf, vrrp),
    ...timerChecks(conf, config, vrrp),
    ...arpChecks(conf),
    ...ipvsChecks(conf),
  ];
}

function ipvsChecks({ hasUnsyncedIpvs }: KeepalivedConf): Finding[] {
  if (!hasUnsyncedIpvs) return [];
  return [
    failed('state-not-replicated', 'ipvs', {
      found: 'keepalived.conf has a virtual_server, but no lvs_sync_daemon',
      meaning:
        'IPVS has its own connection table, which raftwall does not replicate. A failover loses the balanced connections',
      remedy:
        'add lvs_sync_daemon INTERFACE to global_defs on all firewalls, with the interface of the member link',
    }),
  ];
}

function arpChecks({ instances }: KeepalivedConf): Finding[] {
  const silent = instances.filter((it) => !it.answersHigherPriority).map(({ name }) => name);
  if (silent.length === 0) return [];
  return [
    failed('keepalived-settings', 'gratuitous-arp', {
      found: `higher_prio_send_advert is off in ${silent.join(', ')}`,
      meaning:
        'when two firewalls were MASTER at once, hosts may keep sending to the one that lost',
      remedy: 'set vrrp_higher_prio_send_advert true in global_defs, and remove vrrp_strict',
    }),
  ];
}

/** Every listed VIP must exist. If a group lists any, one of them must move with it. */
function addressChecks(
  conf: KeepalivedConf,
  { cluster }: DaemonConfig,
  vrrp: VrrpOptions,
): Finding[] {
  const moved = new Set(addressesOf(conf.instances));
  const named = new Set(cluster.virtualAddresses);
  const check = 'keepalived.virtual-addresses';
  const unmoved = [...named].filter((address) => !moved.has(address));
  const troubles = [
    ...unmoved.map((address) =>
      failed('vip-not-moved', null, {
        found: `${address} is in cluster.virtualAddresses, but no virtual_ipaddress has it`,
        meaning:
          'keepalived does not move it; an address that all firewalls have need not be listed',
        remedy: `add ${address} to virtual_ipaddress of an instance, or remove it from cluster.virtualAddresses`,
      }),
    ),
    ...vrrp.groups.flatMap((group) => {
      const own = addressesOf(unitOf(conf, group).instances);
      const isRead = own.length === 0 || group.virtualAddresses.length === 0;
      if (isRead || own.some((address) => named.has(address))) return [];
      return failed('keepalived-misconfigured', 'virtual-addresses', {
        found: `cluster.virtualAddresses has no VIP of ${group.instance.name}: ${own.join(', ')}`,
        meaning: 'raftwalld cannot see from the VIPs which firewall is MASTER',
        remedy: `add ${own[0]} to cluster.virtualAddresses on all members`,
      });
    }),
  ];
  return orOk(check, troubles, `keepalived.conf has the VIPs ${[...moved].join(', ')}`);
}

function addressesOf(instances: readonly VrrpInstance[]): readonly string[] {
  return instances.flatMap(({ addresses }) => addresses.map(({ address }) => address));
}

function fifoCheck({ fifos }: KeepalivedConf, { fifo }: VrrpOptions): Finding {
  const paths = fifos.map(({ path }) => path);
  if (paths.includes(fifo)) return ok('keepalived.fifo', `keepalived writes its states to ${fifo}`);
  return failed('fifo-unused', null, {
    found: `vrrp_notify_fifo is ${paths.join(', ') || 'missing'}, vrrp.fifo ${fifo}`,
    meaning:
      'raftwalld receives no VRRP notifications. It follows the VIPs instead, and cannot see the state FAULT',
    remedy: update,
  });
}

function groupChecks(conf: KeepalivedConf, vrrp: VrrpOptions, group: Group): Finding[] {
  const { kind, name } = group.instance;
  const word = kind === 'GROUP' ? 'vrrp_sync_group' : 'vrrp_instance';
  const list: readonly (SyncGroup | VrrpInstance)[] =
    kind === 'GROUP' ? conf.groups : conf.instances;
  const found = list.find((it) => it.name === name);
  if (found === undefined) {
    const known = list.map((it) => it.name).join(', ') || 'none';
    const trouble = {
      found: `there is no ${word} ${name}; the file has: ${known}`,
      meaning: 'raftwalld receives no VRRP notifications for this instance',
      remedy: `name one of them in vrrp.instance, or add ${word} ${name} to keepalived.conf`,
    };
    return [failed('keepalived-misconfigured', 'instance', trouble)];
  }
  const unit = unitOf(conf, group);
  return [
    ok('keepalived.instance', `${word} ${name} is there`),
    ...ghostChecks(unit),
    ...trackChecks(conf, vrrp, group, unit),
    ...unit.instances.flatMap((instance) => instanceChecks(instance, vrrp)),
  ];
}

function ghostChecks({ syncGroup, instances }: Unit): Finding[] {
  if (syncGroup === undefined) return [];
  const known = new Set(instances.map(({ name }) => name));
  return syncGroup.members
    .filter((name) => !known.has(name))
    .map((name) =>
      failed('keepalived-misconfigured', 'sync-group', {
        found: `vrrp_sync_group ${syncGroup.name} names ${name}, which is no vrrp_instance`,
        meaning: 'keepalived refuses or ignores the group',
        remedy: `add vrrp_instance ${name}, or remove it from the group`,
      }),
    );
}

/** An instance outside of all traffic groups moves by itself. */
function strayChecks(conf: KeepalivedConf, { groups }: VrrpOptions): Finding[] {
  const units = groups.map((group) => unitOf(conf, group));
  // A group that does not exist has its own finding.
  if (units.some(({ instances }) => instances.length === 0)) return [];
  const followed = new Set(units.flatMap(({ instances }) => instances));
  const names = listText(
    groups.map(({ instance }) => instance.name),
    'or',
  );
  return conf.instances
    .filter((it) => !followed.has(it))
    .map(({ name, place }) =>
      failed('keepalived-settings', 'sync-group', {
        found: `vrrp_instance ${name} (${placeText(place)}) does not move with ${names}`,
        meaning: 'its VIPs may be on another firewall than the flows',
        remedy: `put ${name} into one vrrp_sync_group with the other instances`,
      }),
    );
}

function trackChecks(
  conf: KeepalivedConf,
  { mode }: VrrpOptions,
  group: Group,
  { syncGroup, instances }: Unit,
): Finding[] {
  const check = 'keepalived.track-file';
  const defined = conf.trackFiles.find(({ file }) => file === group.trackFile);
  const trackers = syncGroup === undefined ? instances : [syncGroup, ...instances];
  const use = trackers.flatMap((it) => it.trackFiles).find(({ name }) => name === defined?.name);
  if (defined === undefined || use === undefined) {
    const what =
      defined === undefined
        ? `no track_file has the file ${group.trackFile}`
        : `track_file ${defined.name} is defined, but ${group.instance.name} does not track it`;
    const trouble = {
      found: what,
      meaning: 'keepalived can give the VIPs to this firewall while it is not ready',
      remedy: update,
    };
    return [failed('track-file-unused', null, trouble)];
  }
  const { weight, reverse } = use;
  const isScriptAdded = scriptsReading(conf, group.trackFile).some((it) => it.weight > 0);
  const troubles = weightTroubles({ mode, weight, reverse, defined });
  if (weight !== 0 && syncGroup?.isWeighted === false) {
    troubles.push(
      failed('track-file-unused', null, {
        found: `vrrp_sync_group ${syncGroup.name} tracks with a weight, without sync_group_tracking_weight`,
        meaning: 'keepalived ignores the weight, so readiness has no effect',
        remedy: `add sync_group_tracking_weight to vrrp_sync_group ${syncGroup.name}`,
      }),
    );
  }
  return [
    ...orOk(check, troubles, `keepalived tracks ${group.trackFile}`),
    livenessCheck(conf, { mode, weight, group }, trackers),
    ...priorityChecks(instances, mode, priorityRuleOf(conf, group.trackFile), isScriptAdded),
  ];
}

/** Rule V3: the file goes on saying what a daemon wrote before it froze or was killed; only its age tells. */
function livenessCheck(
  conf: KeepalivedConf,
  { mode, weight, group }: { mode: VrrpOptions['mode']; weight: number; group: Group },
  trackers: readonly Tracker[],
): Finding {
  const check = 'keepalived.liveness';
  const { trackFile, instance } = group;
  const uses = trackers.flatMap(({ trackScripts }) => trackScripts);
  const reading = scriptsReading(conf, trackFile);
  const script = uses.find((use) => reading.some(({ name }) => name === use.name));
  if (script === undefined) {
    return failed('keepalived-outdated', null, {
      found: `no track_script of ${instance.name} checks the age of ${trackFile}`,
      meaning: 'a firewall whose raftwalld hangs or was killed stays ready, and keeps the VIPs',
      remedy: update,
    });
  }
  const { name, weight: own, reverse } = script;
  if (reverse) {
    return failed('keepalived-misconfigured', 'liveness', {
      found: `track_script ${name} has reverse`,
      meaning: 'a firewall whose raftwalld is dead is preferred to one that works',
      remedy: update,
    });
  }
  const meaning = scriptTrouble(mode, own, weight);
  if (
    meaning === null &&
    reading.some((it) => it.name === name && isOutdatedScript(it, trackFile))
  ) {
    return failed('keepalived-settings', 'liveness', {
      found: `vrrp_script ${name} is from an earlier release of raftwall, or from another system`,
      meaning:
        'keepalived 2.3 and later may disable it, and would then not detect a dead raftwalld',
      remedy: update,
    });
  }
  if (meaning === null) return ok(check, `a track_script checks the age of ${trackFile}`);
  return failed('keepalived-outdated', null, {
    found: `track_script ${name} has weight ${own}, the track file ${weight}`,
    meaning,
    remedy: update,
  });
}

/** What the weight of a script leads to when it fails; null if that is right. */
function scriptTrouble(mode: VrrpOptions['mode'], own: number, weight: number): string | null {
  if (mode === 'strict' && own !== 0) {
    return 'with nopreempt a weight cannot move the VIPs, so a firewall whose raftwalld hangs or was killed keeps them';
  }
  // A failure costs as much with a negative weight, which is subtracted then, as with a positive one, which is no longer added.
  if (mode === 'strict' || Math.abs(own) >= weight) return null;
  return own === 0
    ? 'without a weight a failure is a FAULT, so no firewall has the VIPs when all daemons are down'
    : 'a firewall whose raftwalld hangs or was killed may keep the VIPs';
}

interface Weighing {
  readonly mode: VrrpOptions['mode'];
  readonly weight: number;
  readonly reverse: boolean;
  readonly defined: TrackFile;
}

function weightTroubles({ mode, weight, reverse, defined }: Weighing): Finding[] {
  const text = `track_file ${defined.name} has weight ${weight}${reverse ? ' reverse' : ''}`;
  if (mode === 'strict') {
    if (weight === 0 && reverse) return [];
    const trouble = {
      found: `${text}, vrrp.mode is strict`,
      meaning:
        'a firewall without the lease keeps the VIPs. Only `weight 0 reverse` turns a 0 or a missing file into FAULT',
      remedy: 'set weight 0 reverse; see deploy/keepalived/strict.conf',
    };
    return [failed('track-file-unused', null, trouble)];
  }
  if (weight > 0 && !reverse) return [];
  const trouble = {
    found: `${text}, vrrp.mode is ${mode}`,
    meaning:
      weight === 0
        ? 'with weight 0, the value 1 means FAULT, so every ready firewall drops out'
        : 'a ready firewall gets a lower priority than one that is not',
    remedy: update,
  };
  return [failed('track-file-unused', null, trouble)];
}

function priorityChecks(
  instances: readonly VrrpInstance[],
  mode: VrrpOptions['mode'],
  rule: PriorityRule | null,
  isScriptAdded: boolean,
): Finding[] {
  const weight = rule?.fileWeight ?? 0;
  // What weight 0 means, and a negative one, is said where the track file is looked at.
  if (mode === 'strict' || weight <= 0) return [];
  const check = 'keepalived.priority';
  // With a script that subtracts, a ready firewall has the operator's own priority, which may be capped by design.
  const mayBeCapped = !(isScriptAdded && rule?.hasWeightedChecks);
  const readyMax = priorityMax + (mode === 'lead' ? -1 : Number(mayBeCapped) * (weight - 1));
  const troubles = instances.flatMap(({ name, priority }) => {
    const ready = rule?.readyPriorities.get(name) ?? priority;
    if (ready > readyMax) {
      const trouble = {
        found: `priority ${priority} of ${name} and its weights reach ${ready}`,
        meaning: `keepalived caps the sum at ${priorityMax}, so readiness or a failed check may not move the VIPs`,
        remedy: `${update} on each firewall, the MASTER first`,
      };
      return [failed('keepalived-settings', 'priority', trouble)];
    }
    const distance = Math.abs(priority - priorityUsual);
    const isFar = distance >= priorityFar && distance >= weight;
    return isFar ? [farPriority(name, priority, weight)] : [];
  });
  const priorities = [...new Set(instances.map(({ priority }) => priority))].join(', ');
  const found = `priority ${priorities} here: readiness decides if those of the other firewalls differ by less than its weight, ${weight}`;
  return orOk(check, troubles, found);
}

/** The priorities of the others are not to be seen from here; most often one stands out and the rest have the usual one. */
function farPriority(name: string, priority: number, weight: number): Finding {
  return failed('keepalived-settings', 'unusual-priority', {
    found: `priority ${priority} of ${name} is ${weight} or more away from the usual ${priorityUsual}, and ${weight} is the weight of readiness`,
    meaning: `where another firewall has ${priorityUsual}, the higher priority gets the VIPs, ready or not, so readiness has no effect`,
    remedy: `use priorities around ${priorityUsual} on all firewalls, less than ${weight} apart`,
  });
}

function instanceChecks(instance: VrrpInstance, { mode }: VrrpOptions): Finding[] {
  const { name, nopreempt, preemptDelayMs, state } = instance;
  const findings: Finding[] = [];
  if (nopreempt && mode !== 'strict') {
    findings.push(
      failed('keepalived-misconfigured', 'preempt', {
        found: `vrrp_instance ${name} has nopreempt, vrrp.mode is ${mode}`,
        meaning: 'a change of weight never moves the VIPs, so readiness has no effect',
        remedy: `remove nopreempt from ${name}`,
      }),
    );
  }
  if (preemptDelayMs > 0 && mode !== 'strict') {
    findings.push(
      failed('keepalived-settings', 'preempt', {
        found: `vrrp_instance ${name} has preempt_delay ${preemptDelayMs / 1000}`,
        meaning:
          'a MASTER that is not ready can keep the VIPs that long, and raftwall transfer can time out',
        remedy: `${update}. raftwalld then keeps the delay for failbacks, and planned moves do not wait`,
      }),
    );
  }
  if (!nopreempt && mode === 'strict') {
    findings.push(
      failed('keepalived-settings', 'preempt', {
        found: `vrrp_instance ${name} lacks nopreempt, vrrp.mode is strict`,
        meaning: 'the VIPs may move back and forth during a planned move',
        remedy: `add nopreempt to ${name}`,
      }),
    );
  }
  if (state === 'MASTER') {
    findings.push(
      failed('keepalived-settings', 'state', {
        found: `vrrp_instance ${name} starts as MASTER`,
        meaning: 'it takes the VIPs at startup, before its kernel has the flows',
        remedy: `set state BACKUP in ${name}, on all firewalls`,
      }),
    );
  }
  return findings;
}
