import type { DaemonConfig } from '@raftwall/daemon/config';
import { keepalivedChecks } from '@raftwall/daemon/host-checks';
import { keepalivedWord, type PriorityBand } from '@raftwall/daemon/setup';
import {
  all,
  descendants,
  isOwnFile,
  type KeepalivedConf,
  KeepalivedConfError,
  type KeepalivedSource,
  OFFSET_NAME,
  offsetFileOf,
  readKeepalivedSource,
  type Statement,
} from '@raftwall/keepalived/conf';
import { IncludedFiles } from './included-files.ts';
import { inlineStatements, siteLines } from './inline-lines.ts';
import type { Machine } from './machine.ts';
import type { Placer } from './placement.ts';
import { hasWeights } from './priorities.ts';
import { block, type SourceEditor } from './source-editor.ts';
import { UnitEdits } from './unit-edits.ts';
import { UnitLines } from './unit-lines.ts';
import { UnitReading } from './unit-reading.ts';

const fifoKeywords = ['vrrp_notify_fifo', 'notify_fifo'];
/** With `enable_script_security`, keepalived might stop running such a script of the operator. */
const scriptKeyword =
  /^(notify(?!_fifo$|_priority_changes$)\w*|(?!track_)\w+_script|quorum_(up|down)|misc_path)$/;
/** The findings of `doctor` that the edits must have fixed. */
const fixedChecks = /^keepalived\.(track-file|liveness|preempt|state|instance)$/;
const trackingChecks = /^keepalived\.(track-file|liveness|instance)$/;

/** How a command chooses the priorities. */
export interface Tuning {
  /** In the order of the traffic groups. */
  readonly bands: readonly PriorityBand[];
  readonly place: Placer;
  /** Without it, a file for the mode strict that includes none of raftwall's is only checked. */
  readonly editsStrict?: boolean;
}

/** Writes raftwall's files for keepalived, and adds to keepalived.conf what it lacks. The methods throw `KeepalivedConfError`. */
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
    if (isStrict && !editsStrict && this.#source.ownIncludes.length === 0) {
      this.#verify(config, []);
      return bands;
    }
    const readings = vrrp.groups.map(
      (_, i) => new UnitReading(this.#source, vrrp, i, this.#machine),
    );
    const placed = isStrict ? [] : readings;
    for (const reading of placed) reading.requirePreemptible();
    const decisions = placed.map((it, i) => place(it, bands[i], config.node.id));
    for (const reading of readings) {
      const edits = new UnitEdits(this.#source.conf, this.#editor, reading);
      edits.joinSyncGroup();
      if (!isStrict) edits.editInstances();
      this.notes.push(...edits.notes);
    }
    const units = readings.map((it, i) => new UnitLines(it, decisions[i] ?? null));
    if (!this.#isCompleteInline(config, units)) {
      const paths = readings.flatMap(({ trackFiles }) => trackFiles);
      const inline = inlineStatements(this.#source, paths, vrrp.fifo);
      const isWeighted = placed.some(({ standing }) => hasWeights(standing));
      this.#editor.removeAll(inline);
      this.#writeFiles(units, this.#globalLines(vrrp.fifo, inline, isWeighted));
    }
    this.notes.push(...units.flatMap(({ notes }) => notes), ...this.#templateNotes());
    this.#verify(config, units);
    return isStrict ? bands : decisions.map(({ band }) => band);
  }

  /** A file that has all of raftwall's lines in itself stays as it is. It may come from a template too. */
  #isCompleteInline(config: DaemonConfig, units: readonly UnitLines[]): boolean {
    const { conf, top, ownIncludes } = this.#source;
    if (ownIncludes.length > 0 || units.some((it) => it.deviationIn(conf))) return false;
    const globals = all(top, 'global_defs').flatMap(({ body }) => body);
    const fifo = conf.fifos.find(({ path }) => path === config.vrrp!.fifo);
    const fifoUser = fifo?.user ?? all(globals, 'script_user')[0]?.words[0];
    const isFifoDone = fifo ? fifoUser === this.#machine.user : freeFifo(globals) === undefined;
    const isTracked = findingsOf(conf, config, trackingChecks).length === 0;
    return isFifoDone && isTracked && decidesOnAnswers(globals);
  }

  #writeFiles(units: readonly UnitLines[], globals: readonly string[]): void {
    const files = new IncludedFiles(this.#source, this.#editor);
    const lines = globals.length > 0 ? [...block('global_defs', globals)] : [];
    if (units.some(({ offset }) => offset !== 0)) {
      const path = offsetFileOf(this.#source.file);
      this.#editor.write(path, '1\n');
      lines.push(...block(`track_file ${OFFSET_NAME}`, [`file ${keepalivedWord(path)}`]));
    }
    files.setGlobal([...lines, ...units.flatMap((it) => it.write(files))]);
  }

  /** The lines of `global_defs` that the site's files lack. @param inline Are being removed from them. */
  #globalLines(fifo: string, inline: readonly Statement[], isWeighted: boolean): readonly string[] {
    const site = siteLines(descendants(this.#source.top)).filter((it) => !inline.includes(it));
    const globals = all(site, 'global_defs').flatMap(({ body }) =>
      body.filter((it) => !inline.includes(it)),
    );
    const lines: string[] = [];
    const keyword = freeFifo(globals);
    // With a user's name the line does not depend on script_user.
    if (keyword)
      lines.push(`${keyword} ${keepalivedWord(fifo)} ${keepalivedWord(this.#machine.user)}`);
    else this.notes.push('Both notify FIFOs are in use. raftwalld will follow only the VIPs.');
    if (!decidesOnAnswers(globals)) lines.push('vrrp_higher_prio_send_advert true');
    if (isWeighted) lines.push('vrrp_notify_priority_changes true');
    const hasScripts = site.some(
      (it) => scriptKeyword.test(it.keyword) && !this.#editor.isDisabled(it),
    );
    // A later run does not add it, so that it changes nothing after conntrackd's scripts are gone.
    const own = descendants(this.#source.top).filter(({ file }) => isOwnFile(file));
    const wasLeftOut =
      all(own, 'global_defs').length > 0 && all(own, 'enable_script_security').length === 0;
    if (!hasScripts && !wasLeftOut) lines.push('enable_script_security');
    return lines;
  }

  #templateNotes(): readonly string[] {
    const edited = [...this.#editor.result().keys()].filter((it) => !isOwnFile(it));
    if (edited.length === 0) return [];
    return [
      `If a template generates ${edited.join(' or ')}, make the same changes in the template.`,
    ];
  }

  #verify(config: DaemonConfig, units: readonly UnitLines[]): void {
    const { file, configId, conf: before } = this.#source;
    const { conf } = readKeepalivedSource(file, configId, this.#editor.result());
    const unplaced = (text: string): string => text.replace(/:\d+: /, '');
    const known = new Set(before.remarks.map(({ text }) => unplaced(text)));
    const problems = [
      ...conf.remarks.map(({ text }) => text).filter((text) => !known.has(unplaced(text))),
      ...findingsOf(conf, config, fixedChecks)
        // An outdated script works, and a file for the mode strict is only checked.
        .filter(({ code }) => code !== 'keepalived-settings')
        .map(({ found }) => found),
    ];
    if (problems.length > 0) {
      const isStrict = config.vrrp?.mode === 'strict';
      const outcome = isStrict
        ? 'must be edited by hand for the mode strict'
        : 'cannot be edited safely';
      const hint = this.#source.ownIncludes.length > 0 ? `. ${includeRule}` : '';
      throw new KeepalivedConfError(`${file} ${outcome}: ${problems.join('; ')}${hint}`, null);
    }
    const [deviation] = units.flatMap((it) => it.deviationIn(conf) ?? []);
    if (deviation === undefined) return;
    const problem = `${deviation.name} cannot be edited safely: another instance shares a check or the track file, or an include is misplaced. ${includeRule}`;
    throw new KeepalivedConfError(problem, deviation.place);
  }
}

const includeRule =
  'raftwall/global.conf must be included first, and the file of a sync group or an instance last in its block';

function findingsOf(
  conf: KeepalivedConf,
  config: DaemonConfig,
  checks: RegExp,
): ReturnType<typeof keepalivedChecks> {
  return keepalivedChecks(conf, config).filter(
    ({ check, severity }) => severity !== 'ok' && checks.test(check),
  );
}

function freeFifo(globals: readonly Statement[]): string | undefined {
  return fifoKeywords.find((keyword) => all(globals, keyword).length === 0);
}

/** Whether the lines decide if a MASTER answers the advert that it yields to. */
function decidesOnAnswers(globals: readonly Statement[]): boolean {
  return all(globals, 'vrrp_higher_prio_send_advert', 'vrrp_strict').length > 0;
}
