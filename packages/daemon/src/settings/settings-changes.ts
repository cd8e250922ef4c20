import { isDeepStrictEqual } from 'node:util';
import type {
  SettingsDifference,
  SettingsPort,
  SettingsResult,
  SettingsView,
} from '@raftwall/admin-api';
import {
  type AdminPort,
  RefusalError,
  type SettingsRevision,
  type SharedLog,
} from '@raftwall/replicator';
import { offLoop } from '../config/config-thread.ts';
import { ConfigError } from '../config/fault.ts';
import type { DaemonConfig } from '../config/options.ts';
import { type Sections, sectionNames, sectionsOf } from '../config/settings.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { type RunningConfig, settingsOf } from './running-config.ts';

export interface SettingsChangesDependencies {
  readonly node: Pick<AdminPort, 'status' | 'barrier'>;
  readonly log: SharedLog;
  readonly running: RunningConfig;
  readonly history: () => readonly SettingsRevision[];
  /** @returns warnings @throws {Error} If this machine cannot run the configuration. */
  readonly check: (config: DaemonConfig) => Promise<readonly string[]>;
}

interface CheckResult {
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
  readonly differences: readonly Omit<SettingsDifference, 'members'>[];
}

const sectionsBytesMax = 256 * 1024;
const requestsMax = 4;
const Topic = { check: 'settings-check', follow: 'settings-follow' } as const;

/** Changes of the cluster settings: every reachable member checks them, and then they are committed. */
export class SettingsChanges implements SettingsPort {
  readonly #dependencies: SettingsChangesDependencies;
  #requests = 0;

  constructor(dependencies: SettingsChangesDependencies) {
    const { log, running, history } = dependencies;
    this.#dependencies = dependencies;
    log.serve(Topic.check, (sections: Sections) => this.#check(sections));
    log.serve(Topic.follow, () => running.follow(history().at(-1)).then(() => running.error));
  }

  history(): readonly SettingsView[] {
    return this.#dependencies.history().map((it) => ({ ...it, ...settingsOf(it) }));
  }

  apply(text: string, by: string, isDryRun: boolean): Promise<SettingsResult> {
    return this.#limited(() => this.#apply(text, by, isDryRun));
  }

  rollback(wanted: number | undefined, by: string, isDryRun: boolean): Promise<SettingsResult> {
    return this.#limited(() => this.#rollback(wanted, by, isDryRun));
  }

  /** Each request makes work for all members, which the API's time budget does not see. */
  async #limited(request: () => Promise<SettingsResult>): Promise<SettingsResult> {
    if (this.#requests >= requestsMax)
      throw new RefusalError(
        'busy',
        `this node is checking ${requestsMax} other changes of the cluster settings`,
      );
    this.#requests += 1;
    try {
      return await request();
    } finally {
      this.#requests -= 1;
    }
  }

  async #apply(text: string, by: string, isDryRun: boolean): Promise<SettingsResult> {
    const base = await this.#newest();
    try {
      const { sections, ignoredKeys } = await offLoop(
        'parseSettingsFile',
        text,
        this.#dependencies.running.current,
      );
      const result = await this.#change(
        base,
        { ...settingsOf(base).sections, ...sections },
        { by, action: 'apply', isDryRun },
      );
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
    const base = await this.#newest();
    if (base === undefined)
      throw invalid('No cluster settings have been applied, so the files are in force');
    const revision = wanted ?? base.revision - 1;
    const history = this.#dependencies.history();
    const target = history.find((it) => it.revision === revision);
    if (revision !== 0 && target === undefined)
      throw invalid(
        `There is no revision ${revision}. The history has ${history[0]?.revision} to ${base.revision}, and 0 means the files`,
      );
    return await this.#change(base, settingsOf(target).sections, {
      by,
      action: `rollback to ${revision}`,
      isDryRun,
    });
  }

  async #newest(): Promise<SettingsRevision | undefined> {
    const { node, history } = this.#dependencies;
    await node.barrier().catch(() => {
      throw new RefusalError(
        'no-quorum',
        'cluster settings cannot be checked or changed without a quorum',
      );
    });
    return history().at(-1);
  }

  async #change(
    base: SettingsRevision | undefined,
    sections: Sections,
    {
      by,
      action,
      isDryRun,
    }: { readonly by: string; readonly action: string; readonly isDryRun: boolean },
  ): Promise<SettingsResult> {
    const { node, log } = this.#dependencies;
    const [before, status, text] = [settingsOf(base), node.status(), JSON.stringify(sections)];
    if (text.length > sectionsBytesMax)
      throw invalid(`The settings are larger than the limit of ${sectionsBytesMax} bytes`);
    const reachable = status.members.flatMap((it) => (it.reachable ? it.id : []));
    const results = await this.#askAll(reachable, sections);
    const changedNames = sectionNames.filter(
      (name) => !isDeepStrictEqual(before.sections[name], sections[name]),
    );
    const changed = changedNames.length > 0;
    const result: SettingsResult = {
      ...{ revision: before.revision, changed, committed: false, sections: Object.keys(sections) },
      differences: grouped(results, (it) => it.differences).map(([it, members]) => ({
        ...it,
        members,
      })),
      warnings: lines(results, (it) => it.warnings),
      members: status.members.map(({ id }) => ({
        id,
        reachable: reachable.includes(id),
        error: null,
      })),
    };
    if (isDryRun || !changed) return result;
    const revision = before.revision + 1;
    const summary = `${action}: ${changedNames.join(', ')}`;
    if (
      !(await log.commitSettings({
        revision,
        atMs: Date.now(),
        by: `${by} on ${status.node}`,
        summary,
        sections: text,
      }))
    )
      throw new RefusalError(
        'busy',
        'another change of the cluster settings came first, so this one was not made',
      );
    const errors = await log
      .ask<string | null>(reachable, Topic.follow, null)
      .catch(() => new Map<string, null>());
    const errorOf = (id: string): string | null =>
      errors.has(id) ? (errors.get(id) ?? null) : 'it has not confirmed the change';
    const members = result.members.map((it) =>
      it.reachable ? { ...it, error: errorOf(it.id) } : it,
    );
    return { ...result, revision, committed: true, members };
  }

  async #askAll(
    members: readonly string[],
    sections: Sections,
  ): Promise<ReadonlyMap<string, CheckResult>> {
    const results = await this.#dependencies.log.ask<CheckResult>(members, Topic.check, sections);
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

function invalid(message: string): RefusalError {
  return new RefusalError('invalid-settings', message);
}

/** Each distinct item, with the members that have it. */
function grouped<Item>(
  results: ReadonlyMap<string, CheckResult>,
  itemsOf: (result: CheckResult) => readonly Item[],
): [Item, string[]][] {
  const groups = new Map<string, [Item, string[]]>();
  for (const id of [...results.keys()].sort()) {
    for (const item of itemsOf(results.get(id)!)) {
      const key = JSON.stringify(item);
      groups.set(key, [item, [...(groups.get(key)?.[1] ?? []), id]]);
    }
  }
  return [...groups.values()];
}

function lines(
  results: ReadonlyMap<string, CheckResult>,
  textsOf: (result: CheckResult) => readonly string[],
): string[] {
  return grouped(results, textsOf).map(([text, members]) => `${members.join(', ')}: ${text}`);
}
