import { basename } from 'node:path';
import type { DaemonConfig, TrafficGroupOptions } from '@raftwall/daemon/config';
import {
  all,
  descendants,
  KeepalivedConfError,
  type KeepalivedSource,
  readKeepalivedSource,
  type Statement,
  scriptsReading,
  type VrrpInstance,
} from '@raftwall/daemon/keepalived-conf';
import { keepalivedWord, livenessScript, type PriorityBand } from '@raftwall/daemon/setup';
import { keepalivedChecks } from '../doctor/keepalived-checks.ts';
import { type Unit, unitWith } from './keepalived-units.ts';
import { hasVip, type Machine } from './machine.ts';
import { priorityIn, USUAL_BAND } from './priorities.ts';
import type { SourceEditor } from './source-editor.ts';
import { distinctVips } from './vrrp-settings.ts';

const fifoKeywords = ['vrrp_notify_fifo', 'notify_fifo'];
/** With `enable_script_security`, keepalived might stop running such a script of the operator. */
const scriptKeyword =
  /^(notify(?!_fifo$|_priority_changes$)\w*|(?!track_)\w+_script|quorum_(up|down)|misc_path)$/;
/** The findings of `doctor` that the edits must have fixed. */
const fixedChecks = /^keepalived\.(track-file|liveness|preempt|state|instance)$/;

/** Adds to a keepalived.conf what raftwall needs and the file lacks. The methods throw `KeepalivedConfError`. */
export class KeepalivedEdits {
  readonly notes: string[] = [];
  readonly #source: KeepalivedSource;
  readonly #editor: SourceEditor;
  readonly #machine: Machine;
  /** New top-level blocks. */
  readonly #definitions: string[] = [];
  readonly #priorities = new Map<string, number>();

  constructor(source: KeepalivedSource, editor: SourceEditor, machine: Machine) {
    this.#source = source;
    this.#editor = editor;
    this.#machine = machine;
  }

  /** Makes the edits in the editor, and reads the result as `doctor` does. */
  apply(config: DaemonConfig, bands: readonly PriorityBand[]): void {
    const { mode, fifo, groups } = config.vrrp!;
    // The mode strict needs other weights and priorities, which the operator has set on the other firewalls.
    if (mode !== 'strict') {
      this.#addGlobals(fifo);
      for (const [i, group] of groups.entries()) this.#editGroup(group, bands[i] ?? USUAL_BAND);
    }
    if (this.#definitions.length > 0) {
      const heading = '# Added by raftwall: a firewall that is ready gets a higher priority.';
      this.#editor.prepend(this.#machine.keepalivedFile, [heading, ...this.#definitions]);
    }
    this.#verify(config);
  }

  #addGlobals(fifo: string): void {
    const { top, conf } = this.#source;
    const blocks = all(top, 'global_defs');
    const has = (keyword: string): boolean => blocks.some((it) => all(it.body, keyword).length > 0);
    const lines: string[] = [];
    if (!conf.fifos.some(({ path }) => path === fifo)) {
      const free = fifoKeywords.find((keyword) => !has(keyword));
      // With a user's name the line does not depend on script_user.
      if (free) lines.push(`${free} ${keepalivedWord(fifo)} ${keepalivedWord(this.#machine.user)}`);
      else this.notes.push('Both notify FIFOs are in use. raftwalld will follow only the VIPs.');
    }
    if (!has('vrrp_higher_prio_send_advert') && !has('vrrp_strict')) {
      lines.push('vrrp_higher_prio_send_advert true');
    }
    const hasScripts = descendants(top).some(({ keyword }) => scriptKeyword.test(keyword));
    if (!has('enable_script_security') && !hasScripts) lines.push('enable_script_security');
    if (blocks[0] !== undefined) this.#editor.insert(blocks[0], lines);
    else if (lines.length > 0) this.#definitions.push(...block('global_defs', lines));
  }

  #editGroup(group: TrafficGroupOptions, band: PriorityBand): void {
    const { conf } = this.#source;
    const unit = unitWith(conf, group.name, group.virtualAddresses);
    const file = conf.trackFiles.find((it) => it.file === group.trackFile);
    const [script] = scriptsReading(conf, group.trackFile);
    const weight = `weight ${file?.weight ?? band.weight}`;
    const name = `raftwall_${basename(group.trackFile).replace(/\W/g, '_')}`;
    const names = { track_file: file?.name ?? name, track_script: script?.name ?? `${name}_alive` };
    if (file === undefined) {
      const lines = [`file ${keepalivedWord(group.trackFile)}`, weight];
      this.#definitions.push(...block(`track_file ${name}`, lines));
    }
    if (script === undefined) {
      const lines = [...livenessScript(group.trackFile), weight, 'user root'];
      this.#definitions.push(...block(`vrrp_script ${names.track_script}`, lines));
    }
    this.#track(unit, names);
    const isMaster = hasVip(this.#machine, distinctVips(group.virtualAddresses));
    for (const instance of unit.instances) {
      const own = instance.priority;
      this.#editInstance(instance, file === undefined ? priorityIn(band, own, isMaster) : own);
    }
  }

  #track({ instances, syncGroup, followed }: Unit, names: Record<string, string>): void {
    const loose = instances.filter(({ name }) => !syncGroup?.members.includes(name));
    const members = loose.map(({ name }) => keepalivedWord(name));
    const isGroup = followed.kind === 'GROUP';
    const head = this.#block(isGroup ? 'vrrp_sync_group' : 'vrrp_instance', followed.name);
    const lines = isGroup && !syncGroup?.isWeighted ? ['sync_group_tracking_weight'] : [];
    const trackers = [...instances, ...(syncGroup ? [syncGroup] : [])];
    const uses = trackers.flatMap((it) => [...it.trackFiles, ...it.trackScripts]);
    if (syncGroup?.isWeighted === false && uses.some(({ weight }) => weight !== 0)) {
      this.notes.push(`keepalived has ignored the weights in ${followed.name}. They now count.`);
    }
    const extend = (list: string, entries: readonly string[]): void => {
      const [present] = all(head?.body ?? [], list);
      if (present !== undefined) this.#editor.insert(present, entries);
      else if (entries.length > 0) lines.push(...block(list, entries));
    };
    if (isGroup) extend('group', members);
    for (const [list, name] of Object.entries(names)) {
      if (!uses.some((it) => it.name === name)) extend(list, [keepalivedWord(name)]);
    }
    if (head !== undefined) this.#editor.insert(head, lines);
    else this.#definitions.push(...block(`vrrp_sync_group ${followed.name}`, lines));
    if (isGroup && loose.length > 0) {
      this.notes.push(`${members.join(', ')} will move with the sync group ${followed.name}.`);
    }
  }

  #editInstance(instance: VrrpInstance, priority: number): void {
    const head = this.#block('vrrp_instance', instance.name)!;
    // conntrackd's example has `state SLAVE`, which keepalived's test rejects.
    const states = all(head.body, 'state').filter(({ words }) => words[0] !== 'BACKUP');
    for (const it of states) this.#editor.replace(it, 'state BACKUP');
    for (const it of all(head.body, 'nopreempt', 'preempt_delay')) this.#editor.disable(it);
    this.#priorities.set(instance.name, priority);
    if (priority === instance.priority) return;
    const written = all(head.body, 'priority').at(-1);
    if (written === undefined) this.#editor.insert(head, [`priority ${priority}`]);
    else this.#editor.replace(written, `priority ${priority}`);
    this.notes.push(
      `The priority of ${instance.name} changes from ${instance.priority} to ${priority}, so that the VIPs stay where they are and readiness decides.`,
    );
  }

  #block(keyword: string, name: string): Statement | undefined {
    return all(this.#source.top, keyword).find(({ words }) => words[0] === name);
  }

  #verify(config: DaemonConfig): void {
    const { file, configId, conf: before } = this.#source;
    const { conf } = readKeepalivedSource(file, configId, this.#editor.result());
    const unplaced = (text: string): string => text.replace(/:\d+: /, '');
    const known = new Set(before.remarks.map(({ text }) => unplaced(text)));
    const problems = [
      ...conf.remarks.map(({ text }) => text).filter((text) => !known.has(unplaced(text))),
      ...keepalivedChecks(conf, config)
        .filter(({ check, severity }) => severity !== 'ok' && fixedChecks.test(check))
        .map(({ found }) => found),
      ...conf.instances
        .filter(({ name, priority }) => (this.#priorities.get(name) ?? priority) !== priority)
        .map(({ name }) => `${name} shares its priority line with another instance`),
    ];
    if (problems.length === 0) return;
    const isStrict = config.vrrp?.mode === 'strict';
    const verdict = isStrict
      ? 'must be edited by hand for the mode strict'
      : 'cannot be edited safely';
    throw new KeepalivedConfError(`${file} ${verdict}: ${problems.join('; ')}`, null);
  }
}

function block(head: string, body: readonly string[]): readonly string[] {
  return [`${head} {`, ...body.map((line) => `  ${line}`), '}'];
}
