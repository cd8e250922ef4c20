import { keepalivedWord, livenessScript } from '@raftwall/daemon/setup';
import {
  all,
  asWritten,
  bonusOf,
  type KeepalivedConf,
  OFFSET_NAME,
  priorityRuleOf,
  type VrrpInstance,
} from '@raftwall/keepalived/conf';
import type { IncludedFiles } from './included-files.ts';
import { siteLines } from './inline-lines.ts';
import { hasWeights, type Placement, PRIORITY_MAX } from './priorities.ts';
import { block } from './source-editor.ts';
import { startsAsMaster } from './unit-edits.ts';
import type { UnitReading } from './unit-reading.ts';
import { checksText } from './vrrp-settings.ts';

/** raftwall's lines for one traffic group, which make its sync group or its instance track raftwalld. */
export class UnitLines {
  /** Is added to the `priority` lines, so that they can stay as written. */
  readonly offset: number;
  readonly #reading: UnitReading;
  readonly #placement: Placement | null;
  readonly #scriptWeight: number;

  /** @param placement Null in the mode strict, which uses FAULT and not priorities. */
  constructor(reading: UnitReading, placement: Placement | null) {
    this.#reading = reading;
    this.#placement = placement;
    const weight = placement?.weight ?? 0;
    // Both signs work. The positive one is taken where it needs no offset.
    const isAdded = placement?.ready === reading.plain + 2 * weight && reading.scriptWeight >= 0;
    this.#scriptWeight = isAdded ? weight : 0 - weight;
    this.offset = placement === null ? 0 : this.#offsetFor(placement);
  }

  get notes(): readonly string[] {
    const placement = this.#placement;
    if (placement === null) return [];
    return this.#reading.unit.instances.flatMap((instance) => {
      const { name, nopreempt } = instance;
      const [before, ready] = [this.#reading.readyOf(instance), this.#readyOf(instance, placement)];
      const equal = `Equal priorities replace nopreempt in ${name}. The VIPs still stay where they are, but any ready standby can be the next MASTER.`;
      const moved = `While this firewall is ready, ${name} advertises the priority ${ready} instead of ${before}. If a firewall that is not live yet has a priority in that range, their order changes until it is.`;
      return [...(nopreempt ? [equal] : []), ...(ready === before ? [] : [moved])];
    });
  }

  /** Writes the files of the sync group and the instances. @returns The blocks for the global file. */
  write(files: IncludedFiles): readonly string[] {
    const { unit, siteGroup } = this.#reading;
    const isGroup = unit.followed.kind === 'GROUP';
    for (const it of unit.instances) {
      const head = this.#reading.block(it.name, 'vrrp_instance')!;
      files.setBlock(head, [...this.#overrides(it), ...(isGroup ? [] : this.#tracking())]);
    }
    if (!isGroup) return this.#definitions();
    const weighted = this.#placement === null ? [] : ['sync_group_tracking_weight'];
    const lines = [...weighted, ...this.#tracking()];
    if (siteGroup !== undefined) {
      files.setBlock(siteGroup, lines);
      return this.#definitions();
    }
    const members = block(
      'group',
      unit.instances.map(({ name }) => keepalivedWord(name)),
    );
    const head = `vrrp_sync_group ${keepalivedWord(unit.followed.name)}`;
    return [...this.#definitions(), ...block(head, [...members, ...lines])];
  }

  /** The first instance that lacks the planned priority or preemption in `conf`, or has other checks of the operator than before. */
  deviationIn(conf: KeepalivedConf): VrrpInstance | undefined {
    const [reading, placement] = [this.#reading, this.#placement];
    if (placement === null) return undefined;
    const rule = priorityRuleOf(conf, reading.group.trackFile);
    const { instances } = reading.unit;
    return instances.find((before) => {
      const after = conf.instances.find(({ name }) => name === before.name)!;
      const isPlanned =
        rule?.readyPriorities.get(before.name) === this.#readyOf(before, placement) &&
        rule.fileWeight === placement.weight &&
        rule.scriptWeight === placement.weight &&
        (rule.notifiesPriority || !rule.hasWeightedChecks) &&
        !after.nopreempt &&
        after.preemptDelayMs === 0 &&
        checksText(reading.operatorChecks(before), instances) ===
          checksText(reading.operatorChecks(after, conf), instances);
      return !isPlanned;
    });
  }

  #definitions(): readonly string[] {
    const { trackName, group } = this.#reading;
    const weight = this.#placement?.weight ?? '0 reverse';
    return [
      ...block(`track_file ${trackName}`, [
        `file ${keepalivedWord(group.trackFile)}`,
        `weight ${weight}`,
      ]),
      ...block(`vrrp_script ${trackName}_alive`, [
        ...livenessScript(group.trackFile),
        'user root',
        `weight ${this.#scriptWeight}`,
      ]),
    ];
  }

  #tracking(): readonly string[] {
    const { trackName } = this.#reading;
    const offset = this.offset === 0 ? [] : [`${OFFSET_NAME} weight ${this.offset}`];
    return [
      ...block('track_file', [...offset, trackName]),
      ...block('track_script', [`${trackName}_alive`]),
    ];
  }

  /** The lines that replace settings of the site. */
  #overrides(instance: VrrpInstance): readonly string[] {
    const [reading, placement] = [this.#reading, this.#placement];
    if (placement === null) return [];
    const head = reading.block(instance.name, 'vrrp_instance')!;
    const has = (keyword: string): boolean =>
      !startsAsMaster(head) && all(siteLines(head.body), keyword).length > 0;
    const priority = this.#baseOf(instance, placement) - this.offset;
    const isMuted = hasWeights(reading.standing) && reading.forbidsNotifications(instance);
    return [
      ...(reading.isPinned ? [`priority ${priority}`] : []),
      ...(has('nopreempt') ? ['preempt'] : []),
      ...(has('preempt_delay') ? ['preempt_delay 0'] : []),
      ...(isMuted ? ['notify_priority_changes true'] : []),
    ];
  }

  /** With pinned priorities it cancels the weight, so that the written ones apply when the reason for the pin is gone. */
  #offsetFor(placement: Placement): number {
    const { instances } = this.#reading.unit;
    const bases = instances.map((it) => this.#baseOf(it, placement));
    if (!this.#reading.isPinned) return bases[0]! - asWritten(instances[0]!).priority;
    return Math.max(-placement.weight, Math.max(...bases) - PRIORITY_MAX);
  }

  /** The priority without any weight. */
  #baseOf(instance: VrrpInstance, placement: Placement): number {
    const added = placement.weight + Math.max(0, this.#scriptWeight);
    const bonus = bonusOf(this.#reading.operatorChecks(instance));
    return this.#readyOf(instance, placement) - added - bonus;
  }

  /** The instances of a sync group keep their distances. */
  #readyOf(instance: VrrpInstance, { ready }: Placement): number {
    const reading = this.#reading;
    if (!reading.standing.preempts) return ready;
    const levelOf = (it: VrrpInstance): number =>
      reading.isPinned
        ? reading.readyOf(it)
        : asWritten(it).priority + bonusOf(reading.operatorChecks(it));
    return ready + levelOf(instance) - Math.min(...reading.unit.instances.map(levelOf));
  }
}
