import { keepalivedWord, livenessScript } from '@raftwall/daemon/setup';
import {
  all,
  bonusOf,
  type Check,
  checksInForce,
  isOutdatedScript,
  type KeepalivedConf,
  KeepalivedConfError,
  priorityRuleOf,
  scriptsReading,
  type VrrpInstance,
  type Weighted,
} from '@raftwall/keepalived/conf';
import { handOverDelay } from './delay-edits.ts';
import { hasWeights, type Placement } from './priorities.ts';
import { block, type SourceEditor } from './source-editor.ts';
import type { UnitReading } from './unit-reading.ts';
import { checksText } from './vrrp-settings.ts';

type OwnKind = 'file' | 'script';
type Weight = Omit<Weighted, 'name'>;

const definitionKeywords = { file: ['track_file', 'vrrp_track_file'], script: ['vrrp_script'] };

/** Makes the sync group or the instance of one traffic group track raftwalld. The methods throw `KeepalivedConfError`. */
export class UnitEdits {
  readonly notes: string[] = [];
  /** New top-level blocks. */
  readonly definitions: string[] = [];
  readonly #conf: KeepalivedConf;
  readonly #editor: SourceEditor;
  readonly #reading: UnitReading;
  readonly #placement: Placement | null;
  readonly #weights: Readonly<Record<OwnKind, Weight>>;
  /** Lines for the lists of the sync group or the instance. */
  readonly #entries = new Map<string, readonly string[]>();

  /** @param placement Null in the mode strict, which uses FAULT and not priorities. */
  constructor(
    conf: KeepalivedConf,
    editor: SourceEditor,
    reading: UnitReading,
    placement: Placement | null,
  ) {
    this.#conf = conf;
    this.#editor = editor;
    this.#reading = reading;
    this.#placement = placement;
    const weight = placement?.weight ?? 0;
    // Both signs work. The positive one is taken where it leaves the priority line as it is.
    const isAdded = placement?.ready === reading.plain + 2 * weight && reading.scriptWeight >= 0;
    this.#weights = {
      file: { weight, reverse: placement === null },
      script: { weight: isAdded ? weight : 0 - weight, reverse: false },
    };
  }

  apply(): void {
    this.#joinSyncGroup();
    this.#track('file');
    this.#track('script');
    const { followed, instances } = this.#reading.unit;
    for (const { name } of followed.kind === 'GROUP' ? [followed] : instances)
      this.#writeEntries(name);
    if (this.#placement === null) return;
    for (const instance of instances) {
      this.#keepIgnored(instance);
      this.#editInstance(instance, this.#placement);
    }
  }

  /** Requires that the edited file has the planned priorities, and the operator's checks as they were. */
  verify(conf: KeepalivedConf): void {
    const [reading, placement] = [this.#reading, this.#placement];
    if (placement === null) return;
    const rule = priorityRuleOf(conf, reading.group.trackFile);
    const { instances } = reading.unit;
    for (const before of instances) {
      const after = conf.instances.find(({ name }) => name === before.name)!;
      const isPlanned =
        rule?.readyPriorities.get(before.name) === this.#readyOf(before, placement) &&
        rule.fileWeight === placement.weight &&
        rule.scriptWeight === placement.weight &&
        checksText(reading.operatorChecks(before), instances) ===
          checksText(reading.operatorChecks(after, conf), instances);
      if (isPlanned) continue;
      const problem = `${before.name} cannot be edited safely: another instance shares its priority line, a check or the track file`;
      throw new KeepalivedConfError(problem, before.place);
    }
  }

  #joinSyncGroup(): void {
    const { instances, syncGroup, followed } = this.#reading.unit;
    const loose = instances.filter(({ name }) => !syncGroup?.members.includes(name));
    if (followed.kind !== 'GROUP' || loose.length === 0) return;
    const first = instances.find((it) => !loose.includes(it)) ?? loose[0]!;
    const kindOf = (it: VrrpInstance): string =>
      `${it.priority} ${checksText(this.#reading.operatorChecks(it), instances)}`;
    const other = loose.find((it) => kindOf(it) !== kindOf(first));
    if (other !== undefined) {
      const problem = `${other.name} has another priority or other checks than ${first.name}, but the cluster moves their VIPs together. Make them equal, or put both into a sync group`;
      throw new KeepalivedConfError(problem, other.place);
    }
    // keepalived rejects an interface that both an instance and its group track.
    for (const check of loose.flatMap(({ checks }) => checks)) {
      const isRepeated = syncGroup?.checks.some((it) => isSame(it, check));
      if (isRepeated && check.kind === 'interface') this.#editor.disable(check.statement);
    }
    const members = loose.map(({ name }) => keepalivedWord(name));
    this.#entries.set('group', members);
    this.notes.push(
      `${members.join(', ')} will move with the sync group ${followed.name}. A firewall that loses one of their links gives up all their VIPs.`,
    );
  }

  #track(kind: OwnKind): void {
    const { instances, syncGroup } = this.#reading.unit;
    const usesOf = (checks: readonly Check[] = []): readonly Check[] =>
      checks.filter((it) => it.kind === kind && this.#reading.isOurs(it));
    const [shared, own] = [usesOf(syncGroup?.checks), instances.map((it) => usesOf(it.checks))];
    const uses = [...shared, ...own.flat()];
    const isComplete = shared.length > 0 || own.every((it) => it.length > 0);
    const wanted = this.#weights[kind];
    const isRight = (it: Weight): boolean => weightText(it) === weightText(wanted);
    const name = this.#define(kind, uses[0]?.name, isComplete && uses.every(isRight));
    for (const use of uses) {
      if (use.name !== name) this.#editor.disable(use.statement);
      else if (use.statement.words.length > 0 && !isRight(use)) {
        this.#editor.replace(use.statement, keepalivedWord(name));
      }
    }
    if (!isComplete) this.#entries.set(`track_${kind}`, [keepalivedWord(name)]);
  }

  /** Adds or corrects the `track_file` or the `vrrp_script`. @returns Its name. */
  #define(kind: OwnKind, used: string | undefined, isWeightRight: boolean): string {
    const { group, trackName } = this.#reading;
    const path = group.trackFile;
    const isFile = kind === 'file';
    const known: readonly Weighted[] = isFile ? this.#conf.trackFiles : this.#conf.scripts;
    const right = isFile
      ? this.#conf.trackFiles.filter(({ file }) => file === path)
      : scriptsReading(this.#conf, path);
    const name = used ?? right[0]?.name ?? (isFile ? trackName : `${trackName}_alive`);
    const lines = isFile
      ? [`file ${keepalivedWord(path)}`]
      : [...livenessScript(path), 'user root'];
    const weight = weightText(this.#weights[kind]);
    const head = this.#reading.block(name, ...definitionKeywords[kind]);
    if (head === undefined) {
      this.definitions.push(...block(`${definitionKeywords[kind][0]} ${name}`, [...lines, weight]));
      return name;
    }
    const isOutdated =
      !isFile && this.#conf.scripts.some((it) => it.name === name && isOutdatedScript(it, path));
    if (isOutdated || !right.some((it) => it.name === name)) this.#editor.set(head, lines[0]!);
    const hasWeight = known.some((it) => it.name === name && weightText(it) === weight);
    if (!isWeightRight && !hasWeight) this.#editor.set(head, weight);
    return name;
  }

  #writeEntries(name: string): void {
    const { syncGroup, followed } = this.#reading.unit;
    const isGroup = followed.kind === 'GROUP';
    const head = this.#reading.block(name, isGroup ? 'vrrp_sync_group' : 'vrrp_instance');
    const needsWeights = isGroup && !syncGroup?.isWeighted && this.#placement !== null;
    const lines = needsWeights ? ['sync_group_tracking_weight'] : [];
    for (const [list, entries] of this.#entries) {
      const present = all(head?.body ?? [], list);
      // An entry can have outlived its definition.
      const listed = present.flatMap(({ body }) => body.map(({ keyword }) => keyword));
      const missing = entries.filter((it) => !listed.includes(it));
      if (present[0] !== undefined) this.#editor.insert(present[0], missing);
      else lines.push(...block(list, entries));
    }
    if (head !== undefined) this.#editor.insert(head, lines);
    else this.definitions.push(...block(`vrrp_sync_group ${keepalivedWord(name)}`, lines));
  }

  /** `sync_group_tracking_weight`, or a priority below 255, would bring checks into force that keepalived has ignored. */
  #keepIgnored(instance: VrrpInstance): void {
    const inForce = checksInForce(this.#conf, instance);
    for (const check of [...instance.checks, ...(this.#reading.unit.syncGroup?.checks ?? [])]) {
      const { kind, name, weight, statement } = check;
      if (weight === 0 || this.#reading.isOurs(check)) continue;
      const actual = inForce.find((it) => isSame(it, check));
      if (actual === undefined) {
        this.#editor.disable(statement);
        this.notes.push(
          `keepalived ignores track_${kind} ${name} in ${instance.name}. The line is disabled, because it could count from now on.`,
        );
      } else if (kind === 'file' && actual.statement === statement && actual.weight === 0) {
        this.#editor.replace(statement, `${keepalivedWord(name)} ${weightText(actual)}`);
      }
    }
  }

  #editInstance(instance: VrrpInstance, placement: Placement): void {
    const reading = this.#reading;
    const head = reading.block(instance.name, 'vrrp_instance')!;
    // conntrackd's example has `state SLAVE`, which keepalived's test rejects.
    const states = all(head.body, 'state').filter(({ words }) => words[0] !== 'BACKUP');
    for (const it of states) this.#editor.replace(it, 'state BACKUP');
    for (const it of all(head.body, 'nopreempt')) this.#editor.disable(it);
    this.notes.push(...handOverDelay(instance, head, this.#editor));
    const notifies = instance.notifiesPriority ?? reading.unit.syncGroup?.notifiesPriority;
    if (notifies === false && hasWeights(reading.standing)) {
      this.#editor.set(head, 'notify_priority_changes true');
    }
    if (instance.nopreempt) {
      this.notes.push(
        `Equal priorities replace nopreempt in ${instance.name}. The VIPs still stay where they are, but any ready standby can be the next MASTER.`,
      );
    }
    const [before, ready] = [reading.readyOf(instance), this.#readyOf(instance, placement)];
    const added = placement.weight + Math.max(0, this.#weights.script.weight);
    const priority = ready - added - bonusOf(reading.operatorChecks(instance));
    if (priority !== instance.priority) this.#editor.set(head, `priority ${priority}`);
    if (ready !== before) {
      this.notes.push(
        `While this firewall is ready, ${instance.name} advertises the priority ${ready} instead of ${before}. If a firewall that is not live yet has a priority in that range, their order changes until it is.`,
      );
    } else if (priority !== instance.priority) {
      this.notes.push(
        `The priority line of ${instance.name} changes from ${instance.priority} to ${priority}. With the weights, a ready firewall has ${ready}, as before.`,
      );
    }
  }

  #readyOf(instance: VrrpInstance, { ready }: Placement): number {
    const { before, preempts } = this.#reading.standing;
    return preempts ? ready + this.#reading.readyOf(instance) - before : ready;
  }
}

function isSame(a: Check, b: Check): boolean {
  return a.kind === b.kind && a.name === b.name;
}

function weightText({ weight, reverse }: Weight): string {
  return `weight ${weight}${reverse ? ' reverse' : ''}`;
}
