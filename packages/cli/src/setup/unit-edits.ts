import { keepalivedWord } from '@raftwall/daemon/setup';
import {
  all,
  asWritten,
  type Check,
  checksInForce,
  delayMarks,
  type KeepalivedConf,
  KeepalivedConfError,
  OWNER_PRIORITY,
  type Statement,
  type VrrpInstance,
} from '@raftwall/keepalived/conf';
import { updateDelay } from './delay-edits.ts';
import { siteLines } from './inline-lines.ts';
import type { SourceEditor } from './source-editor.ts';
import type { UnitReading } from './unit-reading.ts';
import { checksText } from './vrrp-settings.ts';

/** The changes of one traffic group in the site's own files, for what an included file cannot override. The methods throw `KeepalivedConfError`. */
export class UnitEdits {
  readonly notes: string[] = [];
  readonly #conf: KeepalivedConf;
  readonly #editor: SourceEditor;
  readonly #reading: UnitReading;

  constructor(conf: KeepalivedConf, editor: SourceEditor, reading: UnitReading) {
    this.#conf = conf;
    this.#editor = editor;
    this.#reading = reading;
  }

  /** A new sync group is in raftwall's own file. keepalived reads only one list of members, so the site's list is extended. */
  joinSyncGroup(): void {
    const { instances, syncGroup, followed } = this.#reading.unit;
    const loose = instances.filter(({ name }) => !syncGroup?.members.includes(name));
    if (followed.kind !== 'GROUP' || loose.length === 0) return;
    const first = instances.find((it) => !loose.includes(it)) ?? loose[0]!;
    const kindOf = (it: VrrpInstance): string =>
      `${asWritten(it).priority} ${checksText(this.#reading.operatorChecks(it), instances)}`;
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
    const [list] = all(this.#reading.siteGroup?.body ?? [], 'group');
    if (list !== undefined) this.#editor.insert(list, members);
    this.notes.push(
      `${members.join(', ')} will move with the sync group ${followed.name}. A firewall that loses one of their links gives up all their VIPs.`,
    );
  }

  /** For the modes that use priorities. */
  editInstances(): void {
    for (const instance of this.#reading.unit.instances) {
      const head = this.#reading.block(instance.name, 'vrrp_instance')!;
      this.#keepIgnored(instance);
      this.#startAsBackup(head);
      this.notes.push(...updateDelay(instance, head, this.#editor));
    }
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
        const direction = actual.reverse ? ' reverse' : '';
        this.#editor.replace(statement, `${keepalivedWord(name)} weight 0${direction}`);
      }
    }
  }

  /** keepalived ignores `state BACKUP` after `state MASTER`. conntrackd's example has `state SLAVE`, which keepalived's test rejects. */
  #startAsBackup(head: Statement): void {
    const lines = siteLines(head.body);
    const states = all(lines, 'state').filter(({ words }) => words[0] !== 'BACKUP');
    for (const it of states) this.#editor.replace(it, 'state BACKUP');
    if (!startsAsMaster(head)) return;
    // The state has decided what these lines mean, and the default of the priority.
    for (const it of all(lines, 'nopreempt')) this.#editor.disable(it);
    for (const it of all(lines, 'preempt_delay')) this.#editor.disable(it, delayMarks.ignored);
    if (all(lines, 'priority').length === 0)
      this.#editor.insert(head, [`priority ${OWNER_PRIORITY}`]);
  }
}

export function startsAsMaster(head: Statement): boolean {
  return all(head.body, 'state').some(({ words }) => words[0] === 'MASTER');
}

function isSame(a: Check, b: Check): boolean {
  return a.kind === b.kind && a.name === b.name;
}
