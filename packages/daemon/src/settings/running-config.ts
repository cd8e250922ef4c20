import { isDeepStrictEqual } from 'node:util';
import type { SettingsRevision } from '@raftwall/replicator';
import { Turns } from '@raftwall/replicator/tasks';
import { offLoop } from '../config/config-thread.ts';
import type { DaemonConfig } from '../config/options.ts';
import { changedKeys } from '../config/reload-plan.ts';
import { noSettings, type Sections, type Settings } from '../config/settings.ts';
import { settingsCopyFile, withSettingsCopy } from '../config/settings-copy.ts';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';
import { replaceFile } from '../setup/replace-file.ts';

const retryMs = 5_000;

export function settingsOf(logged: SettingsRevision | undefined): Settings {
  return logged ? { revision: logged.revision, sections: JSON.parse(logged.sections) } : noSettings;
}

/** The configuration that a node runs: its file, with the sections that the log has. One change is made at a time. */
export class RunningConfig {
  /** As of the start or the last reload. */
  file: DaemonConfig;
  current: DaemonConfig;
  settings = noSettings;
  /** Why the newest revision is not in force. */
  error: string | null = null;
  readonly #logger: Logger;
  /** Makes the parts follow a configuration. It may be repeated. */
  readonly #apply: (config: DaemonConfig) => Promise<void>;
  #tried: SettingsRevision | undefined | null = null;
  #retryAtMs = Number.POSITIVE_INFINITY;
  readonly #turns = new Turns();
  #isStopped = false;

  constructor(file: DaemonConfig, logger: Logger, apply: (config: DaemonConfig) => Promise<void>) {
    this.file = file;
    this.current = file;
    this.#logger = logger;
    this.#apply = apply;
  }

  /** Call it before the parts start. */
  async open(): Promise<void> {
    const { config, settings } = await withSettingsCopy({ config: this.file, warnings: [] });
    [this.current, this.settings] = [config, settings];
    const names = Object.keys(settings.sections).join(', ');
    if (names !== '')
      this.#logger.info(
        { copy: settingsCopyFile(config) },
        `Revision ${settings.revision} of the cluster settings overrides the file in: ${names}`,
      );
  }

  /** @throws {ConfigError} If the sections do not fit that file. */
  async merged(
    file: DaemonConfig,
    sections: Sections = this.settings.sections,
  ): Promise<DaemonConfig> {
    return Object.keys(sections).length === 0
      ? file
      : (await offLoop('withSections', file, sections)).config;
  }

  reload(file: DaemonConfig): Promise<void> {
    return this.#inTurn(async () => {
      await this.#change(await this.merged(file));
      this.file = file;
    });
  }

  /** Never rejects. Resolves when that revision is in force, or `error` is set. */
  async follow(logged: SettingsRevision | undefined): Promise<void> {
    if (logged !== this.#tried || performance.now() >= this.#retryAtMs) {
      [this.#tried, this.#retryAtMs] = [logged, Number.POSITIVE_INFINITY];
      void this.#inTurn(() => this.#take(logged));
    }
    await this.#turns.idle();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#turns.idle();
  }

  async #take(logged: SettingsRevision | undefined): Promise<void> {
    try {
      const [settings, before] = [settingsOf(logged), this.current];
      if (this.error === null && isDeepStrictEqual(settings, this.settings)) return;
      await this.#change(await this.merged(this.file, settings.sections));
      this.settings = settings;
      await replaceFile(settingsCopyFile(this.file), JSON.stringify(settings));
      this.error = null;
      this.#logger.info(
        { applied: changedKeys(before, this.current) },
        `Revision ${settings.revision} of the cluster settings is in force`,
      );
    } catch (error) {
      this.error = messageOf(error).replaceAll('\n', '. ');
      this.#retryAtMs = performance.now() + retryMs;
    }
  }

  async #change(config: DaemonConfig): Promise<void> {
    await this.#apply(config);
    this.current = config;
  }

  #inTurn(task: () => Promise<void>): Promise<void> {
    return this.#turns.take(async () => (this.#isStopped ? undefined : await task()));
  }
}
