import type { DaemonConfig } from '@raftwall/daemon/config';
import { keepalivedChecks } from '@raftwall/daemon/host-checks';
import { keepalivedWord, type PriorityBand } from '@raftwall/daemon/setup';
import {
  all,
  descendants,
  KeepalivedConfError,
  type KeepalivedSource,
  readKeepalivedSource,
  type Statement,
} from '@raftwall/keepalived/conf';
import type { Machine } from './machine.ts';
import type { Placer } from './placement.ts';
import { hasWeights } from './priorities.ts';
import { block, type SourceEditor } from './source-editor.ts';
import { UnitEdits } from './unit-edits.ts';
import { UnitReading } from './unit-reading.ts';

export const addedHeading = '# Added by raftwall: a firewall that is ready gets a higher priority.';
const fifoKeywords = ['vrrp_notify_fifo', 'notify_fifo'];
/** With `enable_script_security`, keepalived might stop running such a script of the operator. */
const scriptKeyword =
  /^(notify(?!_fifo$|_priority_changes$)\w*|(?!track_)\w+_script|quorum_(up|down)|misc_path)$/;
/** The findings of `doctor` that the edits must have fixed. */
const fixedChecks = /^keepalived\.(track-file|liveness|preempt|state|instance)$/;

/** How a command chooses the priorities. */
export interface Tuning {
  /** In the order of the traffic groups. */
  readonly bands: readonly PriorityBand[];
  readonly place: Placer;
  /** Without it, a file for the mode strict is only checked: its priorities are the operator's choice. */
  readonly editsStrict?: boolean;
}

/** Adds to a keepalived.conf what raftwall needs and the file lacks. The methods throw `KeepalivedConfError`. */
export class KeepalivedEdits {
  readonly notes: string[] = [];
  readonly #source: KeepalivedSource;
  readonly #editor: SourceEditor;
  readonly #machine: Machine;

  constructor(source: KeepalivedSource, editor: SourceEditor, machine: Machine) {
    this.#source = source;
    this.#editor = editor;
    this.#machine = machine;
  }

  /** Makes the edits in the editor, and reads the result as `doctor` does. @returns The bands with this firewall. */
  apply(config: DaemonConfig, { bands, place, editsStrict }: Tuning): readonly PriorityBand[] {
    const vrrp = config.vrrp!;
    const isStrict = vrrp.mode === 'strict';
    if (isStrict && !editsStrict) {
      this.#verify(config, []);
      return bands;
    }
    const readings = vrrp.groups.map(
      (_, i) => new UnitReading(this.#source, vrrp, i, this.#machine),
    );
    const placed = isStrict ? [] : readings;
    for (const reading of placed) reading.requirePreemptible();
    const decisions = placed.map((it, i) => place(it, bands[i], config.node.id));
    const units = readings.map(
      (it, i) => new UnitEdits(this.#source.conf, this.#editor, it, decisions[i] ?? null),
    );
    for (const unit of units) unit.apply();
    const isWeighted = placed.some(({ standing }) => hasWeights(standing));
    const definitions = [
      ...this.#editGlobals(vrrp.fifo, isWeighted),
      ...units.flatMap((it) => it.definitions),
    ];
    if (definitions.length > 0) {
      this.#editor.prepend(this.#machine.keepalivedFile, [addedHeading, ...definitions]);
    }
    this.notes.push(...units.flatMap(({ notes }) => notes));
    this.#verify(config, units);
    return isStrict ? bands : decisions.map(({ band }) => band);
  }

  /** @returns A new `global_defs`, if one is needed. */
  #editGlobals(fifo: string, isWeighted: boolean): readonly string[] {
    const { top, conf } = this.#source;
    const blocks = all(top, 'global_defs');
    const globals = blocks.flatMap(({ body }) => body);
    const has = (keyword: string): boolean => all(globals, keyword).length > 0;
    const lines = this.#editFifo(fifo, globals);
    if (!has('vrrp_higher_prio_send_advert') && !has('vrrp_strict')) {
      lines.push('vrrp_higher_prio_send_advert true');
    }
    if (isWeighted && !conf.notifiesPriority) {
      for (const it of all(globals, 'vrrp_notify_priority_changes')) this.#editor.disable(it);
      lines.push('vrrp_notify_priority_changes true');
    }
    const hasScripts = descendants(top).some(({ keyword }) => scriptKeyword.test(keyword));
    if (!has('enable_script_security') && !hasScripts) lines.push('enable_script_security');
    if (blocks[0] === undefined) return block('global_defs', lines);
    this.#editor.insert(blocks[0], lines);
    return [];
  }

  /** With a user's name the line does not depend on script_user. @returns The line, if it has to be added. */
  #editFifo(fifo: string, globals: readonly Statement[]): string[] {
    const { user } = this.#machine;
    const line = (keyword: string): string =>
      `${keyword} ${keepalivedWord(fifo)} ${keepalivedWord(user)}`;
    const inForce = fifoKeywords.map((keyword) => all(globals, keyword)[0]);
    const present = inForce.find((it) => it?.words[0] === fifo);
    if (present !== undefined) {
      const [scriptUser] = all(globals.slice(0, globals.indexOf(present)), 'script_user');
      const named = present.words[1] ?? scriptUser?.words[0];
      if (named !== user) this.#editor.replace(present, line(present.keyword));
      return [];
    }
    const free = fifoKeywords[inForce.indexOf(undefined)];
    if (free !== undefined) return [line(free)];
    this.notes.push('Both notify FIFOs are in use. raftwalld will follow only the VIPs.');
    return [];
  }

  #verify(config: DaemonConfig, units: readonly UnitEdits[]): void {
    const { file, configId, conf: before } = this.#source;
    const { conf } = readKeepalivedSource(file, configId, this.#editor.result());
    const unplaced = (text: string): string => text.replace(/:\d+: /, '');
    const known = new Set(before.remarks.map(({ text }) => unplaced(text)));
    const problems = [
      ...conf.remarks.map(({ text }) => text).filter((text) => !known.has(unplaced(text))),
      ...keepalivedChecks(conf, config)
        .filter(({ check, severity }) => severity !== 'ok' && fixedChecks.test(check))
        // An outdated script works, and a file for the mode strict is only checked.
        .filter(({ code }) => code !== 'keepalived-settings')
        .map(({ found }) => found),
    ];
    if (problems.length > 0) {
      const isStrict = config.vrrp?.mode === 'strict';
      const outcome = isStrict
        ? 'must be edited by hand for the mode strict'
        : 'cannot be edited safely';
      throw new KeepalivedConfError(`${file} ${outcome}: ${problems.join('; ')}`, null);
    }
    for (const unit of units) unit.verify(conf);
  }
}
