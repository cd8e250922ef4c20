import { basename } from 'node:path';
import type { TrafficGroupOptions, VrrpOptions } from '@raftwall/daemon/config';
import {
  all,
  asWritten,
  bonusOf,
  type Check,
  checksInForce,
  isRaftwallCheck,
  type KeepalivedConf,
  KeepalivedConfError,
  type KeepalivedSource,
  OWNER_PRIORITY,
  offsetOf,
  priorityRuleOf,
  type Statement,
  scriptsReading,
  type VrrpInstance,
} from '@raftwall/keepalived/conf';
import { siteLines } from './inline-lines.ts';
import { type Unit, unitWith } from './keepalived-units.ts';
import { hasVip, type Machine } from './machine.ts';
import { hasWeights, type Standing } from './priorities.ts';
import { distinctVips } from './vrrp-settings.ts';

/** What keepalived.conf says about one traffic group, with the operator's checks told apart from raftwall's. */
export class UnitReading {
  readonly group: TrafficGroupOptions;
  readonly unit: Unit;
  /** Its `vrrp_sync_group`, unless that is in raftwall's own file. */
  readonly siteGroup: Statement | undefined;
  /** `nopreempt` and the priority 255 leave no room for an offset, so raftwall's files set the priorities. */
  readonly isPinned: boolean;
  /** The path in raftwall.yaml, and an outdated one in keepalived.conf. */
  readonly trackFiles: readonly string[];
  /** The name of raftwall's `track_file`. */
  readonly trackName: string;
  readonly isMaster: boolean;
  /** keepalived runs, and the VIPs are on another firewall. */
  readonly isBackup: boolean;
  /** The weight of the track file; 0 if it has no positive one. */
  readonly weight: number;
  /** The weight of the liveness script, as written; 0 without one. */
  readonly scriptWeight: number;
  /** The priority with passing checks, without the weights of the track file and the script. */
  readonly plain: number;
  readonly standing: Standing;
  readonly #source: KeepalivedSource;
  /** The path of the track file in keepalived.conf. */
  readonly #path: string;
  /** The instance with the lowest priority, which stands for all. */
  readonly #lowest: VrrpInstance;

  /** @throws {CommandError} If the file lacks a VIP of the group. */
  constructor(source: KeepalivedSource, vrrp: VrrpOptions, index: number, machine: Machine) {
    const { conf } = source;
    this.#source = source;
    this.group = vrrp.groups[index]!;
    const { name, trackFile, virtualAddresses, instance } = this.group;
    this.unit = unitWith(conf, name, virtualAddresses, instance);
    const { instances, syncGroup } = this.unit;
    this.siteGroup = all(siteLines(source.top), 'vrrp_sync_group').find(
      ({ words }) => words[0] === syncGroup?.name,
    );
    this.isPinned = instances
      .map(asWritten)
      .some(({ nopreempt, priority }) => nopreempt || priority === OWNER_PRIORITY);
    this.trackName = `raftwall_${basename(trackFile).replace(/\W/g, '_')}`;
    this.#path = this.#stalePath(vrrp) ?? trackFile;
    this.trackFiles = [trackFile, this.#path];
    this.isMaster = hasVip(machine, distinctVips(virtualAddresses));
    this.isBackup = machine.isKeepalivedRunning && !this.isMaster;
    this.weight = Math.max(0, priorityRuleOf(conf, this.#path)?.fileWeight ?? 0);
    this.#lowest = instances.toSorted((a, b) => this.readyOf(a) - this.readyOf(b))[0]!;
    const ours = checksInForce(conf, this.#lowest).filter((it) => this.isOurs(it));
    this.scriptWeight = ours.find(({ kind }) => kind === 'script')?.weight ?? 0;
    this.plain = this.#plainOf(this.#lowest);
    const checks = instances.flatMap((it) => this.operatorChecks(it));
    const distinct = [...new Map(checks.map((it) => [`${it.kind} ${it.name}`, it])).values()];
    const weights = (isFile: boolean): number[] =>
      distinct
        .filter(({ kind, weight }) => weight !== 0 && (kind === 'file') === isFile)
        .map(({ weight }) => Math.abs(weight));
    const before = this.readyOf(this.#lowest);
    const preempts = instances.every((it) => !asWritten(it).nopreempt);
    const vipsOf = ({ addresses }: VrrpInstance): string =>
      addresses
        .map((it) => it.address)
        .sort()
        .join();
    const sorted = instances.toSorted((a, b) => (vipsOf(a) < vipsOf(b) ? -1 : 1));
    this.standing = {
      before,
      distances: sorted.map((it) => (preempts ? this.readyOf(it) - before : 0)),
      isOwner: this.#lowest.priority === OWNER_PRIORITY,
      preempts,
      checkWeights: weights(false),
      fileWeights: weights(true),
      bonus: Math.max(...instances.map((it) => bonusOf(this.operatorChecks(it)))),
      isLead: vrrp.mode === 'lead',
    };
  }

  isOurs(check: Check, conf: KeepalivedConf = this.#source.conf): boolean {
    return this.trackFiles.some((path) => isRaftwallCheck(conf, path, check));
  }

  operatorChecks(
    instance: VrrpInstance,
    conf: KeepalivedConf = this.#source.conf,
  ): readonly Check[] {
    return checksInForce(conf, instance).filter((it) => !this.isOurs(it, conf));
  }

  /** Its priority now, while this firewall is ready and the checks pass. */
  readyOf(instance: VrrpInstance): number {
    const rule = this.weight > 0 ? priorityRuleOf(this.#source.conf, this.#path) : null;
    const ready = rule?.readyPriorities.get(instance.name);
    if (ready === undefined) return this.#plainOf(instance);
    return ready - instance.priority + this.#priorityOf(instance);
  }

  /** Whether a line of the site keeps changes of the instance's priority out of the FIFO. */
  forbidsNotifications(instance: VrrpInstance): boolean {
    const globals = all(siteLines(this.#source.top), 'global_defs').flatMap(({ body }) => body);
    const isSet = all(globals, 'vrrp_notify_priority_changes').length > 0;
    const inherited =
      this.unit.syncGroup?.notifiesPriority ?? (!isSet || this.#source.conf.notifiesPriority);
    return !(asWritten(instance).notifiesPriority ?? inherited);
  }

  #plainOf(instance: VrrpInstance): number {
    const offset = offsetOf(this.#source.conf, instance);
    return this.#priorityOf(instance) + offset + bonusOf(this.operatorChecks(instance));
  }

  /** A priority in raftwall's file no longer counts when the operator has removed the reason for it. */
  #priorityOf(instance: VrrpInstance): number {
    return (this.isPinned ? instance : asWritten(instance)).priority;
  }

  block(name: string, ...keywords: readonly string[]): Statement | undefined {
    return all(this.#source.top, ...keywords).find(({ words }) => words[0] === name);
  }

  /** An error at the `priority` line. */
  refusal(problem: string): KeepalivedConfError {
    const { name } = this.#lowest;
    const text = `priority ${asWritten(this.#lowest).priority} of ${name} ${problem}`;
    return new KeepalivedConfError(text, this.#line(this.#lowest, 'priority'));
  }

  /** Equal priorities stand in for `nopreempt`, but not once a check changes them. */
  requirePreemptible(): void {
    const held = this.unit.instances.find((it) => asWritten(it).nopreempt);
    if (held === undefined || !hasWeights(this.standing)) return;
    const problem = `nopreempt keeps the weighted checks of ${held.name} from moving the VIPs, and raftwall needs preemption. Remove nopreempt if they should move the VIPs, or else stop tracking them`;
    throw new KeepalivedConfError(problem, this.#line(held, 'nopreempt'));
  }

  #line({ name }: VrrpInstance, keyword: string): Statement {
    const head = this.block(name, 'vrrp_instance')!;
    return all(siteLines(head.body), keyword).at(-1) ?? head;
  }

  /** A track file that raftwall wrote, by its name or its script, but whose path is not in raftwall.yaml. */
  #stalePath({ groups }: VrrpOptions): string | undefined {
    const { conf } = this.#source;
    const used = this.unit.instances.flatMap((it) => checksInForce(conf, it));
    return conf.trackFiles.find(({ name, file }) => {
      const scripts = [file, this.group.trackFile].flatMap((it) => scriptsReading(conf, it));
      const isOurs = name === this.trackName || scripts.some((it) => it.name === `alive_${name}`);
      const isUsed = used.some((it) => it.kind === 'file' && it.name === name);
      return isOurs && isUsed && groups.every(({ trackFile }) => trackFile !== file);
    })?.file;
  }
}
