import { isDeepStrictEqual } from 'node:util';
import type {
  SettingsDifference,
  SettingsPort,
  SettingsResult,
  SettingsView,
} from '@raftwall/admin-api';
import { RefusalError, type SettingsRevision, type SharedLog } from '@raftwall/replicator';
import { offLoop } from '../config/config-thread.ts';
import { ConfigError } from '../config/fault.ts';
import type { DaemonConfig } from '../config/options.ts';
import { type Sections, sectionNames, sectionsOf } from '../config/settings.ts';
import { rulesetOf } from '../managed-rules/ruleset.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { grouped, lines } from '../runtime/member-lines.ts';
import type { RevisionLog } from './revision-log.ts';
import { type RunningConfig, settingsOf } from './running-config.ts';

export interface SettingsChangesDependencies {
  readonly revisions: RevisionLog;
  readonly unconfirmedRules: () => { readonly by: string } | null;
  readonly log: SharedLog;
  readonly running: RunningConfig;
  /** @returns warnings @throws {Error} If this machine cannot run the configuration. */
  readonly check: (config: DaemonConfig) => Promise<readonly string[]>;
}

interface Change {
  readonly sections: Sections;
  readonly by: string;
  readonly action: string;
  readonly isDryRun: boolean;
}

interface CheckResult {
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
  readonly differences: readonly Omit<SettingsDifference, 'members'>[];
}

const sectionsBytesMax = 256 * 1024;
const checkTopic = 'settings-check';

/** Changes of the cluster settings: every reachable member checks them, and then they are committed. */
export class SettingsChanges implements SettingsPort {
  readonly #dependencies: SettingsChangesDependencies;

  constructor(dependencies: SettingsChangesDependencies) {
    this.#dependencies = dependencies;
    dependencies.log.serve(checkTopic, (sections: Sections) => this.#check(sections));
  }

  history(): readonly SettingsView[] {
    return settingsRevisions(this.#dependencies.revisions.history()).map(({ rules, ...it }) => ({
      ...it,
      ...settingsOf(it),
      ...(rules !== undefined && { hasRules: true }),
    }));
  }

  apply(text: string, by: string, isDryRun: boolean): Promise<SettingsResult> {
    return this.#dependencies.revisions.limited(() => this.#apply(text, by, isDryRun));
  }

  rollback(wanted: number | undefined, by: string, isDryRun: boolean): Promise<SettingsResult> {
    return this.#dependencies.revisions.limited(() => this.#rollback(wanted, by, isDryRun));
  }

  async #apply(text: string, by: string, isDryRun: boolean): Promise<SettingsResult> {
    const base = await this.#dependencies.revisions.newest();
    try {
      const { sections, ignoredKeys } = await offLoop(
        'parseSettingsFile',
        text,
        this.#dependencies.running.current,
      );
      const result = await this.#change(base, {
        sections: { ...settingsOf(base).sections, ...sections },
        by,
        action: 'apply',
        isDryRun,
      });
      const ignored =
        ignoredKeys.length === 0
          ? []
          : [`Ignored, because they are not cluster settings: ${ignoredKeys.join(', ')}`];
      return { ...result, warnings: [...result.warnings, ...ignored] };
    } catch (error) {
      throw error instanceof ConfigError ? invalid(error.message) : error;
    }
  }

  async #rollback(
    wanted: number | undefined,
    by: string,
    isDryRun: boolean,
  ): Promise<SettingsResult> {
    const { revisions } = this.#dependencies;
    const base = await revisions.newest();
    const history = revisions.history();
    const last = settingsRevisions(history).at(-1);
    const unconfirmed = this.#dependencies.unconfirmedRules();
    if (wanted === undefined && unconfirmed !== null)
      throw invalid(
        `The rules of ${unconfirmed.by} are not confirmed. To undo them, use raftwall rules cancel. To roll the settings back, name the revision`,
      );
    if (base === undefined || (wanted === undefined && last === undefined))
      throw invalid(
        'The history has no change of the cluster settings, so the files are in force. For the rules, use raftwall rules cancel or raftwall rules rollback',
      );
    const revision = wanted ?? last!.revision - 1;
    const target = history.find((it) => it.revision === revision);
    if (revision !== 0 && target === undefined)
      throw invalid(
        `There is no revision ${revision}. The history has ${history[0]?.revision} to ${base.revision}, and 0 means the files`,
      );
    const { sections } = settingsOf(target);
    const action = `rollback to ${revision}`;
    const result = await this.#change(base, { sections, by, action, isDryRun });
    if (base.rules === undefined) return result;
    const kept =
      'The rules stay as they are. To undo a change of them, use raftwall rules rollback.';
    return { ...result, warnings: [...result.warnings, kept] };
  }

  async #change(base: SettingsRevision | undefined, change: Change): Promise<SettingsResult> {
    const { revisions } = this.#dependencies;
    const { sections, action, isDryRun } = change;
    const before = settingsOf(base);
    if (JSON.stringify(sections).length > sectionsBytesMax)
      throw invalid(`The settings are larger than the limit of ${sectionsBytesMax} bytes`);
    const { members } = revisions;
    const reachable = members.flatMap((it) => (it.reachable ? it.id : []));
    const results = await this.#askAll(reachable, sections);
    const changedNames = sectionNames.filter(
      (name) => !isDeepStrictEqual(before.sections[name], sections[name]),
    );
    const result: SettingsResult = {
      revision: before.revision,
      changed: changedNames.length > 0,
      committed: false,
      sections: Object.keys(sections),
      differences: grouped(results, (it) => it.differences).map(([it, members]) => ({
        ...it,
        members,
      })),
      warnings: lines(results, (it) => it.warnings),
      members,
    };
    if (isDryRun || !result.changed) return result;
    const revision = await revisions.append(base, {
      by: revisions.authorOf(change.by),
      summary: `${action}: ${changedNames.join(', ')}`,
      sections,
      ruleset: rulesetOf(base),
    });
    const errors = await revisions.followed(members);
    const errorOf = (id: string): string | null =>
      errors.has(id) ? (errors.get(id) ?? null) : 'it has not confirmed the change';
    const followers = members.map((it) => (it.reachable ? { ...it, error: errorOf(it.id) } : it));
    return { ...result, revision, committed: true, members: followers };
  }

  async #askAll(
    members: readonly string[],
    sections: Sections,
  ): Promise<ReadonlyMap<string, CheckResult>> {
    const results = await this.#dependencies.log.ask<CheckResult>(members, checkTopic, sections);
    const errors = lines(results, (it) => it.errors);
    if (errors.length > 0) throw invalid(errors.join('\n'));
    const silent = members.filter((id) => !results.has(id));
    if (silent.length > 0)
      throw new RefusalError(
        'not-ready',
        `${silent.join(', ')} did not check the settings in time, so nothing was changed`,
      );
    return results;
  }

  async #check(sections: Sections): Promise<CheckResult> {
    const { running, check } = this.#dependencies;
    try {
      const { config, warnings } = await offLoop('withSections', running.file, sections);
      if (config.node.witness) return { errors: [], warnings: [], differences: [] };
      const known = await offLoop('warningsOf', running.current);
      const [before, after] = [sectionsOf(running.current), sectionsOf(config)];
      return {
        errors: [],
        warnings: [...warnings.filter((it) => !known.includes(it)), ...(await check(config))],
        differences: sectionNames
          .filter((name) => !isDeepStrictEqual(before[name], after[name]))
          .map((section) => ({ section, before: before[section], after: after[section] })),
      };
    } catch (error) {
      return { errors: messageOf(error).split('\n'), warnings: [], differences: [] };
    }
  }
}

/** The others have changed only the rules. */
function settingsRevisions(history: readonly SettingsRevision[]): SettingsRevision[] {
  return history.filter((it, at) => it.sections !== (history[at - 1]?.sections ?? '{}'));
}

function invalid(message: string): RefusalError {
  return new RefusalError('invalid-settings', message);
}
